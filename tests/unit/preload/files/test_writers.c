/* test_writers.c - a restore undoes only its own task's writes. The test's own process, which is
 * never followed, plays somebody else. */
#include "starts.h"

#include <signal.h>
#include <sys/file.h>

#include "onward.h"
#include "preload/files/first_versions.h"
#include "preload/files/line.h"

static void as_another(const char *path, const char *text)
{
    onward_files_suspend();
    put(path, "w", text);
    onward_files_resume();
}

static void replace(const char *path, const char *text)
{
    put("part", "w", text);
    DO(rename("part", path));
}

/* Returns all warnings, each in a line. */
static const char *warnings(void)
{
    static char text[TEXT_BYTES];
    size_t length = 0;
    for (const char *each; (each = onward_files_warning());)
        length += (size_t)snprintf(text + length, sizeof text - length, "%s\n", each);
    return text;
}

static void launch(enum line_action action, double begin_s)
{
    struct error error;
    struct line_call call = {.action = action, .run_directory = run, .nodes = "n0,"};
    call.begin_s = call.script_begin_s = begin_s;
    pid_t child = check_fork();
    if (child == 0) {
        ck_assert_msg(onward_files_line(&call, &error) == ONWARD_OK, "%s", error.text);
        _exit(0);
    }
    await_child(child);
}

static double now_s(void)
{
    return (double)read_clock_ns(CLOCK_REALTIME) / 1e9;
}

START_TEST(later_writes_of_others_stay_and_are_named)
{
    static const char *const names[] = {"rewritten", "replaced", "created", "removed", "noted"};
    put("removed", "w", "0");
    START (1, FRESH) {
        arrive();
        put("rewritten", "w", "1");
        put("gone", "w", "1");
        put("own", "w", "1");
        put("noted", "w", "1");
        replace("replaced", "1");
        note(1);
        put("rewritten", "w", "2");
        put("gone", "w", "2");
        put("own", "w", "2");
        put("created", "w", "2");
        replace("replaced", "2");
        put("removed", "w", "2");
        DO(unlink("removed"));
    }
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        put(names[i], "w", "theirs");
    DO(unlink("gone"));
    for (int start = 2; start <= 3; start++) {
        START (start, 1) {
            const char *all = warnings();
            for (size_t i = 0; start == 2 && i < sizeof names / sizeof *names; i++)
                ck_assert_msg(strstr(all, names[i]), "%s is not in: %s", names[i], all);
            ck_assert(!strstr(all, "/own") && !strstr(all, "/part"));
            arrive();
        }
        for (size_t i = 0; i < sizeof names / sizeof *names; i++)
            HOLDS(names[i], "theirs");
        HOLDS("own", "1");
        IS_MISSING("gone");
    }
}
END_TEST

START_TEST(a_write_between_two_own_ones_stays)
{
    START (1, FRESH) {
        arrive();
        note(1);
        put("table", "w", "a");
        as_another("table", "ab");
        put("table", "w", "abc");
    }
    START (2, 1) {
    }
    ck_assert_mem_eq(content("table"), "ab", 2);
}
END_TEST

/* Each rank of PLUMED moves the old log aside and creates a new one, but only the first is
 * followed. */
START_TEST(an_empty_file_that_another_rank_has_created_first_is_the_tasks)
{
    put("log", "w", "old");
    START (1, FRESH) {
        arrive();
        note(1);
        DO(rename("log", "backup"));
        as_another("log", "");
        put("log", "w", "new");
    }
    START (2, 1) {
        ck_assert_str_eq(warnings(), "");
    }
    HOLDS("log", "old");
    IS_MISSING("backup");
}
END_TEST

START_TEST(a_shared_table_that_the_failure_has_emptied_comes_back)
{
    START (1, FRESH) {
        arrive();
        put("table", "w", "a");
        note(1);
        as_another("table", "ab");
        ck_assert(fopen("table", "r") && fopen("table", "w"));
    }
    START (2, 1) {
    }
    HOLDS("table", "ab");
}
END_TEST

static void rewrite(const char *path, const char *text)
{
    ck_assert_str_ne(content(path), "(missing)");
    (*path == 'r' ? replace(path, text) : put(path, "w", text));
}

