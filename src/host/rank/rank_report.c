/* rank_report.c - see rank_report.h. */
#include "host/rank/rank_report.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/job_step.h"
#include "base/say.h"
#include "base/spawned.h"
#include "host/rank/ranks.h"
#include "store/io/file.h"

/* Each notice is sent several times: a datagram may be lost between hosts, and no later one would
 * make up for it. */
enum { NOTICE_COPIES = 3 };

static const char *variable(const char *name)
{
    const char *value = getenv(name);
    if (value && *value)
        return value;
    say("onward-rank: expected to be started by onward: no %s in the environment", name);
    exit(EXIT_USAGE);
}

static int32_t own_rank(void)
{
    if (getenv(SPAWNED_VARIABLE))
        return -1;
    static const char *const names[] = {"OMPI_COMM_WORLD_RANK", "PMI_RANK" /* of MPICH */};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const char *text = getenv(names[i]);
        if (text && *text)
            return (int32_t)strtol(text, NULL, 10);
    }
    return (int32_t)strtol(variable("PMIX_RANK"), NULL, 10);
}

/* Opens the file of this host. */
static int open_file(struct rank_report *report, bool is_of_step, struct error *error)
{
    char run[PATH_MAX], directory[PATH_MAX], host[RANKS_HOST_BYTES] = "";
    gethostname(host, sizeof host - 1);
    int code = is_of_step ? file_join(directory, sizeof directory, variable(JOB_STEP_VARIABLE),
                                      RANKS_FOLDER, error)
                          : file_join(run, sizeof run, variable("ONWARD_DIR"),
                                      variable("ONWARD_TASK"), error);
    if (code == ONWARD_OK && !is_of_step)
        code =
            ranks_directory(run, report->notice->incarnation, directory, sizeof directory, error);
    if (code == ONWARD_OK)
        code = file_join(report->path, sizeof report->path, directory, host, error);
    if (code != ONWARD_OK)
        return code;
    report->file = open(report->path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0644);
    if (report->file < 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "onward-rank: %s", report->path);
    return ONWARD_OK;
}

static int open_sender(struct rank_report *report, struct error *error)
{
    const char *target = getenv("ONWARD_BEAT");
    if (!target || !*target)
        return ONWARD_OK;
    int code = beat_sender_open(&report->sender, target, error);
    report->notice->token = report->sender.token;
    return code;
}

int rank_report_open(struct rank_report *report, bool writes_file, bool is_of_step,
                     struct error *error)
{
    *report = (struct rank_report){.sender = {.fd = -1, .fd6 = -1}, .file = -1};
    report->notice = mmap(NULL, sizeof *report->notice, PROT_READ | PROT_WRITE,
                          MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (report->notice == MAP_FAILED)
        return error_set_errno(error, ONWARD_ERR_MEMORY, errno, "onward-rank: memory to share");
    report->notice->rank = own_rank();
    report->notice->incarnation =
        is_of_step ? 0 : strtoll(variable("ONWARD_INCARNATION"), NULL, 10);
    gethostname(report->notice->host, sizeof report->notice->host - 1);
    int code = is_of_step ? ONWARD_OK : open_sender(report, error);
    report->may_lack_room = is_of_step || report->sender.address_count > 0;
    if (code != ONWARD_OK || !writes_file)
        return code;
    code = open_file(report, is_of_step, error);
    bool lacks_room =
        code != ONWARD_OK && (error->errno_value == ENOSPC || error->errno_value == EDQUOT);
    return lacks_room && report->may_lack_room ? ONWARD_OK : code;
}

static void close_report(struct rank_report *report)
{
    beat_sender_close(&report->sender);
    if (report->file >= 0)
        close(report->file);
    report->file = -1;
}

static void send_notice(const struct rank_report *report)
{
    unsigned char bytes[NOTICE_BYTES];
    notice_encode(report->notice, bytes);
    for (int i = 0; i < NOTICE_COPIES; i++)
        beat_sender_send(&report->sender, bytes, sizeof bytes);
}

/* A single write keeps the lines of several ranks from mixing. */
static bool write_line(const struct rank_report *report, const char *line, int size)
{
    if (write(report->file, line, (size_t)size) == size || report->may_lack_room)
        return true;
    fprintf(stderr, "onward-rank: %s: %s\n", report->path, strerror(errno));
    return false;
}

bool rank_report_begun(struct rank_report *report, pid_t pid)
{
    char line[RANKS_LINE_BYTES];
    report->notice->pid = (int32_t)pid;
    send_notice(report);
    return report->file < 0 ||
           write_line(report, line,
                      ranks_begun_line((uint32_t)report->notice->rank, (int32_t)pid, line));
}

static bool write_end(struct rank_report *report)
{
    struct timespec now;
    char line[RANKS_LINE_BYTES];
    const struct notice *notice = report->notice;
    clock_gettime(CLOCK_REALTIME, &now);
    struct rank how = {.exit_status = notice->exit_status,
                       .signal = notice->signal,
                       .ended_us = now.tv_sec * 1000000LL + now.tv_nsec / 1000};
    bool written = write_line(report, line, ranks_ended_line((uint32_t)notice->rank, &how, line));
    /* A file server may report a failed write only on close. */
    bool closed = close(report->file) == 0;
    report->file = -1;
    return written && (closed || report->may_lack_room);
}

bool rank_report_ended(struct rank_report *report, int status)
{
    struct notice *notice = report->notice;
    notice->ended = true;
    notice->exit_status = WIFEXITED(status) ? WEXITSTATUS(status) : 0;
    notice->signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    send_notice(report);
    bool is_told = report->file < 0 || write_end(report);
    close_report(report);
    return is_told;
}
