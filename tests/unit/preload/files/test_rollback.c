/* test_rollback.c - after a restore from any note, the files are as they were at that note. */
#include "starts.h"

#include <signal.h>
#include <sys/resource.h>
#include <sys/time.h>

#include "onward.h"

enum { LARGE_BYTES = 9 << 20, SQLITE_FLAGS = O_RDWR | O_CREAT | O_NOFOLLOW };

static void say(int fd, const char *text)
{
    ck_assert_int_eq(write(fd, text, strlen(text)), (long)strlen(text));
}

START_TEST(logs_are_cut_and_their_bytes_kept)
{
    put("older", "w", "0");
    START (1, FRESH) {
        FILE *log = fopen("log", "w");
        fputs("1", log);
        put("older", "a", "1");
        note(1);
        note(2); /* The closed file is in no record from here on. */
        fputs("2", log);
        put("older", "a", "2");
        note(3);
    }
    START (2, 2) {
        arrive();
        ck_assert_ptr_null(onward_files_warning());
    }
    HOLDS("log", "1");
    HOLDS("older", "01");
    HOLDS("run/files/2/cut/older.0.1", "2");
    struct stat status;
    ck_assert(stat("run/files", &status) == 0 && (status.st_mode & 077) == 0);
    START (3, FRESH) {
    }
    IS_MISSING("log");
    HOLDS("older", "0");
}
END_TEST

START_TEST(a_shared_table_keeps_the_rows_of_other_jobs)
{
    put("older", "w", "head;");
    START (1, FRESH) {
        arrive();
        put("older", "a", "1;");
        for (int line = 0; line < 300; line++)
            put("log", "a", "a line of the job's own log");
        note(1);
        put("older", "a", "2;");
        put("new", "a", "2;");
        put("own", "a", "2;");
        put("older", "a", "3;");
    }
    put("older", "a", "other;");
    put("new", "a", "other;");
    START (2, 1) {
        arrive();
        ck_assert_ptr_null(onward_files_warning());
    }
    HOLDS("older", "head;1;other;");
    HOLDS("new", "other;");
    IS_MISSING("own");
}
END_TEST

START_TEST(a_table_stays_shared_after_many_rows_of_one_job)
{
    START (1, FRESH) {
        arrive();
        note(1);
        for (int i = 0; i < 300; i++)
            put("table", "a", "own;");
        onward_files_suspend();
        put("table", "a", "other;");
        onward_files_resume();
        put("table", "a", "own;");
    }
    START (2, 1) {
    }
    HOLDS("table", "other;");
}
END_TEST

static void train(void)
{
    START (1, FRESH) {
        for (int step = 1; step <= 3; step++) {
            char text[] = {(char)('0' + step), '\0'}, name[32];
            put("log", "a", text);
            put("status", "w", text);
            put("last.tmp", "w", text);
            DO(rename("last.tmp", "last"));
            DO(mkdir("saving", 0777));
            put("saving/model", "w", text);
            snprintf(name, sizeof name, "step-%d", step);
            DO(rename("saving", name));
            ck_assert(unlink("best") == 0 || step == 1);
            DO(symlink(name, "best"));
            snprintf(name, sizeof name, "step-%d/model", step - 1);
            ck_assert(step == 1 || (remove(name) == 0 && path_go_up(name) && rmdir(name) == 0));
            note(step);
        }
    }
}

static void check_trained(const char *step, const char *log, const char *paths)
{
    HOLDS("log", log);
    HOLDS("status", step);
    HOLDS("last", step);
    HOLDS("best/model", step);
    ck_assert_str_eq(matching("[a-qs-z]*"), paths);
}

START_TEST(notes_are_restored_in_any_order)
{
    static const int steps[] = {2, 1, 3, 1, 1, 2, 3};
    static const char *const logs[] = {"", "1", "12", "123"};
    train();
    for (int i = 0; i < 7; i++) {
        char paths[64], text[] = {(char)('0' + steps[i]), '\0'};
        START (2 + 2 * i, steps[i]) {
            ck_assert_pstr_eq(onward_files_warning(), NULL);
            arrive();
            put("log", "a", "x");
            put("status", "w", "x");
        }
        START (3 + 2 * i, steps[i]) {
        }
        snprintf(paths, sizeof paths, "best last log status step-%d ", steps[i]);
        check_trained(text, logs[steps[i]], paths);
    }
}
END_TEST

/* A full disk ends the rollback in its middle, as a crash would. */
START_TEST(an_interrupted_rollback_is_finished)
{
    train();
    int start = 2;
    for (rlim_t limit = 600; start < 100; limit += 150, start++) {
        pid_t child = check_fork();
        if (child == 0) {
            char record[TEXT_BYTES];
            size_t size = fread(record, 1, sizeof record, (rank = 0, open_record(1, "r")));
            signal(SIGXFSZ, SIG_IGN);
            setrlimit(RLIMIT_FSIZE, &(struct rlimit){limit, limit});
            _exit(onward_files_begin(run, 0, 1, start, record, size) != 0);
        }
        int status;
        ck_assert(waitpid(child, &status, 0) == child && WIFEXITED(status));
        if (WEXITSTATUS(status) == 0)
            break;
        START (++start, 3) {
        }
        check_trained("3", "123", "best last log status step-3 ");
    }
    ck_assert_int_gt(start, 10);
    check_trained("1", "1", "best last log status step-1 ");
}
END_TEST

