/* child.c - see child.h.
 *
 * child_kill_all scans the process table until no descendant is left. One signal is not enough:
 * ranks have their own process groups, and may fork while they are being killed. */
#include "base/process/child.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/process/descendants.h"
#include "base/say.h"
#include "base/shield.h"

extern char **environ;

enum { STREAMS = 3 };
enum { QUICK_LOOKS = 200 }; /* After this many, looks at a process become rarer. */

/* Descendants that must survive, such as the background jobs of a script that ran `exec onward'. */
static struct {
    bool known;
    struct process *list;
    int count;
} bystanders;

static bool is_bystander(pid_t pid)
{
    for (int i = 0; i < bystanders.count; i++)
        if (bystanders.list[i].pid == pid)
            return true;
    return false;
}

int child_adopt_orphans(struct error *error)
{
    if (!bystanders.known) {
        bystanders.known = true;
        bystanders.count = processes_below(&bystanders.list);
    }
    if (prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "cannot adopt orphaned processes");
    return ONWARD_OK;
}

void child_spare(pid_t pid)
{
    if (!bystanders.known) /* child_adopt_orphans will find it */
        return;
    size_t count = bystanders.count > 0 ? (size_t)bystanders.count : 0;
    struct process *grown = realloc(bystanders.list, (count + 1) * sizeof *grown);
    if (!grown) /* the child may then be killed with the task */
        return;
    grown[count] = (struct process){.pid = pid};
    bystanders.list = grown;
    bystanders.count = (int)count + 1;
}

/* Another process may get the ID of a reaped one. */
static void forget_bystander(pid_t pid)
{
    for (int i = bystanders.count - 1; i >= 0; i--)
        if (bystanders.list[i].pid == pid)
            bystanders.list[i] = bystanders.list[--bystanders.count];
}

/* exec resets the handlers by itself, and a call for each signal would slow a farm. But a pending
 * signal would run its handler before that, on the parent's memory. */
static void reset_signals(const struct child_plan *plan)
{
    sigset_t blocked, pending;
    sigpending(&pending);
    for (int number = 1; number < NSIG; number++)
        if (!plan->keeps_ignored_signals || number == SIGPIPE)
            signal(number, SIG_DFL);
        else if (sigismember(&pending, number) == 1 && signal(number, SIG_DFL) == SIG_IGN)
            signal(number, SIG_IGN);
    if (plan->ignores_warnings)
        shield_ignore_signals();
    sigemptyset(&blocked);
    if (plan->blocks_sigterm)
        sigaddset(&blocked, SIGTERM);
    sigprocmask(SIG_SETMASK, &blocked, NULL);
}

static bool set_streams(const int *given)
{
    int fds[STREAMS];
    for (int i = 0; i < STREAMS; i++) {
        fds[i] = given[i] == CHILD_NULL ? open("/dev/null", O_RDWR | O_CLOEXEC) : given[i];
        if (fds[i] >= 0 && fds[i] < STREAMS) /* dup2 for another stream might overwrite it */
            fds[i] = fcntl(fds[i], F_DUPFD_CLOEXEC, STREAMS);
        if (fds[i] == -1)
            return false;
    }
    for (int i = 0; i < STREAMS; i++)
        if (fds[i] != CHILD_INHERIT &&
            dup2(fds[i] == CHILD_TO_OUTPUT ? STDOUT_FILENO : fds[i], i) < 0)
            return false;
    return true;
}

static const char *search_path(char *const *environment)
{
    for (; *environment; environment++)
        if (!strncmp(*environment, "PATH=", 5))
            return *environment + 5;
    return NULL;
}

/* Returns the first executable of that name in `search`, stored in `path`. Otherwise returns the
 * name, so that execvpe reports the error. Leaving the search to execvpe is slower: each miss costs
 * a twentieth of a short command's time. */
static const char *find_program(const char *name, const char *search, char path[PATH_MAX])
{
    const char *next = strchr(name, '/') ? NULL : search;
    struct stat status;
    while (next && *next) {
        int length = (int)strcspn(next, ":");
        int whole = length ? snprintf(path, PATH_MAX, "%.*s/%s", length, next, name)
                           : snprintf(path, PATH_MAX, "./%s", name);
        if (whole > 0 && whole < PATH_MAX && access(path, X_OK) == 0 && stat(path, &status) == 0 &&
            S_ISREG(status.st_mode))
            return path;
        next += length;
        next += *next == ':';
    }
    return name;
}

/* Executes the program in the child. Until then the child shares the parent's memory, so it may
 * write only to its own stack and *problem. getppid() detects a parent that died too early for
 * PR_SET_PDEATHSIG. */
