/* test_output_files.c - which differences between the files of two runs count. */
#include "run_suite.h"

#include <unistd.h>

#include "cli/drill/output_files.h"
#include "store/io/file.h"

/* A file's content in the right run, in its twin and in the judged run. NULL: there is no such
 * file. "~" stands for a NUL. */
static const struct example {
    const char *texts[3];
    long different, unjudged;
} examples[] = {
    {{"a 1\nb 2\n", "b 2\na 1\n", "b 2\na 1\n"}, 0, 0},
    {{"1\n2\n", "1\n2\n", "1\n2\n2\n"}, 1, 0},
    {{"1\n2\n", "1\n2\n", "2\n"}, 1, 0},
    {{"1\n", "1\n", NULL}, 1, 0},
    {{NULL, NULL, "1\n"}, 1, 0},
    {{"e=1.5001 t=0.1\n", "e=1.5001 t=1.3\n", "e=1.5001   t=10.7\n"}, 0, 0},
    {{"e=1.5001 t=0.1\n", "e=1.5001 t=1.3\n", "e=1.5002 t=0.1\n"}, 1, 0},
    {{"Wall clock 2, 3 ms\n", "Wall clock 2, 3 ms\n", "Wall clock 4, 5 ms\n"}, 0, 0},
    {{"a 0.51\nb 0.02\n", "a 0.72\nb 0.02\n", "a 0.93\nb 0.01\n"}, 0, 0},
    {{"a 0.51\nb 2\n", "a 0.72\nb 2\n", "a 0.93\nb 1\n"}, 1, 0},
    {{"e 7 rate 1,002\n", "e 7 rate 1,013\n", "e 7 rate 987\n"}, 0, 0},
    {{"7,102\n", "7,113\n", "7,98\n"}, 0, 0},
    {{"7,102\n", "7,113\n", "8,102\n"}, 1, 0},
    {{"b 0.02\n", "b 0.02\n", "b 0.01\n"}, 1, 0},
    {{"time 2\n", "time 2\n", "time 4\n"}, 1, 0},
    {{"a\n", "b\n", "c\n"}, 0, 1},
    {{"~11................x", "~12................x", "~23................x"}, 0, 0},
    {{"~11................x", "~12................x", "~11................y"}, 1, 0},
    {{"~1", "~1", "~11"}, 1, 0},
    {{"~1", "~11", "~111"}, 0, 1},
};

static void put(const char *path, const char *text)
{
    FILE *file = fopen(path, "w");
    ck_assert_ptr_nonnull(file);
    for (; *text; text++)
        fputc(*text == '~' ? '\0' : *text, file);
    ck_assert_int_eq(fclose(file), 0);
}

START_TEST(times_and_order_do_not_count)
{
    char base[] = "/tmp/output-files-XXXXXX", user[PATH_MAX], path[2 * PATH_MAX];
    static const char *const names[] = {"right", "twin", "got"};
    static struct sandbox runs[3];
    ck_assert(mkdtemp(base) && file_join(user, sizeof user, base, "a/b/c/d", NULL) == ONWARD_OK);
    ck_assert(file_make_directories(user, NULL) == ONWARD_OK && chdir(user) == 0);
    put("input", "mine");
    for (int i = 0; i < 3; i++) {
        ck_assert_int_eq(sandbox_make(&runs[i], base, NULL), ONWARD_OK);
        snprintf(path, sizeof path, "%s/input", runs[i].directory);
        ck_assert_int_eq(truncate(path, 0), 0);
        snprintf(path, sizeof path, "%s/output", runs[i].directory);
        if (examples[_i].texts[i])
            put(path, examples[_i].texts[i]);
        ck_assert_int_eq(sandbox_keep(&runs[i], base, names[i], NULL), ONWARD_OK);
    }
    struct output_files found = output_files_compare(&runs[0], &runs[1], &runs[2], NULL);
    bool is_untouched = file_tree_bytes("input") > 0 && access("output", F_OK) != 0;
    file_remove_tree(base);
    ck_assert(is_untouched);
    ck_assert_int_eq(found.different, examples[_i].different);
    ck_assert_int_eq(found.unjudged, examples[_i].unjudged);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("output files");
    TCase *all = tcase_create("all");
    tcase_add_loop_test(all, times_and_order_do_not_count, 0, sizeof examples / sizeof *examples);
    suite_add_tcase(suite, all);
    return run_suite(suite);
}
