/* mpirun.c - see mpirun.h. */
#include "launch/supervise/mpirun.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/say.h"
#include "store/io/file.h"

enum { TAIL_BYTES = 4096 };

static const double kill_limit_s = 5;

void mpirun_init(struct mpirun *mpirun)
{
    *mpirun = (struct mpirun){.child = {.output = -1, .error_output = -1}, .log_fd = -1};
}

void mpirun_name_start(struct mpirun *mpirun, struct rundir *rundir)
{
    char number[32];
    snprintf(number, sizeof number, "%lld", (long long)++mpirun->start_count);
    setenv("ONWARD_START", number, 1);
    rundir_name_start(rundir, mpirun->start_count);
}

static void open_log(struct mpirun *mpirun, const struct rundir *rundir, const char *incarnation)
{
    char name[64];
    snprintf(name, sizeof name, "logs/mpirun.%.32s.log", incarnation);
    mpirun->log_fd = -1;
    if (file_join(mpirun->log, sizeof mpirun->log, rundir_path(rundir), name, NULL) == ONWARD_OK)
        mpirun->log_fd = open(mpirun->log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0666);
}

static void close_log(struct mpirun *mpirun)
{
    if (mpirun->log_fd >= 0)
        close(mpirun->log_fd);
    mpirun->log_fd = -1;
}

int mpirun_start(struct mpirun *mpirun, const struct rundir *rundir, struct display *display,
                 char *const *command, int64_t incarnation, struct error *error)
{
    char number[32];
    snprintf(number, sizeof number, "%lld", (long long)incarnation);
    open_log(mpirun, rundir, number);
    output_init(&mpirun->output, display, STDOUT_FILENO, mpirun->log_fd);
    output_init(&mpirun->error_output, display, STDERR_FILENO, mpirun->log_fd);
    mpirun->begun_s = clock_now_s();
    mpirun->has_told_loss = false;
    int code = child_start(&mpirun->child, command, error);
    if (code != ONWARD_OK)
        close_log(mpirun);
    mpirun->has_started |= code == ONWARD_OK;
    return code;
}

void mpirun_look(struct mpirun *mpirun)
{
    child_reap(&mpirun->child);
    output_pump(&mpirun->output, &mpirun->child.output);
    output_pump(&mpirun->error_output, &mpirun->child.error_output);
}

/* The launcher adopts all orphans. Without a child it therefore has no descendant, and need not
 * read the table of processes. */
bool mpirun_kill(struct mpirun *mpirun)
{
    siginfo_t info;
    if (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) != 0 && errno == ECHILD)
        return true;
    return child_kill_all(&mpirun->child, kill_limit_s);
}

void mpirun_close(struct mpirun *mpirun)
{
    output_end(&mpirun->output);
    output_end(&mpirun->error_output);
    child_close(&mpirun->child);
    close_log(mpirun);
}

bool mpirun_exited_with(const struct mpirun *mpirun, int exit_status)
{
    int status = mpirun->child.status;
    return WIFEXITED(status) && WEXITSTATUS(status) == exit_status;
}

bool mpirun_lost(const struct mpirun *mpirun, const struct place *place)
{
    const char *names[] = {mpirun->output.lost_host, mpirun->error_output.lost_host};
    for (int i = 0; i < 2; i++)
        if (*names[i] && (!place || places_is(place, names[i])))
            return true;
    return false;
}

static bool is_in_tail(const char *path, const char *text)
{
    char tail[TAIL_BYTES];
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    off_t size = lseek(fd, 0, SEEK_END);
    ssize_t got = pread(fd, tail, sizeof tail, size > TAIL_BYTES ? size - TAIL_BYTES : 0);
    close(fd);
    return got > 0 && memmem(tail, (size_t)got, text, strlen(text)) != NULL;
}

/* In the report PRRTE calls itself "[prterun-HOST-PID@0,0]". */
bool mpirun_gives_up(struct mpirun *mpirun)
{
    char name[32];
    if (mpirun->has_told_loss || !mpirun_lost(mpirun, NULL))
        return false;
    mpirun->has_told_loss = true;
    snprintf(name, sizeof name, "-%ld@0,0]", (long)mpirun->child.pid);
    return is_in_tail(mpirun->log, name);
}

const char *mpirun_last_line(const struct mpirun *mpirun)
{
    return mpirun->error_output.last[0] ? mpirun->error_output.last : mpirun->output.last;
}
