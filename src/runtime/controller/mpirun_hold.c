/* mpirun_hold.c - see mpirun_hold.h. */
#define _GNU_SOURCE 1 /* F_NOTIFY */
#include "runtime/controller/mpirun_hold.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/process.h"
#include "runtime/member/mpirun_status.h"
#include "store/io/file.h"

/* Each SIGCONT of Slurm's lets mpirun remove one more name of the file. */
enum { NAME_COUNT = 32 };

static const struct mpirun_hold nothing = {-1, -1, -1, {-1, -1}};

static bool make_file(struct mpirun_hold *hold, const char *folder)
{
    char name[16];
    (void)mkdir(folder, 0700); /* An earlier hold may have made it. */
    hold->folder = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    hold->file = openat(hold->folder, "0", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    bool is_made = hold->file >= 0;
    for (int i = 1; is_made && i < NAME_COUNT; i++) {
        snprintf(name, sizeof name, "%d", i);
        is_made = linkat(hold->folder, "0", hold->folder, name, 0) == 0 || errno == EEXIST;
    }
    return is_made;
}

static bool aim(int fd, pid_t mpirun, int signal_number)
{
    return fcntl(fd, F_SETOWN, mpirun) == 0 && fcntl(fd, F_SETSIG, signal_number) == 0;
}

/* The end of a pipe that is closed last gets the signal, and either may be the last. */
static bool request_release(struct mpirun_hold *hold, pid_t mpirun)
{
    bool is_made = pipe2(hold->release, O_CLOEXEC) == 0;
    for (int i = 0; is_made && i < 2; i++)
        is_made = aim(hold->release[i], mpirun, SIGCONT) &&
                  fcntl(hold->release[i], F_SETFL, O_ASYNC) == 0;
    return is_made;
}

static bool request_stop(const struct mpirun_hold *hold)
{
    return fcntl(hold->folder, F_NOTIFY, DN_DELETE | DN_MULTISHOT) == 0;
}

/* A name is gone before the signal is sent, so this misses no stop. */
static bool is_reached(const struct mpirun_hold *hold)
{
    struct stat status;
    return hold->file >= 0 && (fstat(hold->file, &status) != 0 || status.st_nlink < NAME_COUNT);
}

void mpirun_hold_begin(struct mpirun_hold *hold)
{
    char folder[PATH_MAX];
    struct process mpirun;
    const char *guarded = mpirun_status_folder(&mpirun.pid);
    *hold = nothing;
    if (!guarded || !process_read(mpirun.pid, &mpirun) ||
        !process_is_called(mpirun.parent, "slurmstepd") ||
        file_join(folder, sizeof folder, guarded, "hold", NULL) != ONWARD_OK)
        return;
    hold->removals = inotify_init1(IN_CLOEXEC);
    if (!make_file(hold, folder) || inotify_add_watch(hold->removals, folder, IN_DELETE) < 0 ||
        !request_release(hold, mpirun.pid) || !aim(hold->folder, mpirun.pid, SIGSTOP) ||
        !request_stop(hold))
        mpirun_hold_end(hold, false);
}

bool mpirun_hold_await(const struct mpirun_hold *hold, int fd)
{
    struct pollfd events[] = {{fd, POLLIN, 0}, {hold->removals, POLLIN, 0}};
    pid_t mpirun;
    while (!is_reached(hold) && poll(events, 2, MPIRUN_STATUS_RENEW_EVERY_MS) <= 0)
        futimens(hold->file, NULL);
    if (!is_reached(hold))
        return false;
    /* The members that would have mpirun killed may be dead by the time of the release. */
    for (int i = 0; i < 2 && mpirun_status_folder(&mpirun); i++)
        (void)aim(hold->release[i], mpirun, SIGKILL);
    return true;
}

void mpirun_hold_share(const struct mpirun_hold *hold)
{
    (void)request_stop(hold); /* Without it, only the parent is a holder. */
}

/* mpirun passes SIGCONT on to its ranks, so it gets none without need. */
void mpirun_hold_end(struct mpirun_hold *hold, bool is_shared)
{
    const int others[] = {hold->file, hold->removals, hold->release[0], hold->release[1]};
    if (hold->folder >= 0)
        close(hold->folder);
    bool needs_release = is_shared || is_reached(hold);
    for (int i = 0; i < 2 && !needs_release; i++)
        fcntl(hold->release[i], F_SETFL, 0);
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        if (others[i] >= 0)
            close(others[i]);
    *hold = nothing;
}
