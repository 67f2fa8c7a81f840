/* portable.c - see portable.h. */
#include "base/portable.h"

#include <signal.h>
#include <stddef.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

/* A wheel is built with the headers of an old kernel, and mostly runs on a newer one. */
#if !defined SYS_close_range && (defined __x86_64__ || defined __aarch64__)
#define SYS_close_range 436
#endif
#if !defined SYS_pidfd_open && (defined __x86_64__ || defined __aarch64__)
#undef SYS_pidfd_send_signal
#define SYS_pidfd_send_signal 424
#define SYS_pidfd_open 434
#endif

enum { MAX_DESCRIPTORS = 1 << 20 };

#define NAMED(name) [SIG##name] = #name

const char *portable_signal_name(int number)
{
    static const char *const names[NSIG] = {
        NAMED(HUP),  NAMED(INT),    NAMED(QUIT), NAMED(ILL),    NAMED(TRAP), NAMED(ABRT),
        NAMED(BUS),  NAMED(FPE),    NAMED(KILL), NAMED(USR1),   NAMED(SEGV), NAMED(USR2),
        NAMED(PIPE), NAMED(ALRM),   NAMED(TERM), NAMED(STKFLT), NAMED(CHLD), NAMED(CONT),
        NAMED(STOP), NAMED(TSTP),   NAMED(TTIN), NAMED(TTOU),   NAMED(URG),  NAMED(XCPU),
        NAMED(XFSZ), NAMED(VTALRM), NAMED(PROF), NAMED(WINCH),  NAMED(POLL), NAMED(PWR),
        NAMED(SYS)};
    return number > 0 && number < NSIG ? names[number] : NULL;
}

void portable_close_range(unsigned first, unsigned last)
{
#ifdef SYS_close_range
    if (syscall(SYS_close_range, first, last, 0) == 0)
        return;
#endif
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur > MAX_DESCRIPTORS)
        limit.rlim_cur = MAX_DESCRIPTORS;
    for (unsigned fd = first; fd <= last && fd < limit.rlim_cur; fd++)
        close((int)fd);
}

int portable_pidfd_open(pid_t pid)
{
#ifdef SYS_pidfd_open
    return (int)syscall(SYS_pidfd_open, pid, 0);
#else
    (void)pid;
    return -1;
#endif
}

int portable_pidfd_signal(int pidfd, pid_t pid, int number)
{
#ifdef SYS_pidfd_open
    if (pidfd >= 0)
        return (int)syscall(SYS_pidfd_send_signal, pidfd, number, NULL, 0);
#endif
    (void)pidfd;
    return kill(pid, number);
}
