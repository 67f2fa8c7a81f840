/* detached.c - see detached.h. */
#include "base/process/detached.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

static void set_limit(unsigned limit_s)
{
    sigset_t only_alarm;
    signal(SIGALRM, SIG_DFL);
    sigemptyset(&only_alarm);
    sigaddset(&only_alarm, SIGALRM);
    sigprocmask(SIG_UNBLOCK, &only_alarm, NULL);
    alarm(limit_s);
}

bool detached_call(void (*work)(void *context), void *context, unsigned limit_s, bool waits)
{
    pid_t child = fork();
    if (child == 0) {
        int nothing = open("/dev/null", O_RDWR);
        for (int fd = STDIN_FILENO; nothing >= 0 && fd <= STDERR_FILENO; fd++)
            dup2(nothing, fd);
        setsid();
        set_limit(limit_s);
        work(context);
        _exit(0);
    }
    while (waits && child > 0 && waitpid(child, NULL, 0) < 0 && errno == EINTR)
        continue;
    return child > 0;
}
