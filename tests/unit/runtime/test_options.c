/* test_options.c - the options of a task: by name, from the environment, and as programs know them
 * that were compiled with an older or a newer onward.h. Nothing here gets as far as MPI. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "onward.h"
#include "released_program.h"
#include "run_suite.h"

START_TEST(sets_each_kind_by_name)
{
    struct onward_options options;
    char text[] = "spawn";
    onward_options_init(&options);
    ck_assert_int_eq(onward_set(&options, "subtask_count", "4000000000"), ONWARD_OK);
    ck_assert_int_eq(onward_set(&options, "step_count", "5000000000"), ONWARD_OK);
    ck_assert_int_eq(onward_set(&options, "min_workers", "2"), ONWARD_OK);
    ck_assert_int_eq(onward_set(&options, "replace", text), ONWARD_OK);
    ck_assert_int_eq(onward_set(&options, "wants_finish", "yes"), ONWARD_OK);
    ck_assert_int_eq(onward_set(&options, "reform_limit_s", "2.5"), ONWARD_OK);
    ck_assert_int_eq(onward_set(&options, "checkpoint_keep_best", "loss:min"), ONWARD_OK);
    strcpy(text, "t1");
    ck_assert_int_eq(onward_set(&options, "task", text), ONWARD_OK);
    memset(text, 0, sizeof text); /* the value is copied */
    ck_assert_uint_eq(options.subtask_count, 4000000000);
    ck_assert_int_eq(options.step_count, 5000000000);
    ck_assert_int_eq(options.min_workers, 2);
    ck_assert_int_eq(options.replace, ONWARD_REPLACE_SPAWN);
    ck_assert(options.wants_finish);
    ck_assert_double_eq(options.reform_limit_s, 2.5);
    ck_assert_str_eq(options.checkpoint_keep_best, "loss:min");
    ck_assert_str_eq(options.task, "t1");
}
END_TEST

START_TEST(sets_when_checkpoints_are_taken)
{
    struct onward_options *options = onward_options_create();
    ck_assert_ptr_nonnull(options);
    ck_assert_int_eq(onward_set(options, "checkpoint", "30s"), ONWARD_OK);
    ck_assert(!options->checkpoint_auto && options->checkpoint_s == 30);
    ck_assert_int_eq(onward_set(options, "checkpoint", "7"), ONWARD_OK);
    ck_assert(options->checkpoint_steps == 7 && options->checkpoint_s == 0);
    ck_assert_int_eq(onward_set(options, "checkpoint", "auto"), ONWARD_OK);
    ck_assert(options->checkpoint_auto && options->checkpoint_steps == 0);
    onward_options_destroy(options);
}
END_TEST

static const struct {
    const char *name, *value, *text;
} refused[] = {
    {"chekpoint", "auto", "no setting is called 'chekpoint'; there are task, directory,"},
    {"checkpoint", "often", "checkpoint is 'often', expected auto, a number of steps, or seconds"},
    {"checkpoint", "1.5", "checkpoint is '1.5', expected auto"},
    {"subtask_count", "0", "subtask_count is '0', expected a whole number, at least 1"},
    {"subtask_count", "4294967296", "subtask_count is '4294967296'"},
    {"min_workers", "3000000000", "min_workers is '3000000000'"},
    {"step_count", "-1", "step_count is '-1', expected a whole number"},
    {"step_count", "", "step_count is '', expected a whole number"},
    {"step_count", "99999999999999999999", "step_count is '99999999999999999999'"},
    {"wants_finish", "maybe", "wants_finish is 'maybe', expected yes or no"},
    {"replace", "clone", "replace is 'clone', expected none, spare or spawn"},
    {"reform_limit_s", "5m", "reform_limit_s is '5m', expected a number of seconds"},
    {"checkpoint_keep_best", "loss", "expected NAME:min or NAME:max"},
    {"host_failures", "9", "host_failures is '9', expected auto, or 0 to 8 hosts"},
    {"service", "x", "no setting is called 'service'"},
};

