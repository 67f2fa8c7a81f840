/* job_end.c - see job_end.h. */
#include "launch/batch/job_end.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/process.h"
#include "base/process/child.h"

enum { ANSWER_LIMIT_MS = 5000, ACT_LIMIT_S = 120 };

static const char name[] = "onward-job-end";
static const double leave_limit_s = 2, look_s = 0.002;

static pid_t find_tracer(pid_t script)
{
    char status[1024] = "";
    process_read_file(script, "status", status, sizeof status);
    const char *field = strstr(status, "TracerPid:");
    return field ? (pid_t)atol(field + strlen("TracerPid:")) : 0;
}

static void end_tracer(pid_t script, pid_t tracer)
{
    kill(tracer, SIGKILL);
    for (double end_s = clock_now_s() + leave_limit_s;
         find_tracer(script) == tracer && clock_now_s() < end_s;)
        sleep_s(look_s);
}

void job_end_withdraw(pid_t script)
{
    pid_t tracer = script > 0 ? find_tracer(script) : 0;
    if (tracer > 0 && process_is_called(tracer, name))
        end_tracer(script, tracer);
}

/* WNOWAIT leaves a signal to the shell if this process is killed. A program that replaces the shell
 * is not traced. */
static bool ends_well(pid_t script)
{
    siginfo_t stop;
    unsigned long status;
    while (waitid(P_PID, (id_t)script, &stop, WEXITED | WSTOPPED | WNOWAIT | __WALL) == 0 &&
           stop.si_code == CLD_TRAPPED) {
        int number = stop.si_status & 0xff, event = stop.si_status >> 8;
        if (event == PTRACE_EVENT_STOP)
            ptrace(number == SIGTRAP ? PTRACE_CONT : PTRACE_LISTEN, script, NULL, NULL);
        else if (event == 0)
            ptrace(PTRACE_CONT, script, NULL, (void *)(intptr_t)number);
        else
            return event == PTRACE_EVENT_EXIT &&
                   ptrace(PTRACE_GETEVENTMSG, script, NULL, &status) == 0 && status == 0;
    }
    return false;
}

/* The process must hold neither the line's pipes nor its directory. */
_Noreturn static void watch(pid_t script, int socket, void (*act)(void))
{
    sigset_t none;
    int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        dup2(nothing, fd);
    close(nothing);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    if (prctl(PR_SET_NAME, name) == 0 && chdir("/") == 0 &&
        ptrace(PTRACE_SEIZE, script, NULL, (void *)(PTRACE_O_TRACEEXIT | PTRACE_O_TRACEEXEC)) ==
            0 &&
        close(socket) == 0 && ends_well(script)) {
        alarm(ACT_LIMIT_S);
        act();
    }
    _exit(0);
}

/* If a parallel line traces the script, that line comes here later. */
void job_end_watch(pid_t script, void (*act)(void))
{
    struct child watcher;
    struct process tracer;
    if (process_read(find_tracer(script), &tracer) && tracer.parent == getpid())
        end_tracer(script, tracer.pid);
    pid_t pid = child_fork(&watcher);
    if (pid == 0)
        watch(script, child_detach(watcher.input), act);
    if (pid > 0)
        poll(&(struct pollfd){.fd = watcher.input, .events = POLLIN}, 1, ANSWER_LIMIT_MS);
    child_close(&watcher);
}