/* The second start fails before it has repeated the write. */
START_TEST(a_row_that_a_shared_list_gets_twice_is_a_doubt)
{
    static const char *const lists[] = {"list", "replaced"};
    const char *list = lists[_i];
    put(list, "w", "[]");
    put("table", "w", "{}");
    START (1, FRESH) {
        arrive();
        note(1);
        rewrite(list, "[own]");
        rewrite("table", "{own: 0.5 s}");
    }
    put(list, "w", "[own, other]");
    put("table", "w", "{own: 0.5 s, other: 1 s}");
    START (2, 1) {
    }
    START (3, 1) {
        arrive();
        rewrite("table", "{own: 0.5125 s, other: 1 s}");
        rewrite("table", "{own: 0.5125 s, other: 1 s, next: 1 s}");
        ck_assert_str_eq(matching("run/doubts/*"), "");
        rewrite(list, "[own, other, own]");
        ck_assert_str_ne(matching("run/doubts/*"), "");
    }
}
END_TEST

START_TEST(a_write_between_unlocking_and_closing_stays)
{
    for (int way = 0; way < 3; way++) {
        put("table", "w", "0");
        START (1 + 2 * way, FRESH) {
            arrive();
            note(1);
            int fd = open("table", O_RDWR);
            DO(write(fd, "a", 1));
            DO(way == 0   ? flock(fd, LOCK_UN)
               : way == 1 ? lockf(fd, F_ULOCK, 0)
                          : fcntl(fd, F_SETLK, &(struct flock){.l_type = F_UNLCK}));
            as_another("table", "ab");
            DO(close(fd));
        }
        START (2 + 2 * way, 1) {
        }
        HOLDS("table", "ab");
    }
}
END_TEST

START_TEST(ranks_that_write_one_file_are_no_strangers)
{
    put("status", "w", "old");
    RANKS (1, FRESH, 4) {
        arrive();
        note(1);
        for (int i = 0; i < 50; i++)
            put("status", "w", (char[]){(char)('a' + rank), (char)('0' + i), '\0'});
    }
    RANKS (2, 1, 4) {
        ck_assert_str_eq(warnings(), "");
    }
}
END_TEST

/* Returns the result of the beginning of a start that a person has asked for. */
static int resume(int64_t start, const char *expected)
{
    char folder[PATH_MAX], record[TEXT_BYTES];
    int status;
    ck_assert(first_versions_path(folder, run, "", ""));
    path_remove_tree(folder);
    first_versions_mark(run, FIRST_VERSIONS_BEGUN);
    pid_t child = check_fork();
    if (child == 0) {
        size_t size = fread(record, 1, sizeof record, (rank = 0, open_record(1, "r")));
        int code = onward_files_begin(run, 0, 1, start, record, size);
        _exit(code == ONWARD_OK || strstr(onward_files_text(), expected) ? -code : 100);
    }
    ck_assert(waitpid(child, &status, 0) == child && WIFEXITED(status));
    return -WEXITSTATUS(status);
}

START_TEST(a_resume_refuses_newer_outputs_but_no_table)
{
    put("table", "w", "0");
    START (1, FRESH) {
        arrive();
        fputs("step 1", fopen("log", "w"));
        put("last", "w", "1");
        HOLDS("table", "0");
        put("table", "w", "0a");
        note(1);
        put("later", "w", "2");
    }
    put("table", "w", "0ab");
    put("last", "w", "9");
    ck_assert_int_eq(resume(2, "written last"), ONWARD_ERR_INPUT);
    HOLDS("later", "2");
    DO(rename("last", "moved"));
    put("log", "w", "another run's steps");
    ck_assert_int_eq(resume(3, "log"), ONWARD_ERR_INPUT);
    setenv("ONWARD_IF_CHANGED", "go-on", 1);
    ck_assert_int_eq(resume(4, ""), ONWARD_OK);
    HOLDS("log", "another run's steps");
    IS_MISSING("later");
    unsetenv("ONWARD_IF_CHANGED");
    DO(unlink("log"));
    put("table", "w", "0abc");
    ck_assert_int_eq(resume(5, ""), ONWARD_OK);
    HOLDS("table", "0abc");
}
END_TEST

