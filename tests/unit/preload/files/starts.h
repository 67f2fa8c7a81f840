/* starts.h - plays the starts of a task. Each rank of each start is a forked process, which ends
 * without closing or flushing anything, as a killed one does. The test itself is never followed.
 *
 *     START(2, 10) { ... }      start 2, with one rank, restores the note of step 10
 *     RANKS(1, FRESH, 2) { ... }      start 1, with two ranks, begins at step 0 */
#ifndef TESTS_FILES_STARTS_H
#define TESTS_FILES_STARTS_H

#include "run_suite.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "preload/files/files.h"
#include "preload/files/path.h"

enum { FRESH = -1, MOST_RANKS = 4, TEXT_BYTES = 1 << 16 };

static char home[PATH_MAX], run[PATH_MAX];
static int rank;

#define RANKS(start, step, ranks) for (; fork_ranks(start, step, ranks); _exit(0))
#define START(start, step) RANKS (start, step, 1)
#define DO(call)                                                                                   \
    ck_assert_msg((call) >= 0, "%s: %s; %s", #call, strerror(errno), onward_files_text())
#define HOLDS(path, text) ck_assert_str_eq(content(path), text)
#define IS_MISSING(path) ck_assert_msg(!path_exists(path), "%s exists", path)

static inline void make_home(void)
{
    const char *temporary = getenv("TMPDIR");
    ck_assert(path_join(run, temporary ? temporary : "/tmp", "/files-XXXXXX") && mkdtemp(run));
    ck_assert(realpath(run, home) && chdir(home) == 0 && path_join(run, home, "/run"));
    DO(mkdir(run, 0777));
}

static inline void remove_home(void)
{
    path_remove_tree(home);
}

static inline void put(const char *path, const char *mode, const char *text)
{
    FILE *file = fopen(path, mode);
    ck_assert_msg(file != NULL, "%s: %s", path, strerror(errno));
    ck_assert(fputs(text, file) >= 0 && fclose(file) == 0);
}

/* Returns "(missing)" for a file that cannot be opened. */
static inline const char *content(const char *path)
{
    static char text[TEXT_BYTES];
    FILE *file = fopen(path, "r");
    if (!file)
        return "(missing)";
    text[fread(text, 1, sizeof text - 1, file)] = '\0';
    fclose(file);
    return text;
}

/* Returns the matching paths, each with a blank behind it. */
static inline const char *matching(const char *pattern)
{
    static char text[TEXT_BYTES];
    glob_t found = {0};
    size_t length = 0;
    *text = '\0';
    for (size_t i = 0, count = glob(pattern, 0, NULL, &found) ? 0 : found.gl_pathc; i < count; i++)
        length += (size_t)snprintf(text + length, sizeof text - length, "%s ", found.gl_pathv[i]);
    globfree(&found);
    return text;
}

static inline FILE *open_record(int64_t step, const char *mode)
{
    char path[PATH_MAX];
    ck_assert(path_format(path, "%s/record.%lld.%d", run, (long long)step, rank));
    FILE *file = fopen(path, mode);
    ck_assert_ptr_nonnull(file);
    return file;
}

/* Returns the size of the record. */
static inline size_t note(int64_t step)
{
    const void *record;
    size_t size;
    DO(onward_files_note(step, &record, &size));
    FILE *file = open_record(step, "w");
    ck_assert(fwrite(record, 1, size, file) == size && fclose(file) == 0);
    return size;
}

static inline void arrive(void)
{
    DO(onward_files_end_setup());
    DO(onward_files_arrive());
}

static inline void await_child(pid_t child)
{
    int status;
    ck_assert(waitpid(child, &status, 0) == child);
    if (!WIFEXITED(status) || WEXITSTATUS(status) != 0)
        _exit(1); /* Check then reports the child's last assertion. */
}

/* Returns true in each rank, and false in the test once all ranks have ended. */
static inline bool fork_ranks(int64_t start, int64_t step, int ranks)
{
    static char record[TEXT_BYTES];
    pid_t children[MOST_RANKS];
    for (rank = 0; rank < ranks; rank++) {
        if ((children[rank] = check_fork()) != 0)
            continue;
        FILE *file = step == FRESH ? NULL : open_record(step, "r");
        size_t size = file ? fread(record, 1, sizeof record, file) : 0;
        if (file)
            fclose(file);
        DO(onward_files_begin(run, rank, ranks, start, file ? record : NULL, size));
        return true;
    }
    for (int i = 0; i < ranks; i++)
        await_child(children[i]);
    return false;
}

/* A pipe orders two processes: one calls `give`, and the other waits in `take`. */
static inline void give(const int *pipe_ends)
{
    DO(write(pipe_ends[1], "", 1));
}

static inline void take(const int *pipe_ends)
{
    char byte;
    DO(read(pipe_ends[0], &byte, 1));
}

static inline int run_tests(const char *name, const TTest *const *tests, size_t count)
{
    Suite *suite = suite_create(name);
    TCase *all = tcase_create(name);
    tcase_add_checked_fixture(all, make_home, remove_home);
    for (size_t i = 0; i < count; i++)
        tcase_add_test(all, tests[i]);
    suite_add_tcase(suite, all);
    return run_suite(suite);
}

#endif
