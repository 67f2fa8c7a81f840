/* test_path_traits.c - pins what names say. A change of an answer changes what a restore does to
 * files. */
#include "base/path_traits.h"
#include "run_suite.h"

static const struct {
    const char *path;
    unsigned traits;
} answers[] = {
    {"/proc/self/maps", PATH_OF_KERNEL},
    {"/a/dev/x", 0},
    {"/devices/x", 0},
    {"/usr/lib64/libm.a", PATH_SYSTEM_LIBRARY},
    {"/v/lib/python3.12/site-packages/a.py", PATH_INSTALLED | PATH_OF_RUNTIME | PATH_PYTHON},
    {"/a/my-packages/b", 0},
    {"/a/share/onward/site/b", PATH_OF_RUNTIME},
    {"/a/__pycache__/b.pyc", PATH_BYTECODE | PATH_PYTHON},
    {"/a/.git/HEAD", PATH_IN_REPOSITORY},
    {"/a/.github/b.sh", PATH_SHELL_SCRIPT},
    {"/a/wandb", PATH_OF_LIBRARY},
    {"/a/wandb.txt", 0},
    {"/a/models--gpt2/b", PATH_OF_LIBRARY},
    {"/a/b.lock", PATH_OF_LIBRARY},
    {"/a/b.db-wal", PATH_OF_LIBRARY},
    {"/a/onward-runs/b", PATH_OF_ONWARD | PATH_OUTPUT},
    {"pymp-abc", PATH_LIBRARY_TEMPORARY},
    {"a.SQLite3", PATH_DATABASE},
    {"a.tar.gz", PATH_COMPRESSED},
    {"a.nc", PATH_HDF5},
    {"train.bin", PATH_CACHE},
    {"_SUCCESS", PATH_CACHE},
    {"model.bin", PATH_CACHE | PATH_CHECKPOINT},
    {"latest", PATH_CHECKPOINT},
    {"dialog_cache", PATH_CACHE | PATH_OUTPUT},
    {"pruned_data", PATH_CACHE | PATH_OUTPUT},
    {"version_3", PATH_OUTPUT},
    {"a/2027-01-31", PATH_OUTPUT | PATH_OF_DAY},
    {"2027-01-31_12-00", PATH_OUTPUT},
};

START_TEST(gives_each_name_its_traits)
{
    for (unsigned trait = 1; trait <= PATH_OUTPUT; trait <<= 1)
        ck_assert_msg(path_is(answers[_i].path, trait) == ((answers[_i].traits & trait) != 0),
                      "%s: trait %#x", answers[_i].path, trait);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("path_traits");
    TCase *tests = tcase_create("names");
    tcase_add_loop_test(tests, gives_each_name_its_traits, 0,
                        (int)(sizeof answers / sizeof *answers));
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