START_TEST(bytes_overwritten_in_place_come_back)
{
    START (1, FRESH) {
        int fd = open("table", O_RDWR | O_CREAT, 0666);
        FILE *stream = fopen("counted", "w");
        put("updated", "w", "abc");
        say(fd, "head");
        DO(pwrite(fd, "far", 3, 1 << 20));
        fputs("1:a", stream);
        rewind(stream);
        note(1);
        DO(pwrite(fd, "HEAD", 4, 0));
        DO(ftruncate(fd, 1 << 19));
        fputs("2:ab", stream);
        put("updated", "r+", "X");
        note(2);
    }
    HOLDS("counted", "2:ab");
    START (2, 1) {
    }
    char text[4] = "";
    ck_assert_int_eq(pread(open("table", O_RDONLY), text, 4, 1 << 20), 3);
    ck_assert_str_eq(text, "far");
    HOLDS("table", "head");
    HOLDS("counted", "1:a");
    HOLDS("updated", "abc");
}
END_TEST

START_TEST(a_large_file_is_renamed_and_not_copied)
{
    struct stat before, after;
    put("model", "w", "old");
    DO(truncate("model", LARGE_BYTES));
    DO(chmod("model", 0640));
    DO(stat("model", &before));
    START (1, FRESH) {
        note(1);
        put("model", "w", "new");
    }
    DO(stat("model", &after));
    ck_assert(after.st_mode == before.st_mode && after.st_size == 3);
    ck_assert(after.st_ino != before.st_ino);
    START (2, 1) {
    }
    DO(stat("model", &after));
    ck_assert(after.st_ino == before.st_ino && after.st_size == LARGE_BYTES);
}
END_TEST

static void rewrite_status(int last_step)
{
    for (int step = 1; step <= last_step; step++) {
        char text[16];
        snprintf(text, sizeof text, "%d", step);
        put("status", "w", text);
        note(step);
    }
}

START_TEST(only_what_a_restore_may_need_is_kept)
{
    START (1, FRESH) {
        rewrite_status(100);
    }
    ck_assert_uint_lt(strlen(matching("run/files/kept/*")), 20 * 50);
    START (2, 95) {
        ck_assert_ptr_null(onward_files_warning());
    }
    HOLDS("status", "95");
    START (3, 5) {
        ck_assert_ptr_nonnull(strstr(onward_files_warning(), "/status: cannot be put back"));
    }
}
END_TEST

START_TEST(a_checkpoint_keeps_its_files_within_the_room)
{
    DO(mkdir("run/ckpt", 0777));
    put("run/ckpt/step-00000005.h5", "w", "");
    DO(utimes("run/ckpt/step-00000005.h5", (struct timeval[]){{4e9, 0}, {4e9, 0}}));
    START (1, FRESH) {
        rewrite_status(100);
    }
    START (2, 5) {
    }
    HOLDS("status", "5");
    START (3, FRESH) {
        setenv("ONWARD_FILES_MB", "0.00001", 1);
        rewrite_status(100);
    }
    ck_assert_uint_lt(strlen(matching("run/files/kept/*")), 20 * 50);
}
END_TEST

START_TEST(a_checkpoint_keeps_no_later_version)
{
    DO(mkdir("run/ckpt", 0777));
    put("run/ckpt/step-00000005.h5", "w", "");
    DO(utimes("run/ckpt/step-00000005.h5", (struct timeval[]){{4e9, 0}, {4e9, 0}}));
    START (1, FRESH) {
        arrive();
        rewrite_status(100);
    }
    ck_assert_uint_lt(strlen(matching("run/files/kept/*")), 20 * 50);
    START (2, 5) {
        ck_assert_ptr_null(onward_files_warning());
    }
    HOLDS("status", "5");
}
END_TEST

START_TEST(a_record_does_not_grow_with_finished_files)
{
    START (1, FRESH) {
        size_t empty = note(0);
        for (int i = 0; i < 300; i++) {
            char name[16];
            snprintf(name, sizeof name, "dump%d", i);
            put(name, "w", "x");
        }
        note(1);
        ck_assert_uint_eq(note(2), empty);
    }
}
END_TEST

START_TEST(ranks_append_to_one_file)
{
    int noted[2];
    DO(pipe(noted));
    RANKS (1, FRESH, 2) {
        if (rank == 1)
            take(noted);
        int fd = open("log", O_WRONLY | O_CREAT | O_APPEND, 0666);
        say(fd, rank ? "b" : "a");
        note(1);
        if (rank == 0)
            give(noted);
        else
            say(fd, "lost");
    }
    RANKS (2, 1, 2) {
        int fd = open("log", O_WRONLY | O_CREAT | O_APPEND, 0666);
        if (rank == 1)
            take(noted);
        arrive();
        say(fd, rank ? "d" : "c");
        if (rank == 0)
            give(noted);
    }
    HOLDS("log", "abcd");
}
END_TEST