START_TEST(a_failed_restore_leaves_the_files_as_it_found_them)
{
    START (1, FRESH) {
        arrive();
        for (int step = 1; step <= 2; step++) {
            put(step == 1 ? "ckpt-1" : "ckpt-2", "w", "state");
            replace("last", step == 1 ? "1" : "2");
            put("log", "a", step == 1 ? "1" : "2");
            if (step == 1)
                note(1);
        }
        DO(unlink("ckpt-1"));
    }
    START (2, 1) {
    }
    START (3, 1) {
        arrive();
        replace("last", "wrong");
        onward_files_fail_restore();
    }
    for (int i = 0; i < 2; i++) {
        launch(LINE_FAILED, 0);
        ck_assert_str_eq(matching("[cl]*"), "ckpt-2 last log ");
        HOLDS("last", "2");
        HOLDS("log", "12");
    }
    START (4, 1) {
        ck_assert_str_eq(warnings(), "");
        arrive();
    }
    launch(LINE_FAILED, 0);
    ck_assert_str_eq(matching("[cl]*"), "ckpt-1 last log ");
    HOLDS("last", "1");
    HOLDS("log", "1");
}
END_TEST

START_TEST(a_requeue_tells_the_script_from_another_job)
{
    launch(LINE_BEGIN, now_s());
    put("given", "w", "{}");
    START (1, FRESH) {
        arrive();
        replace("given", "{row}");
        put("table", "w", "a");
        note(1);
    }
    launch(LINE_END, 0);
    double begin_s = now_s();
    put("given", "w", "{}");
    replace("table", "b");
    launch(LINE_BEGIN, begin_s);
    START (2, 1) {
    }
    HOLDS("given", "{row}");
    HOLDS("table", "b");
    launch(LINE_DISCARD, 0);
    ck_assert_str_ne(matching("run/files/job/replaced/given.*"), "");
}
END_TEST

/* The other task's write is undone later, so the table is as this task has left it. */
START_TEST(a_note_during_another_tasks_write_cuts_no_table)
{
    put("table", "w", "0");
    START (1, FRESH) {
        arrive();
        rewrite("table", "0a");
        as_another("table", "");
        note(1);
    }
    put("table", "w", "0a");
    START (2, 1) {
    }
    HOLDS("table", "0a");
}
END_TEST

static int lock_table(bool by_flock)
{
    int fd = open("table.lock", O_WRONLY | O_CREAT, 0600);
    DO(by_flock ? flock(fd, LOCK_EX) : lockf(fd, F_LOCK, 0));
    return fd;
}

/* The other job has read the table. In a batch job, it has emptied the table too. */
START_TEST(a_restore_waits_for_the_lock_of_a_table)
{
    bool by_flock = _i % 2, is_in_job = _i / 2;
    int is_locked[2];
    put("table", "w", "0");
    if (is_in_job)
        launch(LINE_BEGIN, now_s());
    START (1, FRESH) {
        arrive();
        for (int step = 1; step <= 2; step++) {
            int fd = lock_table(by_flock);
            rewrite("table", step == 1 ? "0a" : "0aa");
            DO(close(fd));
            if (step == 1)
                note(1);
        }
    }
    if (is_in_job) {
        launch(LINE_END, 0);
        launch(LINE_BEGIN, now_s());
    }
    DO(pipe(is_locked));
    pid_t other = check_fork();
    if (other == 0) {
        lock_table(by_flock);
        if (is_in_job)
            put("table", "w", "");
        give(is_locked);
        usleep(300000);
        HOLDS("table", is_in_job ? "" : "0aa");
        put("table", "w", "0aab");
        _exit(0);
    }
    take(is_locked);
    START (2, 1) {
    }
    await_child(other);
    HOLDS("table", "0aab");
}
END_TEST

/* ---- a sweep ---- */

enum { RUNS = 3, STEPS = 6, SEEDS = 100 };

struct sweep_run {
    pid_t pid;
    int orders[2], answers[2];
    int start, step, noted;
    double begin_s; /* of an allocation whose script is at its top, or 0 */
};

static void name_row(char row[16], int index, int step)
{
    snprintf(row, 16, "%c%c;", 'a' + index, '0' + step);
}

static void add_row(int index, int step, int way)
{
    char row[16], text[TEXT_BYTES + 16];
    name_row(row, index, step);
    const char *rows = path_exists("table") ? content("table") : "";
    snprintf(text, sizeof text, "%s%s", strstr(rows, row) ? "" : row, rows);
    if (way == 0)
        replace("table", text);
    else
        put("table", way == 1 || !*rows ? "w" : "r+", text);
}

