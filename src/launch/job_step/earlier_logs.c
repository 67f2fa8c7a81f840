/* earlier_logs.c - see earlier_logs.h. A copy has the name of its file, behind a prefix. */
#include "launch/job_step/earlier_logs.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "launch/recipe/kept_files.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"

/* A larger copy could outlast the few seconds that a job has left. */
enum { MOST_BYTES = 64 << 20 };

struct log {
    char path[PATH_MAX], copy[2 * PATH_MAX];
    const char *name;
    off_t size;
};

static bool find_log(const struct task *task, int fd, struct log *log)
{
    char link[32];
    struct stat status;
    memset(log, 0, sizeof *log);
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (fstat(fd, &status) != 0 || !S_ISREG(status.st_mode) ||
        readlink(link, log->path, sizeof log->path - 1) <= 0 || !strchr(log->path, '/'))
        return false;
    log->name = strrchr(log->path, '/') + 1;
    log->size = status.st_size;
    snprintf(log->copy, sizeof log->copy, "%s/logs/kept.%.200s",
             rundir_path(task->settings->rundir), log->name);
    return true;
}

void earlier_logs_keep(struct task *task, int fd)
{
    struct log log;
    struct error error;
    if (find_log(task, fd, &log) && log.size <= MOST_BYTES &&
        kept_files_copy(log.path, log.copy, (struct pulse){.beat = NULL}, &error) != ONWARD_OK)
        unlink(log.copy); /* A full disk has been reported by the checkpoint. */
}

void earlier_logs_look(struct task *task, int fd)
{
    char lasting[2 * PATH_MAX], text[VIEWER_LINE_BYTES];
    struct log log;
    struct stat kept;
    if (!find_log(task, fd, &log) || stat(log.copy, &kept) != 0)
        return;
    snprintf(lasting, sizeof lasting, "%s/logs/until-%lld.%.200s",
             rundir_path(task->settings->rundir), (long long)task->settings->incarnation, log.name);
    if (log.size >= kept.st_size || rename(log.copy, lasting) != 0) {
        unlink(log.copy);
        return;
    }
    snprintf(text, sizeof text,
             "%.60s has been emptied, and its earlier lines are in %.250s. `#SBATCH "
             "--open-mode=append' keeps a job's log, and >> any other",
             log.name, lasting);
    task_warn(task, run_file_mend_text(text));
}
