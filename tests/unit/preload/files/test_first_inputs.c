/* test_first_inputs.c - a repeated setup reads the inputs that the task began with. */
#include "starts.h"

#include "base/error.h"
#include "preload/files/first_versions.h"

/* As the launcher does. Files from the same tick of the kernel's clock would count as older. */
static void begin_task(void)
{
    first_versions_mark(run, FIRST_VERSIONS_BEGUN);
    usleep(20000);
}

static void start_first(void)
{
    put("rate", "w", "1");
    put("log", "w", "0");
    begin_task();
    START (1, FRESH) {
        HOLDS("rate", "1");
        HOLDS("log", "0");
        ck_assert(mkdir(home, 0777) != 0 && rmdir(home) != 0); /* These change no input. */
        put("made", "w", "by start 1");
        HOLDS("made", "by start 1");
        DO(onward_files_end_setup());
        put("log", "a", "1");
        note(1);
    }
    first_versions_mark(run, FIRST_VERSIONS_RESTARTED);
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
        ck_assert_str_eq(matching("ra*"), "rate ");
        arrive();
        HOLDS("rate", _i == 1 ? "(missing)" : "1000"); /* The steps may be steered by files. */
    }
    START (3, FRESH) {
        HOLDS("rate", "1");
    }
}
END_TEST

START_TEST(credentials_are_never_copied)
{
    static const char *const names[] = {".netrc", ".hub/token", "project/.env", "key"};
    umask(022);
    DO(mkdir(".hub", 0777) | mkdir("project", 0777) | symlink(".", "link"));
    char link[PATH_MAX];
    ck_assert(path_join(link, home, "/link") && setenv("HOME", link, 1) == 0);
    for (int i = 0; i < 4; i++)
        put(names[i], "w", "old");
    put("strict", "w", "old");
    DO(chmod("key", 0600) | chmod("strict", 0600));
    begin_task();
    START (1, FRESH) {
        for (int i = 0; i < 4; i++)
            HOLDS(names[i], "old");
        umask(077);
        HOLDS("strict", "old");
        DO(onward_files_end_setup());
        note(1);
    }
    first_versions_mark(run, FIRST_VERSIONS_RESTARTED);
    for (int i = 0; i < 4; i++)
        put(names[i], "w", "renewed");
    put("strict", "w", "renewed");
    START (2, 1) {
        for (int i = 0; i < 4; i++)
            HOLDS(names[i], "renewed");
        DO(onward_files_end_setup());
    }
    START (3, 1) { /* Under that umask the file may be a setting, so its change is refused. */
        HOLDS("strict", "renewed");
        ck_assert_int_eq(onward_files_end_setup(), ONWARD_ERR_INPUT);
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

START_TEST(a_removal_that_fails_keeps_its_reason)
{
    start_first();
    START (2, 1) {
        put("new", "w", "");
        ck_assert_int_eq(rmdir("new"), -1);
        ck_assert_int_eq(errno, ENOTDIR);
    }
}
END_TEST

START_TEST(a_large_input_that_has_changed_ends_the_task)
{
    put("mesh", "w", "first");
    DO(truncate("mesh", 17 << 20));
    begin_task();
    START (1, FRESH) {
        HOLDS("mesh", "first");
        DO(onward_files_end_setup());
        note(1);
    }
    first_versions_mark(run, FIRST_VERSIONS_RESTARTED);
    put("mesh", "r+", _i ? "other" : "first");
    START (2, 1) {
        HOLDS("mesh", _i ? "other" : "first");
        ck_assert_int_eq(onward_files_end_setup(), _i ? ONWARD_ERR_INPUT : ONWARD_OK);
    }
}
END_TEST

START_TEST(a_file_that_the_setup_waits_for_is_live)
{
    put("state", "w", "wait");
    begin_task();
    START (1, FRESH) {
        HOLDS("state", "wait");
        onward_files_suspend();
        put("state", "w", "ready");
        onward_files_resume();
        HOLDS("state", "ready");
        DO(onward_files_end_setup());
        note(1);
    }
    first_versions_mark(run, FIRST_VERSIONS_RESTARTED);
    START (2, 1) {
        HOLDS("state", "ready");
    }
}
END_TEST

START_TEST(a_program_without_a_setup_keeps_only_its_code)
{
    put("input", "w", "1");
    put("module.py", "w", "1");
    begin_task();
    START (1, FRESH) {
        HOLDS("input", "1");
        HOLDS("module.py", "1");
    }
    first_versions_mark(run, FIRST_VERSIONS_RESTARTED);
    put("input", "w", "22");
    put("module.py", "w", "22");
    START (2, FRESH) {
        HOLDS("input", "22");
        HOLDS("module.py", "1");
    }
}
END_TEST

START_TEST(a_list_of_hosts_is_read_anew)
{
    char path[PATH_MAX];
    put("hosts", "w", "n1 10.0.0.1 slots=2");
    begin_task();
    ck_assert(first_versions_path(path, run, "nodes", ""));
    put(path, "w", "n1,n22,");
    START (1, FRESH) {
        HOLDS("hosts", "n1 10.0.0.1 slots=2");
        DO(onward_files_end_setup());
        note(1);
    }
    first_versions_mark(run, FIRST_VERSIONS_RESTARTED);
    put("hosts", "w", "n22 10.0.0.22 slots=2");
    if (_i)
        setenv("ONWARD_NO_GUESS", "port,host-list", 1);
    START (2, 1) {
        HOLDS("hosts", _i ? "n1 10.0.0.1 slots=2" : "n22 10.0.0.22 slots=2");
    }
    unsetenv("ONWARD_NO_GUESS");
    ck_assert_str_eq(matching("run/evidence/*"), _i ? "" : "run/evidence/host-list.guess ");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("files_first_inputs");
    TCase *tcase = tcase_create("first_inputs");
    tcase_add_checked_fixture(tcase, make_home, remove_home);
    tcase_add_loop_test(tcase, an_edited_or_removed_input_is_read_as_it_was, 0, 2);
    tcase_add_test(tcase, credentials_are_never_copied);
    tcase_add_test(tcase, outputs_and_touched_files_are_not_named);
    tcase_add_test(tcase, a_removal_that_fails_keeps_its_reason);
    tcase_add_loop_test(tcase, a_large_input_that_has_changed_ends_the_task, 0, 2);
    tcase_add_test(tcase, a_file_that_the_setup_waits_for_is_live);
    tcase_add_test(tcase, a_program_without_a_setup_keeps_only_its_code);
    tcase_add_loop_test(tcase, a_list_of_hosts_is_read_anew, 0, 2);
    suite_add_tcase(suite, tcase);
    return run_suite(suite);
}
