/* failed_rank.c - holds the parent of a rank that has failed, until onward kills the job step.
 *
 * A shell would otherwise run its next command on the half-trained state. The shell waits in a
 * signal handler, so these wrappers allocate nothing. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>

#include "base/job_step.h"
#include "base/match.h"
#include "base/rank_mark.h"
#include "preload/entry/constructor.h"

enum { HOLD_S = 60 };

static char folder[PATH_MAX]; /* "": this process holds for no child */

static void hold_if_rank(pid_t pid)
{
    char mark[PATH_MAX], target[8];
    int reason = errno;
    if (*folder && rank_mark_path(mark, folder, pid) &&
        syscall(SYS_readlinkat, AT_FDCWD, mark, target, sizeof target) > 0)
        for (struct timespec rest = {HOLD_S, 0}; nanosleep(&rest, &rest) != 0 && errno == EINTR;)
            continue;
    errno = reason;
}

__attribute__((visibility("default"))) pid_t wait4(pid_t pid, int *status, int options,
                                                   struct rusage *usage)
{
    static pid_t (*next)(pid_t, int *, int, struct rusage *);
    int found = 0;
    if (!next)
        *(void **)&next = dlsym(RTLD_NEXT, "wait4");
    pid_t ended = next(pid, &found, options, usage);
    if (ended > 0 && (WIFSIGNALED(found) || (WIFEXITED(found) && WEXITSTATUS(found) != 0)))
        hold_if_rank(ended);
    if (ended > 0 && status)
        *status = found;
    return ended;
}

__attribute__((visibility("default"))) pid_t wait3(int *status, int options, struct rusage *usage)
{
    return wait4(-1, status, options, usage);
}

__attribute__((visibility("default"))) pid_t waitpid(pid_t pid, int *status, int options)
{
    return wait4(pid, status, options, NULL);
}

__attribute__((visibility("default"))) pid_t wait(int *status)
{
    return wait4(-1, status, 0, NULL);
}

/* MPI's launchers have to pass the ranks' last lines on, and run no further command. */
__attribute__((constructor)) static void find_folder(void)
{
    static const char *const launchers[] = {"prte", "orte", "hydra_", "mpiexec", "mpirun", NULL};
    char program[PATH_MAX];
    const char *given = getenv(JOB_STEP_VARIABLE);
    if (given && strlen(given) < sizeof folder &&
        !begins_with_any(constructor_find_program(program), launchers))
        strcpy(folder, given);
}
