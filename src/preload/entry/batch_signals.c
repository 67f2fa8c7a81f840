/* batch_signals.c - lets the processes of a job step outlive a batch system's warning.
 *
 * Slurm warns of a time limit or a preemption by a signal to every process of the job. onward's
 * launcher hears of that too, saves the step, and ends the processes itself. Until then a shell or
 * a torchrun must not die, since the ranks would die with it. So each process drops these signals
 * if they come from the batch system, and if onward has a training to save. The same holds for
 * Ctrl-C. Any other signal has the effect that the program has chosen. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/job_step.h"
#include "base/match.h"

static const int warnings[] = {SIGTERM, SIGUSR1, SIGUSR2, SIGINT};
enum { WARNING_COUNT = sizeof warnings / sizeof *warnings };

static int (*next_sigaction)(int, const struct sigaction *, struct sigaction *);
static struct sigaction chosen[WARNING_COUNT]; /* by the program */
static char trains_path[PATH_MAX];             /* "": the process belongs to no job step */

static int find_warning(int number)
{
    int index = WARNING_COUNT - 1;
    while (index >= 0 && warnings[index] != number)
        index--;
    return index;
}

/* System calls are made directly, since libonward-files wraps open and may hold its lock. */
static bool is_of_batch_system(pid_t pid)
{
    static const char *const senders[] = {"slurmstepd", "pbs_mom", NULL};
    char digits[16], *first = digits + sizeof digits - 1, path[40] = "/proc/", name[32] = "";
    for (*first = '\0'; pid > 0; pid /= 10)
        *--first = (char)('0' + pid % 10);
    long fd = syscall(SYS_openat, AT_FDCWD, strcat(strcat(path, first), "/comm"), O_RDONLY);
    bool is_read = fd >= 0 && syscall(SYS_read, fd, name, sizeof name - 1) > 0;
    if (fd >= 0)
        syscall(SYS_close, fd);
    return is_read && begins_with_any(name, senders);
}

/* A sender outside of a container has the process ID 0. A site may hide root's processes. */
static bool is_dropped(const siginfo_t *info)
{
    bool is_from_outside =
        info->si_code == SI_KERNEL ||
        (info->si_code == SI_USER && (info->si_pid == 0 || (info->si_uid == 0 && getuid() != 0) ||
                                      is_of_batch_system(info->si_pid)));
    return is_from_outside && syscall(SYS_faccessat, AT_FDCWD, trains_path, F_OK) == 0;
}

static void filter(int number, siginfo_t *info, void *context)
{
    int reason = errno;
    struct sigaction *own = &chosen[find_warning(number)], action = *own;
    bool drops = is_dropped(info);
    errno = reason;
    if (drops)
        return;
    if (action.sa_flags & SA_RESETHAND)
        *own = (struct sigaction){.sa_handler = SIG_DFL};
    if (action.sa_handler == SIG_DFL) {
        next_sigaction(number, &action, NULL);
        raise(number);
    } else if (action.sa_flags & SA_SIGINFO) {
        action.sa_sigaction(number, info, context);
    } else {
        action.sa_handler(number);
    }
}

static int install(int index, const struct sigaction *action)
{
    struct sigaction filtered = *action;
    chosen[index] = *action;
    if (action->sa_handler == SIG_IGN)
        return next_sigaction(warnings[index], action, NULL);
    filtered.sa_sigaction = filter;
    filtered.sa_flags = (int)(((unsigned)action->sa_flags | SA_SIGINFO) & ~(unsigned)SA_RESETHAND);
    filtered.sa_flags |= action->sa_handler == SIG_DFL ? SA_RESTART : 0;
    return next_sigaction(warnings[index], &filtered, NULL);
}

static bool find_next(void)
{
    if (!next_sigaction)
        *(void **)&next_sigaction = dlsym(RTLD_NEXT, "sigaction");
    return next_sigaction != NULL;
}

/* Some calls of the C library go past this wrapper. They return `filter`, which a program puts
 * back. */
__attribute__((visibility("default"))) int sigaction(int number, const struct sigaction *action,
                                                     struct sigaction *old)
{
    struct sigaction present, given;
    int index = *trains_path ? find_warning(number) : -1;
    if (!find_next())
        return errno = ENOSYS, -1;
    if (index < 0)
        return next_sigaction(number, action, old);
    if (next_sigaction(number, NULL, &present) != 0)
        return -1;
    if (action)
        given = action->sa_sigaction == filter ? chosen[index] : *action;
    if (old)
        *old = present.sa_sigaction == filter ? chosen[index] : present;
    return action ? install(index, &given) : 0;
}

__attribute__((visibility("default"))) sighandler_t signal(int number, sighandler_t handler)
{
    struct sigaction action = {.sa_handler = handler, .sa_flags = SA_RESTART}, old;
    return sigaction(number, &action, &old) == 0 ? old.sa_handler : SIG_ERR;
}

/* srun waits for its signals in a thread, and would kill the step at SIGTERM. */
__attribute__((visibility("default"))) int sigwait(const sigset_t *numbers, int *number)
{
    siginfo_t info;
    for (;;) {
        int got = sigwaitinfo(numbers, &info);
        if (got < 0 && errno != EINTR)
            return errno;
        if (got > 0 && (!*trains_path || find_warning(got) < 0 || !is_dropped(&info)))
            return *number = got, 0;
    }
}

__attribute__((constructor)) static void filter_warnings(void)
{
    struct sigaction present;
    const char *folder = getenv(JOB_STEP_VARIABLE);
    if (!folder || strlen(folder) + sizeof "/" JOB_STEP_TRAINS > sizeof trains_path || !find_next())
        return;
    strcat(strcpy(trains_path, folder), "/" JOB_STEP_TRAINS);
    for (int index = 0; index < WARNING_COUNT; index++)
        if (next_sigaction(warnings[index], NULL, &present) == 0)
            install(index, &present);
}