START_TEST(a_forked_child_is_followed)
{
    int noted[2];
    DO(pipe(noted));
    START (1, FRESH) {
        pid_t child = check_fork();
        if (child == 0) {
            take(noted);
            put("log", "a", "2");
            put("late", "w", "2");
            _exit(0);
        }
        put("log", "a", "1");
        note(1);
        note(2);
        give(noted);
        await_child(child);
    }
    START (2, 2) {
    }
    HOLDS("log", "1");
    IS_MISSING("late");
}
END_TEST

START_TEST(files_of_others_are_left_alone)
{
    put("input", "w", "1");
    START (1, FRESH) {
        int database = open("tracker", SQLITE_FLAGS, 0666);
        DO(open("input", O_RDWR | O_CREAT, 0666)); /* as Fortran opens what it reads */
        note(1);
        say(database, "pages");
        DO(mkdir("out", 0777));
        DO(mkdir("wandb", 0777));
        put("cache.lock", "w", "");
        onward_files_suspend();
        put("out/own", "w", "own");
        onward_files_resume();
    }
    put("input", "a", "2");
    START (2, 1) {
    }
    HOLDS("input", "12");
    HOLDS("tracker", "pages");
    ck_assert_str_eq(matching("[cow]*"), "cache.lock out wandb ");
    HOLDS("out/own", "own");
}
END_TEST

START_TEST(a_copied_project_leaves_the_first_one_alone)
{
    ck_assert(mkdir("a", 0777) == 0 && mkdir("a/run", 0777) == 0 && chdir("a") == 0);
    ck_assert(path_join(run, home, "/a/run"));
    START (1, FRESH) {
        put("log", "a", "1");
        note(1);
        put("log", "a", "2");
    }
    ck_assert(system("cp -a ../a ../b") == 0 && chdir("../b") == 0);
    ck_assert(path_join(run, home, "/b/run"));
    START (2, 1) {
    }
    HOLDS("log", "1");
    HOLDS("../a/log", "12");
}
END_TEST

START_TEST(the_mark_of_a_rehearsed_failure_stays)
{
    START (1, FRESH) {
        signal(SIGUSR1, SIG_IGN);
        note(1);
        put("done", "w", "");
        put("dump", "w", "bytes");
        raise(SIGUSR1);
        if (fopen("died-once", "wx"))
            raise(SIGUSR1);
    }
    START (2, 1) {
    }
    ck_assert_str_eq(matching("d*"), "died-once ");
}
END_TEST

START_TEST(a_change_beyond_the_longest_path_gets_a_warning)
{
    char name[NAME_MAX + 1] = "";
    memset(name, 'd', NAME_MAX);
    START (1, FRESH) {
        int depth = 0;
        for (; depth * NAME_MAX < PATH_MAX; depth++) {
            DO(mkdir(name, 0777));
            DO(chdir(name));
        }
        while (onward_files_warning())
            continue;
        ck_assert_int_ne(access("deep", F_OK), 0);
        ck_assert_ptr_null(onward_files_warning());
        put("deep", "w", "1");
        ck_assert_pstr_eq(onward_files_warning(),
                          "deep: cannot be put back after a failure: its whole path is too long");
        DO(unlink("deep"));
        while (depth-- > 0) {
            DO(chdir(".."));
            DO(rmdir(name));
        }
    }
}
END_TEST

START_TEST(misuse_is_an_error_with_a_text)
{
    ck_assert_int_eq(onward_files_arrive(), ONWARD_ERR_ORDER);
    ck_assert_int_eq(onward_files_begin(run, 2, 2, 1, NULL, 0), ONWARD_ERR_ARGUMENT);
    ck_assert_int_eq(onward_files_begin(run, 0, 1, 1, "nonsense", 8), ONWARD_ERR_CORRUPT);
    ck_assert_int_eq(onward_files_begin("nowhere", 0, 1, 1, NULL, 0), ONWARD_ERR_IO);
    ck_assert_ptr_nonnull(strstr(onward_files_text(), "nowhere"));
}
END_TEST

int main(void)
{
    const TTest *tests[] = {logs_are_cut_and_their_bytes_kept,
                            a_shared_table_keeps_the_rows_of_other_jobs,
                            a_table_stays_shared_after_many_rows_of_one_job,
                            notes_are_restored_in_any_order,
                            an_interrupted_rollback_is_finished,
                            bytes_overwritten_in_place_come_back,
                            a_large_file_is_renamed_and_not_copied,
                            only_what_a_restore_may_need_is_kept,
                            a_checkpoint_keeps_its_files_within_the_room,
                            a_checkpoint_keeps_no_later_version,
                            a_record_does_not_grow_with_finished_files,
                            ranks_append_to_one_file,
                            a_forked_child_is_followed,
                            files_of_others_are_left_alone,
                            a_copied_project_leaves_the_first_one_alone,
                            the_mark_of_a_rehearsed_failure_stays,
                            a_change_beyond_the_longest_path_gets_a_warning,
                            misuse_is_an_error_with_a_text};
    return run_tests("rollback", tests, sizeof tests / sizeof *tests);
}
