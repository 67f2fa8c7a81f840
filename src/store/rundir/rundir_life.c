/* rundir_life.c - decides whether a task's owner is alive when its lock cannot show that.
 *
 * On some file systems locks are host-local or unavailable: BeeGFS by default, Lustre with
 * localflock or noflock, NFS with nolock or local_lock. There the owner touches the lock file every
 * few seconds. Other hosts take a recent touch to mean that the owner is alive. ALIVE_S must allow
 * for a stalled launcher and for clock skew. */
#include <errno.h>
#include <mntent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <time.h>
#include <unistd.h>

#include "store/rundir/rundir_internal.h"

#ifndef RUNDIR_MOUNTS /* a test substitutes its own mount table */
#define RUNDIR_MOUNTS "/proc/self/mountinfo"
#endif

enum { TOUCH_S = 5, ALIVE_S = 60 };

static bool reaches_hosts(const char *type, const char *options)
{
    const struct mntent mount = {.mnt_opts = (char *)options};
    if (!strcmp(type, "lustre"))
        return hasmntopt(&mount, "flock") != NULL;
    if (!strncmp(type, "nfs", 3))
        return !hasmntopt(&mount, "nolock") && !strstr(options, "local_lock=all") &&
               !strstr(options, "local_lock=posix");
    return strcmp(type, "beegfs") != 0 && strcmp(type, "fuse.sshfs") != 0;
}

bool rundir_shares_locks(const char *path)
{
    struct stat status;
    char *line = NULL, type[64], options[1024];
    size_t size = 0;
    unsigned major_number, minor_number;
    bool shares = true;
    FILE *mounts = stat(path, &status) == 0 ? fopen(RUNDIR_MOUNTS, "r") : NULL;
    while (mounts && getline(&line, &size, mounts) > 0) {
        const char *behind = strstr(line, " - ");
        if (behind && sscanf(line, "%*d %*d %u:%u", &major_number, &minor_number) == 2 &&
            makedev(major_number, minor_number) == status.st_dev &&
            sscanf(behind, " - %63s %*s %1023s", type, options) == 2)
            shares = reaches_hosts(type, options);
    }
    free(line);
    if (mounts)
        fclose(mounts);
    return shares;
}

bool rundir_owner_lives(const struct rundir *rundir, bool has_locks)
{
    char path[PATH_MAX], host[RUNDIR_HOST_BYTES], own[RUNDIR_HOST_BYTES] = "";
    struct stat status;
    int64_t pid;
    if ((has_locks && rundir_shares_locks(rundir->path)) ||
        rundir_read_owner(rundir, host, &pid, NULL) != ONWARD_OK ||
        file_join(path, sizeof path, rundir->path, "lock", NULL) != ONWARD_OK ||
        stat(path, &status) != 0)
        return false;
    gethostname(own, sizeof own - 1);
    if (!strcmp(host, own))
        return !has_locks && pid > 0 && pid != getpid() &&
               (kill((pid_t)pid, 0) == 0 || errno == EPERM);
    return status.st_mtim.tv_sec > time(NULL) - ALIVE_S;
}

void rundir_live(struct rundir *rundir)
{
    time_t now = time(NULL);
    if (rundir->lock_fd < 0 || rundir->shares_locks || now < rundir->touched + TOUCH_S)
        return;
    rundir->touched = now;
    futimens(rundir->lock_fd, NULL);
}

void rundir_let_go(struct rundir *rundir)
{
    const struct timespec long_ago[2] = {{.tv_sec = 0}, {.tv_sec = 0}};
    if (rundir->lock_fd < 0)
        return;
    if (!rundir->shares_locks)
        futimens(rundir->lock_fd, long_ago);
    close(rundir->lock_fd);
    rundir->lock_fd = -1;
}
