/* step_logs.c - see step_logs.h. */
#include "preload/files/step_logs.h"

#include <errno.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/stream_files.h"
#include "preload/files/doubts.h"
#include "preload/files/job.h"
#include "preload/files/mirror.h"

enum { MOST_LOOKS = 200, LOOK_NS = 5000000 };

struct log {
    int pipe;        /* to a tee that writes the log, or 0 */
    bool is_emptied; /* by the line, each time that it starts */
    bool is_marked;
};

static struct table logs;

static bool name_marks(const char *path, char *by_name, char *by_inode)
{
    struct stat status;
    return stat(path, &status) == 0 &&
           job_path(by_name, JOB_FILES_LOGS "/%.200s", path_name(path)) &&
           path_format(by_inode, "%s.%llu", by_name, (unsigned long long)status.st_ino);
}

static void add_log(const struct stream_file *file, int fd, bool restores)
{
    char by_name[PATH_MAX], by_inode[PATH_MAX];
    struct log *log = files_follow(file->path) && name_marks(file->path, by_name, by_inode)
                          ? table_make(&logs, file->path, sizeof *log)
                          : NULL;
    if (!log)
        return;
    log->pipe = file->pid != files.pid ? fd : 0;
    log->is_emptied = !file->appends || path_exists(by_name);
    if (!restores && !log->is_emptied)
        mirror_look_for_given(file->path, false);
    /* The task begins anew, and prints all lines again. */
    if (!restores && !*files.candidate && unlink(by_inode) == 0 && truncate(file->path, 0) != 0)
        doubts_add(file->path, "has some lines twice: %s", strerror(errno));
    if (restores && !file->appends && file->pid == files.pid)
        lseek(file->fd, 0, SEEK_END);
}

void step_logs_begin(bool restores)
{
    static struct stream_files found;
    for (int fd = STDOUT_FILENO; files.job.step_ns > 0 && fd <= STDERR_FILENO; fd++) {
        stream_files_find(fd, &found);
        for (int i = 0; i < found.count; i++)
            add_log(&found.at[i], fd, restores);
    }
    if (restores)
        step_logs_note();
}

/* The copy is all that is left of the log if its disk is lost, or if the script empties it. */
static void await_tee(int pipe)
{
    struct stat status;
    for (int look = 0, left = 1; left > 0 && look < MOST_LOOKS && fstat(pipe, &status) == 0 &&
                                 S_ISFIFO(status.st_mode) && ioctl(pipe, FIONREAD, &left) == 0;
         look++)
        nanosleep(&(struct timespec){.tv_nsec = LOOK_NS}, NULL);
}

void step_logs_note(void)
{
    char by_name[PATH_MAX], by_inode[PATH_MAX];
    for (struct row *row = NULL; (row = table_next(&logs, row));) {
        struct log *log = row->value;
        if (log->is_emptied && !log->is_marked &&
            !(name_marks(row->path, by_name, by_inode) && path_make_parents(by_name) &&
              (mkdir(by_name, 0700) == 0 || errno == EEXIST) &&
              (symlink(".", by_inode) == 0 || errno == EEXIST)))
            files_warn(row->path, "is emptied by each restart: %s", strerror(errno));
        log->is_marked = true;
        if (log->pipe)
            await_tee(log->pipe);
        mirror_add(row->path, OUTPUT_LOG | (log->is_emptied ? 0 : OUTPUT_APPENDED));
    }
}