START_TEST(refuses_and_says_why)
{
    struct onward_options options, before;
    onward_options_init(&options);
    before = options;
    ck_assert_int_eq(onward_set(&options, refused[_i].name, refused[_i].value),
                     ONWARD_ERR_ARGUMENT);
    ck_assert_msg(strstr(onward_text(NULL), refused[_i].text) != NULL, "'%s' is not in '%s'",
                  refused[_i].text, onward_text(NULL));
    ck_assert_mem_eq(&options, &before, sizeof options);
}
END_TEST

START_TEST(refuses_options_of_no_init)
{
    struct onward_options options;
    struct onward *ow;
    memset(&options, 0, sizeof options);
    ck_assert_int_eq(onward_set(&options, "task", "t"), ONWARD_ERR_ORDER);
    ck_assert_int_eq(onward_start(&options, &ow), ONWARD_ERR_ARGUMENT);
    ck_assert(strstr(onward_text(NULL), "onward_options_create") != NULL);
}
END_TEST

START_TEST(names_what_the_environment_has_wrong)
{
    struct onward_options options;
    struct onward *ow;
    setenv("ONWARD_MIN_WORKERS", "few", 1);
    onward_options_init(&options);
    options.subtask_count = 1;
    ck_assert_int_eq(options.min_workers, 1);
    ck_assert_int_eq(onward_open(MPI_COMM_NULL, &options, &ow), ONWARD_ERR_INPUT);
    ck_assert(strstr(onward_text(NULL), "ONWARD_MIN_WORKERS is 'few'") != NULL);
}
END_TEST

START_TEST(structs_begin_as_they_were_released)
{
    static const size_t offsets[RELEASED_FIELD_COUNT] = {
#define X(field) offsetof(struct onward_options, field),
        RELEASED_FIELDS(X)
#undef X
    };
    ck_assert_mem_eq(offsets, released_offsets, sizeof offsets);
    ck_assert_uint_eq(offsetof(struct onward_options, size), released_options_size);
    ck_assert_uint_eq(sizeof(struct onward_role), released_role_size);
    ck_assert_uint_eq(sizeof(struct onward_slab), released_slab_size);
    ck_assert_uint_eq(sizeof(struct onward_service), released_service_size);
    ck_assert_uint_eq(sizeof(struct onward_member), released_member_size);
}
END_TEST

START_TEST(refuses_only_unknown_settings_of_a_newer_program)
{
    struct {
        struct onward_options options;
        int64_t newer;
    } newer;
    struct onward *ow;
    onward_options_init_sized(&newer.options, sizeof newer);
    ck_assert_int_eq(newer.newer, 0);
    ck_assert_int_eq(onward_open_sized(MPI_COMM_NULL, &newer.options, sizeof newer, &ow),
                     ONWARD_ERR_ARGUMENT);
    ck_assert(strstr(onward_text(NULL), "subtask_count is 0") != NULL);
    newer.newer = 1;
    ck_assert_int_eq(onward_open_sized(MPI_COMM_NULL, &newer.options, sizeof newer, &ow),
                     ONWARD_ERR_ARGUMENT);
    ck_assert(strstr(onward_text(NULL), "newer onward.h") != NULL);
}
END_TEST

/* By address, as a binding or a table of functions calls them. */
START_TEST(works_through_pointers)
{
    void (*init)(struct onward_options *) = onward_options_init;
    int (*open)(MPI_Comm, const struct onward_options *, struct onward **) = onward_open;
    struct onward_options options;
    struct onward *ow;
    init(&options);
    ck_assert_uint_eq(options.size, sizeof options);
    ck_assert_int_eq(open(MPI_COMM_NULL, &options, &ow), ONWARD_ERR_ARGUMENT);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("options");
    TCase *names = tcase_create("by name"), *sizes = tcase_create("sizes");
    tcase_add_test(names, sets_each_kind_by_name);
    tcase_add_test(names, sets_when_checkpoints_are_taken);
    tcase_add_loop_test(names, refuses_and_says_why, 0, sizeof refused / sizeof *refused);
    tcase_add_test(names, refuses_options_of_no_init);
    tcase_add_test(names, names_what_the_environment_has_wrong);
    tcase_add_test(sizes, structs_begin_as_they_were_released);
    tcase_add_test(sizes, refuses_only_unknown_settings_of_a_newer_program);
    tcase_add_test(sizes, works_through_pointers);
    suite_add_tcase(suite, names);
    suite_add_tcase(suite, sizes);
    return run_suite(suite);
}
