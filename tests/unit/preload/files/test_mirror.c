/* test_mirror.c - in a batch job, a task's outputs outlive the job script and the nodes' own disks.
 * A folder in /dev/shm stands for such a disk. */
#include "starts.h"

#include <sys/vfs.h>

#include "base/doubt.h"
#include "base/job_files.h"
#include "preload/files/line.h"

enum { LARGE_BYTES = 65 << 20 };

static int first_node;
static char disk[PATH_MAX];

/* Each rank has a host of its own. */
int gethostname(char *name, size_t length)
{
    snprintf(name, length, "n%d", first_node + rank);
    return 0;
}

/* ---- the site's file systems ---- */

static char project[PATH_MAX]; /* No link leads out of this folder, as under a project's quota. */
static bool is_shm_shared;     /* /dev/shm stands for a network file system, */
static bool is_shm_new;        /* which may have been made for this job. */

int __real_link(const char *from, const char *to), __wrap_link(const char *from, const char *to);
int __real_stat(const char *, struct stat *), __wrap_stat(const char *, struct stat *);
int __real_statfs(const char *, struct statfs *), __wrap_statfs(const char *, struct statfs *);
int __real_statx(int, const char *, int, unsigned, struct statx *);
int __wrap_statx(int, const char *, int, unsigned, struct statx *);

int __wrap_link(const char *from, const char *to)
{
    char real[PATH_MAX];
    if (!path_below(from, project) || (path_resolve(to, real) && path_below(real, project)))
        return __real_link(from, to);
    errno = EXDEV;
    return -1;
}

/* The site owns that file system, also if root runs this test. */
int __wrap_stat(const char *path, struct stat *status)
{
    int result = __real_stat(path, status);
    if (is_shm_shared && !strcmp(path, "/dev/shm"))
        status->st_uid = geteuid() + 1;
    return result;
}

int __wrap_statfs(const char *path, struct statfs *system)
{
    int result = __real_statfs(path, system);
    if (is_shm_shared && path_below(path, "/dev/shm"))
        system->f_type = 0x6969; /* NFS */
    return result;
}

/* Only the disk's folder is as new as the job. */
int __wrap_statx(int at, const char *path, int flags, unsigned mask, struct statx *status)
{
    int result = __real_statx(at, path, flags, mask, status);
    bool is_new = path_below(path, disk) || (is_shm_new && path_below(path, "/dev/shm"));
    status->stx_mask |= STATX_BTIME;
    status->stx_btime.tv_sec = is_new ? time(NULL) : 1;
    return result;
}

/* The launcher is a process of its own. */
static void launch(enum line_action action, bool is_complete, int node)
{
    struct error error;
    struct line_call call = {.action = action,
                             .run_directory = run,
                             .is_complete = is_complete,
                             .nodes = "n0,n1,",
                             .node = node,
                             .begin_s = (double)time(NULL) - 1};
    rank = node;
    pid_t child = check_fork();
    if (child == 0) {
        ck_assert_msg(onward_files_line(&call, &error) == ONWARD_OK, "%s", error.text);
        _exit(0);
    }
    await_child(child);
}

static const char *on_disk(int owner, const char *name)
{
    static char paths[2][PATH_MAX];
    static int turn;
    turn = !turn;
    ck_assert(path_format(paths[turn], "%s/%d.%s", disk, owner, name));
    return paths[turn];
}

static void begin_job(void)
{
    struct stat own, shared;
    ck_assert(mkdtemp(strcpy(disk, "/dev/shm/disk-XXXXXX")));
    ck_assert(stat(disk, &own) == 0 && stat(run, &shared) == 0 && own.st_dev != shared.st_dev);
    launch(LINE_BEGIN, false, 0);
}

static bool warns_of(const char *text)
{
    const char *warning = onward_files_warning();
    return warning && strstr(warning, text);
}