__attribute__((noinline)) static void become(const struct child_plan *plan, const int *fds,
                                             pid_t parent, volatile int *problem)
{
    char path[PATH_MAX];
    char *const *environment = plan->environment ? plan->environment : environ;
    if (plan->own_session)
        setsid();
    else if (!plan->same_group)
        setpgid(0, 0);
    if (!plan->outlives_parent)
        prctl(PR_SET_PDEATHSIG, SIGKILL); /* mpirun can hang for ever after SIGTERM */
    if ((plan->outlives_parent || getppid() == parent) && set_streams(fds) &&
        (!plan->directory || chdir(plan->directory) == 0)) {
        const char *name = plan->file ? plan->file : plan->arguments[0];
        const char *program = find_program(name, search_path(environment), path);
        reset_signals(plan);
        execvpe(program, plan->arguments, environment);
    }
    *problem = errno;
    _exit(127);
}

/* Returns the ID of the child, or -1 with errno set. *problem is the errno of a child that could
 * not execute the program, and otherwise 0. A farm's thousands of starts a second need vfork. */
static pid_t spawn(const struct child_plan *plan, const int *fds, volatile int *problem)
{
    sigset_t all, before;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, &before);
    const pid_t parent = getpid(), pid = vfork();
    if (pid == 0)
        become(plan, fds, parent, problem);
    sigprocmask(SIG_SETMASK, &before, NULL);
    return pid;
}

/* Replaces each CHILD_PIPE in fds by the child's end of a new pipe. `ends` gets the other ends. */
static bool open_pipes(int *fds, int *const *ends)
{
    for (int i = 0; i < STREAMS; i++) {
        int pair[2];
        if (fds[i] != CHILD_PIPE)
            continue;
        if (pipe2(pair, O_CLOEXEC) != 0)
            return false;
        fds[i] = pair[i != STDIN_FILENO];
        *ends[i] = pair[i == STDIN_FILENO];
        fcntl(*ends[i], F_SETFL, O_NONBLOCK);
    }
    return true;
}

int child_launch(struct child *child, const struct child_plan *plan, struct error *error)
{
    int fds[] = {plan->input, plan->output, plan->error_output};
    int *const ends[] = {&child->input, &child->output, &child->error_output};
    volatile int failed = 0;
    *child = (struct child){.input = -1, .output = -1, .error_output = -1};
    pid_t pid = open_pipes(fds, ends) ? spawn(plan, fds, &failed) : -1;
    int problem = pid < 0 ? errno : failed;
    for (int i = 0; i < STREAMS; i++)
        if (*ends[i] >= 0)
            close(fds[i]);
    if (problem == 0) {
        child->pid = pid;
        return ONWARD_OK;
    }
    if (pid > 0)
        waitpid(pid, NULL, 0);
    child_close(child);
    bool lacks_directory = pid > 0 && plan->directory && access(plan->directory, X_OK) != 0;
    return error_set_errno(error, pid > 0 ? ONWARD_ERR_NOT_FOUND : ONWARD_ERR_IO, problem,
                           "%s cannot be started%s%s", plan->arguments[0],
                           lacks_directory ? " in " : "", lacks_directory ? plan->directory : "");
}

int child_start(struct child *child, char *const *command, struct error *error)
{
    const struct child_plan plan = {.arguments = command,
                                    .input = CHILD_NULL,
                                    .output = CHILD_PIPE,
                                    .error_output = CHILD_PIPE,
                                    .keeps_ignored_signals = true};
    return child_launch(child, &plan, error);
}

bool child_may_start_later(const struct error *error)
{
    int number = error->errno_value;
    return number == EAGAIN || number == ENOMEM || number == EMFILE || number == ENFILE;
}

pid_t child_fork(int *socket)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        return -1;
    pid_t pid = fork();
    int problem = errno;
    close(ends[pid == 0]);
    *socket = ends[pid != 0];
    if (pid < 0)
        close(*socket);
    errno = problem;
    return pid;
}

pid_t child_reap_any(int *status)
{
    pid_t pid = waitpid(-1, status, WNOHANG);
    forget_bystander(pid);
    return pid > 0 ? pid : 0;
}

/* Sleeps between two looks at processes. Returns false once the deadline has passed. */
static bool pause_before(double deadline_s, int looks)
{
    if (clock_now_s() >= deadline_s)
        return false;
    sleep_s(looks < QUICK_LOOKS ? 0.001 : 0.01);
    return true;
}

static void note_end(struct child *child, pid_t pid, int status)
{
    if (child && pid == child->pid) {
        child->ended = true;
        child->status = status;
    }
}

