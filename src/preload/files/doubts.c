/* doubts.c - see doubts.h. */
#include "preload/files/doubts.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "base/doubt.h"
#include "preload/files/family.h"
#include "preload/files/table.h"

/* The rollback ends before any rank goes on, so a process needs to look only once. */
static enum { UNKNOWN, NONE, SOME } marks;

#define ROWS_FOLDER "files/rows"

enum { LEAST_ROW_BYTES = 3 }; /* A measured time may have two digits more. */

static bool name_mark(char mark[PATH_MAX], const char *folder, const char *path)
{
    return path_format(mark, "%s/%s/%" PRIx64, files.run, folder, table_hash(path));
}

void doubts_mark(const char *path, const char *reason)
{
    char mark[PATH_MAX];
    files_suspended++;
    int fd = name_mark(mark, DOUBT_FOLDER, path) && path_make_parents(mark)
                 ? open(mark, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)
                 : -1;
    if (fd >= 0) {
        dprintf(fd, "%s: %s\n", path, reason);
        close(fd);
    }
    files_suspended--;
    marks = SOME;
}

void doubts_add(const char *path, const char *format, ...)
{
    char reason[ERROR_TEXT_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    files_warn(path, "%s", reason);
    doubts_mark(path, reason);
}

void doubts_risk(const char *path, const char *reason)
{
    files_warn(path, "%s", reason);
    if (files.progress && files.progress->repeats_steps)
        doubts_mark(path, reason);
}

void doubts_settle(const char *path)
{
    char mark[PATH_MAX];
    if (marks == UNKNOWN)
        marks = path_join(mark, files.run, "/" DOUBT_FOLDER) && path_exists(mark) ? SOME : NONE;
    if (marks == SOME && name_mark(mark, DOUBT_FOLDER, path))
        (void)unlink(mark); /* Most files have no mark. */
}

void doubts_expect_row(const char *path, int64_t bytes)
{
    char mark[PATH_MAX];
    if (bytes >= LEAST_ROW_BYTES && name_mark(mark, ROWS_FOLDER, path) && path_make_parents(mark))
        path_mark_number(mark, bytes);
}

/* A script may leave out a row that it finds, and then adds a later one. */
void doubts_check_row(const char *path, int64_t bytes)
{
    char mark[PATH_MAX];
    int64_t first =
        files.start > 1 && name_mark(mark, ROWS_FOLDER, path) ? path_read_number(mark) : -1;
    if (first > 0 && unlink(mark) == 0 && bytes >= LEAST_ROW_BYTES && 2 * bytes >= first &&
        (!files.is_script || files.progress->repeats_steps))
        doubts_add(path, "has a row twice: others write that file too, so the restore has left "
                         "the row that a repeated step has now added again");
}