START_TEST(each_disk_moves_with_its_rank)
{
    begin_job();
    RANKS (1, FRESH, 2) {
        DO(onward_files_end_setup());
        put(on_disk(rank, "log"), "w", "1");
        put(on_disk(rank, "old"), "w", "old");
        note(1);
        put(on_disk(rank, "log"), "a", "2");
        DO(rename(on_disk(rank, "old"), on_disk(rank, "new")));
        note(2);
        put(on_disk(rank, "log"), "a", "3");
    }
    for (int step = 2; step > 0; step--) {
        path_remove_tree(disk);
        first_node++;
        RANKS (4 - step, step, 2) {
            ck_assert_pstr_eq(onward_files_warning(), NULL);
        }
        for (int owner = 0; owner < 2; owner++) {
            HOLDS(on_disk(owner, "log"), step == 2 ? "12" : "1");
            HOLDS(on_disk(owner, step == 2 ? "new" : "old"), "old");
            IS_MISSING(on_disk(owner, step == 2 ? "old" : "new"));
        }
    }
    path_remove_tree(disk);
}
END_TEST

START_TEST(a_disk_that_is_cleared_under_the_program_is_named)
{
    begin_job();
    START (1, FRESH) {
        DO(onward_files_end_setup());
        ck_assert(fopen(on_disk(0, "log"), "w") && fopen(on_disk(0, "temporary"), "w"));
        DO(unlink(on_disk(0, "temporary")));
        note(1);
        ck_assert_pstr_eq(onward_files_warning(), NULL);
        onward_files_suspend();
        path_remove_tree(disk);
        onward_files_resume();
        note(2);
        ck_assert(warns_of("0.log: was removed"));
    }
    /* Only a restore of that copy makes the result wrong. */
    char doubts[PATH_MAX];
    ck_assert(path_join(doubts, run, "/" DOUBT_FOLDER) && !path_exists(doubts));
    START (2, 2) {
        ck_assert(path_exists(doubts) && rmdir(doubts) != 0);
    }
}
END_TEST

START_TEST(a_complete_line_fills_each_disk_again)
{
    begin_job();
    RANKS (1, FRESH, 2) {
        DO(onward_files_end_setup());
        note(1);
        put(on_disk(rank, "result"), "w", "done");
        onward_files_end();
    }
    launch(LINE_END, true, 0);
    path_remove_tree(disk);
    launch(LINE_BEGIN, true, 0);
    HOLDS(on_disk(0, "result"), "done");
    IS_MISSING(on_disk(1, "result"));
    launch(LINE_ON_NODE, true, 1);
    HOLDS(on_disk(1, "result"), "done");
    path_remove_tree(disk);
}
END_TEST

START_TEST(an_output_beyond_the_limit_is_named_at_once)
{
    setenv("ONWARD_FILES_MB", "1", 1);
    begin_job();
    START (1, FRESH) {
        DO(onward_files_end_setup());
        for (int step = 1; step <= 2; step++) {
            put(on_disk(step, "model"), "w", "x");
            DO(truncate(on_disk(step, "model"), 600000));
            note(step);
        }
        ck_assert(warns_of("2.model: is not kept for the next allocation"));
    }
    ck_assert_int_eq(job_files_used_bytes(run), 600000);
    path_remove_tree(disk);
    launch(LINE_BEGIN, false, 0);
    START (2, 2) {
        ck_assert(warns_of("2.model: is an output of this command, and has been removed"));
    }
    HOLDS(on_disk(1, "model"), "x");
    path_remove_tree(disk);
}
END_TEST

/* Too large for a copy, such a file is moved aside before it is emptied, despite its link. */
START_TEST(a_large_output_is_still_rolled_back)
{
    begin_job();
    const char *paths[] = {"last", on_disk(0, "last")};
    START (1, FRESH) {
        DO(onward_files_end_setup());
        for (int i = 0; i < 2; i++) {
            put(paths[i], "w", "first");
            DO(truncate(paths[i], LARGE_BYTES));
        }
        note(1);
        for (int i = 0; i < 2; i++)
            put(paths[i], "w", "second");
        note(2);
    }
    START (2, 1) {
        ck_assert_pstr_eq(onward_files_warning(), NULL);
    }
    HOLDS(paths[0], "first");
    HOLDS(paths[1], "first");
    path_remove_tree(disk);
}
END_TEST

START_TEST(a_killed_job_has_kept_its_outputs_too)
{
    launch(LINE_BEGIN, false, 0);
    START (1, FRESH) {
        DO(mkdir("part", 0700));
        put("part/model", "w", "model");
        DO(symlink("model", "part/best"));
        note(1);
        DO(rename("part", "out"));
        pid_t child = check_fork();
        if (child == 0) {
            put("out/of_child", "w", "child");
            _exit(0);
        }
        await_child(child);
        note(2);
    }
    DO(rename("out", "aside"));
    launch(LINE_BEGIN, false, 0);
    START (2, 2) {
    }
    HOLDS("out/best", "model");
    HOLDS("out/of_child", "child");
    IS_MISSING("part");
}
END_TEST