bool child_await(struct child *child, double limit_s)
{
    double deadline_s = clock_now_s() + limit_s;
    for (int looks = 0; !child->ended; looks++) {
        child->ended = waitpid(child->pid, &child->status, WNOHANG) != 0;
        if (child->ended)
            forget_bystander(child->pid);
        else if (!pause_before(deadline_s, looks))
            break;
    }
    return child->ended;
}

void child_reap(struct child *child)
{
    int status;
    pid_t pid;
    while ((pid = child_reap_any(&status)) > 0)
        note_end(child, pid, status);
}

struct killing {
    bool (*is_spared)(void *context, pid_t child); /* may be NULL */
    void *context;
    struct child *child; /* gets its status if it is among the killed; may be NULL */
    pid_t *killed;       /* not reaped yet */
    int count;
};

/* Parents precede their children in the list. */
static bool must_survive(const struct killing *killing, const struct process *list,
                         const bool *spared, int index)
{
    if (is_bystander(list[index].pid))
        return true;
    for (int i = 0; i < index; i++)
        if (list[i].pid == list[index].parent)
            return spared[i];
    return killing->is_spared && killing->is_spared(killing->context, list[index].pid);
}

static void remember(struct killing *killing, pid_t pid)
{
    for (int i = 0; i < killing->count; i++)
        if (killing->killed[i] == pid)
            return;
    pid_t *grown = realloc(killing->killed, (size_t)(killing->count + 1) * sizeof *grown);
    if (!grown) /* the caller's next child_reap finds the process */
        return;
    grown[killing->count++] = pid;
    killing->killed = grown;
}

/* Kills the descendants that are not spared. Returns true if it found any, or could not look. */
static bool kill_descendants(struct killing *killing)
{
    struct process *list;
    int count = processes_below(&list);
    bool *spared = calloc(count > 0 ? (size_t)count : 1, sizeof *spared);
    bool is_known = spared && count >= 0, found = false;
    for (int i = 0; spared && i < count; i++) {
        spared[i] = must_survive(killing, list, spared, i);
        if (spared[i])
            continue;
        kill(list[i].pid, SIGKILL);
        remember(killing, list[i].pid);
        found = true;
    }
    free(spared);
    free(list);
    if (!is_known && killing->child && killing->child->pid > 0)
        kill(-killing->child->pid, SIGKILL);
    return found || !is_known;
}

/* Returns true if a killed child cannot be reaped yet. The process table may no longer show such a
 * child, although its last threads still hold its files and locks. */
static bool reap_killed(struct killing *killing)
{
    bool is_dying = false;
    for (int i = killing->count - 1; i >= 0; i--) {
        int status;
        pid_t pid = waitpid(killing->killed[i], &status, WNOHANG);
        is_dying = is_dying || pid == 0;
        if (pid <= 0)
            continue;
        note_end(killing->child, pid, status);
        killing->killed[i] = killing->killed[--killing->count];
    }
    return is_dying;
}

static bool kill_until_none(struct killing *killing, double limit_s)
{
    double deadline_s = clock_now_s() + limit_s;
    bool is_left;
    int looks = 0;
    do {
        /* Reap first: the orphans of a reaped child are ours, and so the scan cannot miss them. */
        bool is_dying = reap_killed(killing);
        is_left = kill_descendants(killing) || is_dying;
    } while (is_left && pause_before(deadline_s, looks++));
    reap_killed(killing);
    free(killing->killed);
    return !is_left;
}

bool child_kill_below(bool (*is_spared)(void *context, pid_t child), void *context, double limit_s)
{
    struct killing killing = {.is_spared = is_spared, .context = context};
    return kill_until_none(&killing, limit_s);
}

bool child_kill_all(struct child *child, double limit_s)
{
    struct killing killing = {.child = child};
    bool is_done = kill_until_none(&killing, limit_s);
    child_reap(child);
    return is_done;
}

void child_describe(const struct child *child, char *text, size_t text_bytes)
{
    if (WIFSIGNALED(child->status))
        snprintf(text, text_bytes, "signal %d (%s)", WTERMSIG(child->status),
                 strsignal(WTERMSIG(child->status)));
    else
        snprintf(text, text_bytes, "exit status %d", WEXITSTATUS(child->status));
}

void child_close(struct child *child)
{
    if (child->input > 0) /* a writing end is never 0, so a zeroed field means none */
        close(child->input);
    if (child->output >= 0)
        close(child->output);
    if (child->error_output >= 0)
        close(child->error_output);
    child->input = child->output = child->error_output = -1;
}
