/* job_script.c - see job_script.h. */
#include "launch/batch/job_script.h"

#include <errno.h>
#include <poll.h>
#include <regex.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/process.h"
#include "base/process/child.h"
#include "base/shield.h"

enum { MOST_ANCESTORS = 64, ANSWER_LIMIT_MS = 5000 };

/* A script may take so long for its trap on EXIT. */
static const double exit_limit_s = 5, look_s = 0.02;

static pid_t script_pid;
static bool is_in_background;
static struct child tracer;

void job_script_find(pid_t script)
{
    struct process process = {.parent = getpid()};
    struct sigaction quit;
    for (int i = 0; i < MOST_ANCESTORS && script > 1 && process.parent != script; i++)
        if (!process_read(process.parent, &process))
            return;
    script_pid = process.parent == script ? script : 0;
    /* A shell without a terminal starts a command with & in this way. */
    is_in_background = sigaction(SIGQUIT, NULL, &quit) == 0 && quit.sa_handler == SIG_IGN;
}

pid_t job_script_pid(void)
{
    return script_pid;
}

bool job_script_waits(void)
{
    return script_pid > 0 && script_pid != getpid();
}

/* The last command of a subshell with & looks like one in the foreground, but has siblings. */
bool job_script_has_one_line(void)
{
    char name[48], children[32] = "", own[32];
    snprintf(name, sizeof name, "task/%d/children", (int)script_pid);
    process_read_file(script_pid, name, children, sizeof children - 1);
    snprintf(own, sizeof own, "%d ", (int)getpid());
    return !is_in_background && !strcmp(children, own);
}

static sigset_t list_warnings(void)
{
    sigset_t warnings;
    sigemptyset(&warnings);
    for (int i = 0; i < SHIELD_SIGNAL_COUNT; i++)
        sigaddset(&warnings, shield_signal(i));
    return warnings;
}

/* Writes a byte to the socket once the script is traced, and another one once it is held. This
 * process may be killed at any moment. The kernel then delivers the script's signal, but only if no
 * wait has taken it: hence WNOWAIT. */
_Noreturn static void trace(pid_t launcher, int socket)
{
    sigset_t all, warnings = list_warnings();
    siginfo_t stop;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, NULL);
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != launcher ||
        ptrace(PTRACE_SEIZE, script_pid, NULL, NULL) != 0 || write(socket, "t", 1) != 1)
        _exit(1);
    while (waitid(P_PID, (id_t)script_pid, &stop, WEXITED | WSTOPPED | WNOWAIT | __WALL) == 0 &&
           stop.si_code == CLD_TRAPPED) {
        int number = stop.si_status & 0xff;
        if (stop.si_status >> 8 == PTRACE_EVENT_STOP) /* The job is suspended, or resumed. */
            ptrace(number == SIGTRAP ? PTRACE_CONT : PTRACE_LISTEN, script_pid, NULL, NULL);
        else if (!sigismember(&warnings, number))
            ptrace(PTRACE_CONT, script_pid, NULL, (void *)(intptr_t)number);
        else if (write(socket, "h", 1) == 1 && kill(launcher, number) == 0)
            pause();
        else
            break;
    }
    _exit(0);
}

static bool hears_tracer(int limit_ms)
{
    struct pollfd socket = {.fd = tracer.input, .events = POLLIN};
    char byte;
    return tracer.pid > 0 && poll(&socket, 1, limit_ms) > 0 && read(tracer.input, &byte, 1) == 1;
}

bool job_script_hold(void)
{
    sigset_t warnings = list_warnings();
    pid_t launcher = getpid();
    if (!job_script_waits())
        return false;
    sigprocmask(SIG_BLOCK, &warnings, NULL);
    if (child_fork(&tracer) == 0)
        trace(launcher, child_detach(tracer.input));
    return hears_tracer(ANSWER_LIMIT_MS);
}

bool job_script_is_held(void)
{
    static bool is_held;
    return is_held = is_held || hears_tracer(0);
}

void job_script_release(void)
{
    if (tracer.pid > 0 && !child_await(&tracer, 0) && kill(tracer.pid, SIGKILL) == 0)
        child_await(&tracer, exit_limit_s);
}

/* A shell runs no trap but that on EXIT while its command lives. After a command with &, any trap
 * would end the shell's `wait', and lead on to the next line. */
void job_script_end(bool runs_exit_trap)
{
    struct process process;
    sigset_t warnings = list_warnings();
    if (!job_script_waits())
        return;
    fflush(NULL);
    sigprocmask(SIG_BLOCK, &warnings, NULL);
    if (runs_exit_trap && !is_in_background && kill(script_pid, SIGTERM) == 0) {
        child_signal(&tracer, SIGKILL);
        for (double end_s = clock_now_s() + exit_limit_s;
             process_read(script_pid, &process) && clock_now_s() < end_s;)
            sleep_s(look_s);
    }
    if (kill(-script_pid, SIGKILL) != 0 && errno == ESRCH && process_read(script_pid, &process))
        kill(script_pid, SIGKILL);
}

/* Returns the first line of the text that matches, or NULL. */
static const char *find_line(const char *text, const char *pattern)
{
    regex_t compiled;
    regmatch_t match;
    if (regcomp(&compiled, pattern, REG_EXTENDED | REG_NEWLINE | REG_ICASE) != 0)
        return NULL;
    bool is_found = regexec(&compiled, text, 1, &match, 0) == 0;
    regfree(&compiled);
    return is_found ? text + match.rm_so : NULL;
}

#define LINE_WITH(words) "^([^#]*[^#[:alnum:]_-])?(" words ")[}\"]* "

bool job_script_launches_later(const char *text)
{
    const char *line = find_line(text, LINE_WITH("onward"));
    while (line && (line = find_line(line + strcspn(line, "\n"), LINE_WITH("srun|mpirun|mpiexec"))))
        if (find_line(line, LINE_WITH("onward")) != line)
            return true;
    return false;
}

bool job_script_submits(const char *text)
{
    return find_line(text, LINE_WITH("sbatch|scontrol +requeue")) != NULL;
}

bool job_script_requeues(const char *text)
{
    return find_line(text, LINE_WITH("scontrol( +[^ ]+)* +requeue(hold)?")) != NULL;
}