START_TEST(a_lock_of_the_program_stays)
{
    launch(LINE_BEGIN, false, 0);
    START (1, FRESH) {
        struct flock lock = {.l_type = F_WRLCK};
        int fd = open("log", O_WRONLY | O_CREAT, 0666);
        DO(fcntl(fd, F_SETLK, &lock));
        DO(write(fd, "1", 1));
        note(1);
        DO(fcntl(fd, F_OFD_GETLK, &lock));
        ck_assert_int_eq(lock.l_pid, getpid());
    }
}
END_TEST

/* Each checkpoint has 100 files of 10 bytes, and the room holds two of them. */
START_TEST(removed_checkpoints_never_pile_up)
{
    char name[32];
    glob_t found;
    setenv("ONWARD_FILES_MB", "0.002", 1);
    launch(LINE_BEGIN, false, 0);
    START (1, FRESH) {
        for (int step = 1; step <= 12; step++) {
            for (int i = 0; i < 100; i++) {
                snprintf(name, sizeof name, "shard%d", i);
                unlink(name);
                put(name, "w", "0123456789");
            }
            note(step);
            ck_assert(glob("run/files/{kept,job/links}/*", GLOB_BRACE, NULL, &found) == 0);
            ck_assert_uint_le(found.gl_pathc, 200 + 300);
            globfree(&found);
        }
    }
}
END_TEST

static void write_large(const char *path)
{
    put(path, "w", "large");
    DO(truncate(path, 5 << 20));
}

START_TEST(a_link_stays_within_its_project)
{
    ck_assert(path_join(project, home, "/project"));
    DO(mkdir(project, 0777));
    DO(mkdir("project/out", 0777));
    launch(LINE_BEGIN, false, 0);
    START (1, FRESH) {
        DO(onward_files_end_setup());
        write_large("project/out/model");
        note(1);
    }
    ck_assert_str_ne(matching("project/.onward-links-*/*"), "");
    launch(LINE_END, false, 0);
    ck_assert_str_eq(matching("run/files/job/copies/*"), "");
    path_remove_tree("project/out");
    launch(LINE_BEGIN, false, 0);
    START (2, 1) {
        ck_assert_pstr_eq(onward_files_warning(), NULL);
    }
    HOLDS("project/out/model", "large");
    launch(LINE_DISCARD, true, 0);
    ck_assert_str_eq(matching("project/.onward-links-*"), "");
}
END_TEST

static void outlive_the_disk(void)
{
    is_shm_shared = true;
    begin_job();
    START (1, FRESH) {
        pid_t child = check_fork();
        if (child == 0) {
            write_large(on_disk(0, "staged"));
            DO(truncate(on_disk(0, "staged"), LARGE_BYTES));
            _exit(0);
        }
        await_child(child);
        DO(onward_files_end_setup());
        note(1);
        write_large(on_disk(0, "model"));
        note(2);
    }
    launch(LINE_END, false, 0);
    ck_assert_int_eq(job_files_used_bytes(run) >> 20, is_shm_new ? 5 : 0); /* no staged data */
    path_remove_tree(disk);
    launch(LINE_BEGIN, false, 0);
    START (2, 2) {
    }
    HOLDS(on_disk(0, "model"), "large");
    launch(LINE_DISCARD, true, 0);
    path_remove_tree(disk);
}

START_TEST(a_link_lies_outside_of_the_jobs_folder)
{
    outlive_the_disk();
}
END_TEST

START_TEST(a_file_system_of_the_job_needs_copies)
{
    is_shm_new = true;
    outlive_the_disk();
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {
        each_disk_moves_with_its_rank,         a_disk_that_is_cleared_under_the_program_is_named,
        a_complete_line_fills_each_disk_again, an_output_beyond_the_limit_is_named_at_once,
        a_large_output_is_still_rolled_back,   a_killed_job_has_kept_its_outputs_too,
        a_lock_of_the_program_stays,           removed_checkpoints_never_pile_up,
        a_link_stays_within_its_project,       a_link_lies_outside_of_the_jobs_folder,
        a_file_system_of_the_job_needs_copies};
    return run_tests("mirror", tests, sizeof tests / sizeof *tests);
}