static void enter_run(int index)
{
    ck_assert(path_format(run, "%s/run%d", home, index));
}

static void begin_run(struct sweep_run *one, int index, int way)
{
    char order;
    one->step = one->noted;
    one->start++;
    if ((one->pid = check_fork()) == 0) {
        char record[TEXT_BYTES];
        size_t size =
            one->noted ? fread(record, 1, sizeof record, open_record(one->noted, "r")) : 0;
        DO(onward_files_begin(run, 0, 1, one->start, size ? record : NULL, size));
        arrive();
        for (give(one->answers); read(one->orders[0], &order, 1) == 1; give(one->answers))
            if (order == 's')
                add_row(index, ++one->step, way);
            else
                note(one->step);
        _exit(1);
    }
    take(one->answers);
}

static void end_run(struct sweep_run *one)
{
    ck_assert(kill(one->pid, SIGKILL) == 0 && waitpid(one->pid, NULL, 0) == one->pid);
    one->pid = 0;
}

static void take_turn(struct sweep_run *one, int index, int way, int choice)
{
    enter_run(index);
    if (!one->pid) {
        if (one->begin_s > 0)
            launch(LINE_BEGIN, one->begin_s);
        one->begin_s = 0;
        begin_run(one, index, way);
    } else if (choice < 2 && one->start < 5) {
        end_run(one);
        if (choice == 1) {
            launch(LINE_END, 0);
            one->begin_s = now_s();
        }
    } else {
        bool notes = choice < 4 && one->step > one->noted;
        DO(write(one->orders[1], notes ? "n" : "s", 1));
        take(one->answers);
        one->noted = notes ? one->step : one->noted;
        one->step += !notes;
    }
}

/* Three runs add their rows to one table, in a random order, and through kills and requeues. */
START_TEST(a_sweep_loses_no_row)
{
    char row[16];
    unsigned seed = (unsigned)_i;
    struct sweep_run runs[RUNS] = {{0}};
    rank = 0;
    for (int i = 0; i < RUNS; i++) {
        enter_run(i);
        DO(mkdir(run, 0777) | pipe(runs[i].orders) | pipe(runs[i].answers));
        runs[i].begin_s = now_s();
    }
    while (runs[0].step + runs[1].step + runs[2].step < RUNS * STEPS) {
        int index = rand_r(&seed) % RUNS;
        if (runs[index].step < STEPS)
            take_turn(&runs[index], index, _i % 3, rand_r(&seed) % 10);
        for (int i = 0; i < RUNS; i++)
            for (int step = 1; step <= runs[i].step; step++) {
                name_row(row, i, step);
                ck_assert_msg(strstr(content("table"), row), "run %d has lost %s", index, row);
            }
    }
    ck_assert_uint_eq(strlen(content("table")), RUNS * STEPS * strlen(row));
    for (int i = 0; i < RUNS; i++)
        end_run(&runs[i]);
}
END_TEST

int main(void)
{
    const TTest *tests[] = {later_writes_of_others_stay_and_are_named,
                            a_write_between_two_own_ones_stays,
                            an_empty_file_that_another_rank_has_created_first_is_the_tasks,
                            a_shared_table_that_the_failure_has_emptied_comes_back,
                            a_write_between_unlocking_and_closing_stays,
                            ranks_that_write_one_file_are_no_strangers,
                            a_resume_refuses_newer_outputs_but_no_table,
                            a_failed_restore_leaves_the_files_as_it_found_them,
                            a_requeue_tells_the_script_from_another_job,
                            a_note_during_another_tasks_write_cuts_no_table};
    Suite *suite = suite_create("writers");
    TCase *all = tcase_create("writers");
    tcase_add_checked_fixture(all, make_home, remove_home);
    for (size_t i = 0; i < sizeof tests / sizeof *tests; i++)
        tcase_add_test(all, tests[i]);
    tcase_add_loop_test(all, a_row_that_a_shared_list_gets_twice_is_a_doubt, 0, 2);
    tcase_add_loop_test(all, a_restore_waits_for_the_lock_of_a_table, 0, 4);
    tcase_add_loop_test(all, a_sweep_loses_no_row, 0, SEEDS);
    suite_add_tcase(suite, all);
    return run_suite(suite);
}
