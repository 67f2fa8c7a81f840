/* mpirun.c - see mpirun.h. */
#include "launch/task/mpirun.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/process.h"
#include "base/say.h"
#include "base/shield.h"
#include "host/leftovers.h"
#include "store/io/file.h"

enum { TAIL_BYTES = 4096 };

static const double kill_limit_s = 5;

void mpirun_init(struct mpirun *mpirun)
{
    *mpirun =
        (struct mpirun){.child = {.input = -1, .output = -1, .error_output = -1}, .log_fd = -1};
}

static void open_log(struct mpirun *mpirun, const struct rundir *rundir, int64_t incarnation)
{
    char name[64];
    snprintf(name, sizeof name, "logs/mpirun.%lld.log", (long long)incarnation);
    mpirun->log_fd = -1;
    if (file_join(mpirun->log, sizeof mpirun->log, rundir_path(rundir), name, NULL) == ONWARD_OK)
        mpirun->log_fd = open(mpirun->log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
}

int mpirun_start(struct mpirun *mpirun, const struct rundir *rundir, const struct viewer *viewer,
                 struct allotment *allotment, int64_t incarnation, struct error *error)
{
    open_log(mpirun, rundir, incarnation);
    output_init(&mpirun->output, viewer, STDOUT_FILENO, mpirun->log_fd);
    output_init(&mpirun->error_output, viewer, STDERR_FILENO, mpirun->log_fd);
    mpirun->begun_s = clock_now_s();
    mpirun->rank_count = allotment->rank_count;
    mpirun->session = allotment->session;
    struct child_plan plan = {.arguments = allotment->argv,
                              .name = "mpirun",
                              .input = CHILD_NULL,
                              .output = CHILD_PIPE,
                              .error_output = CHILD_PIPE,
                              .keeps_ignored_signals = true,
                              .blocks_sigterm = getenv(SHIELD_VARIABLE) != NULL};
    int code = child_launch(&mpirun->child, &plan, error);
    allotment->session.path[0] = '\0'; /* only now, because the command points to it */
    return code;
}

void mpirun_mute(struct mpirun *mpirun, bool is_muted)
{
    mpirun->output.is_muted = mpirun->error_output.is_muted = is_muted;
}

void mpirun_pump(struct mpirun *mpirun)
{
    output_pump(&mpirun->output, &mpirun->child.output);
    output_pump(&mpirun->error_output, &mpirun->child.error_output);
}

/* An orphan without an incarnation comes from an agent, and may carry a keeper's connection, as the
 * master of ssh's ControlPersist does. A process that is exiting shows no variables at all. */
static bool is_spared(void *context, pid_t child)
{
    char text[8];
    return child == *(const pid_t *)context ||
           (leftovers_incarnation(child) == 0 &&
            process_read_file(child, "environ", text, sizeof text) > 0);
}

/* The launcher adopts all orphans, so every process of mpirun on this host is its descendant. The
 * writers are dead afterwards, so their last output is in the pipes. */
bool mpirun_kill(struct mpirun *mpirun, pid_t standby)
{
    bool is_alive = mpirun->child.pid > 0 && !child_await(&mpirun->child, 0);
    bool are_gone = child_kill_below(is_spared, &standby, kill_limit_s);
    mpirun->was_killed = is_alive;
    if (is_alive) { /* It counts as gone even if it hangs in the kernel. */
        child_await(&mpirun->child, 0);
        mpirun->child.ended = true;
        mpirun->child.status = SIGKILL;
    }
    mpirun_pump(mpirun);
    return are_gone;
}

void mpirun_abandon(struct mpirun *standby)
{
    child_signal(&standby->child, SIGKILL);
    mpirun_close(standby);
}

void mpirun_close(struct mpirun *mpirun)
{
    output_end(&mpirun->output);
    output_end(&mpirun->error_output);
    child_close(&mpirun->child);
    session_remove(&mpirun->session);
    if (mpirun->log_fd >= 0)
        close(mpirun->log_fd);
    mpirun_init(mpirun);
}

bool mpirun_exited_with(const struct mpirun *mpirun, int exit_status)
{
    int status = mpirun->child.status;
    return mpirun->child.ended && WIFEXITED(status) && WEXITSTATUS(status) == exit_status;
}

const char *mpirun_lost_host(const struct mpirun *mpirun)
{
    const char *name = mpirun->error_output.lost_host;
    name = *name ? name : mpirun->output.lost_host;
    return *name ? name : NULL;
}

/* The name goes where mpirun_lost_host() looks first. The restart kills the daemons of healthy
 * hosts, and mpirun may still report one of those. */
void mpirun_note_lost_host(struct mpirun *mpirun, const char *name)
{
    struct output *first = &mpirun->error_output;
    if (!mpirun_lost_host(mpirun))
        snprintf(first->lost_host, sizeof first->lost_host, "%s", name);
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
    if (mpirun->has_told_loss || !mpirun_lost_host(mpirun))
        return false;
    mpirun->has_told_loss = true;
    snprintf(name, sizeof name, "-%ld@0,0]", (long)mpirun->child.pid);
    return is_in_tail(mpirun->log, name);
}

const char *mpirun_last_line(const struct mpirun *mpirun)
{
    return mpirun->error_output.last[0] ? mpirun->error_output.last : mpirun->output.last;
}
