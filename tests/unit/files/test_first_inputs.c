/* test_first_inputs.c - a repeated setup reads the inputs that the task began with. */
#include "starts.h"

#include "files/first_inputs.h"

static void start_first(void)
{
    first_inputs_begin(run, false);
    put("rate", "w", "1");
    put("log", "w", "0");
    START (1, FRESH) {
        HOLDS("rate", "1");
        HOLDS("log", "0");
        put("made", "w", "by start 1");
        HOLDS("made", "by start 1");
        DO(onward_files_end_setup());
        put("log", "a", "1");
        note(1);
    }
}

static void is_warned(const char *text)
{
    const char *warning = onward_files_warning();
    ck_assert_msg(warning && strstr(warning, text), "expected %s: %s", text, warning);
    ck_assert_ptr_null(onward_files_warning());
}

START_TEST(an_edited_or_removed_input_is_read_as_it_was)
{
    struct stat status;
    start_first();
    put("rate", "w", "1000");
    if (_i == 1)
        DO(unlink("rate"));
    START (2, 1) {
        DO(stat("rate", &status));
        ck_assert_int_eq(status.st_size, 1);
        HOLDS("rate", "1");
        is_warned("rate: has changed since the task began, and the setup reads its first version");
        arrive();
        HOLDS("rate", _i == 1 ? "(missing)" : "1000"); /* The steps may be steered by files. */
    }
    START (3, FRESH) {
        HOLDS("rate", "1");
    }
}
END_TEST

START_TEST(outputs_and_touched_files_are_not_named)
{
    start_first();
    DO(utimensat(AT_FDCWD, "rate", (struct timespec[]){{1, 0}, {1, 0}}, 0));
    START (2, 1) {
        HOLDS("rate", "1");
        HOLDS("log", "01");
        ck_assert_ptr_null(onward_files_warning());
    }
    START (3, FRESH) {
        put("made", "w", "by the third");
        HOLDS("made", "by the third");
        ck_assert_ptr_null(onward_files_warning());
    }
}
END_TEST

START_TEST(a_large_input_is_only_named)
{
    first_inputs_begin(run, false);
    put("mesh", "w", "first");
    DO(truncate("mesh", 17 << 20));
    START (1, FRESH) {
        HOLDS("mesh", "first");
        note(1);
    }
    put("mesh", "w", "second");
    START (2, 1) {
        HOLDS("mesh", "second");
        is_warned("mesh: has changed since the task began, and the setup reads it as it is now");
    }
}
END_TEST

START_TEST(a_new_version_can_be_taken)
{
    start_first();
    put("rate", "w", "1000");
    first_inputs_begin(run, true);
    START (2, 1) {
        HOLDS("rate", "1000");
    }
    put("rate", "w", "5");
    START (3, 1) {
        HOLDS("rate", "1000");
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("files_first_inputs");
    TCase *tcase = tcase_create("first_inputs");
    tcase_add_checked_fixture(tcase, make_home, remove_home);
    tcase_add_loop_test(tcase, an_edited_or_removed_input_is_read_as_it_was, 0, 2);
    tcase_add_test(tcase, outputs_and_touched_files_are_not_named);
    tcase_add_test(tcase, a_large_input_is_only_named);
    tcase_add_test(tcase, a_new_version_can_be_taken);
    suite_add_tcase(suite, tcase);
    return run_suite(suite);
}
