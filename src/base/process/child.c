/* child.c - see child.h.
 *
 * child_kill_below scans the process table until no descendant is left. One signal is not enough:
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
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include "base/grow.h"
#include "base/portable.h"
#include "base/process/descendants.h"
#include "base/say.h"
#include "base/shield.h"

extern char **environ;

enum { STREAMS = 3 };
enum { QUICK_LOOKS = 200 }; /* After this many, looks at a process become rarer. */
static const double killed_s = 1;

/* A process that somebody will ask about, or that must survive. */
struct record {
    pid_t pid;
    bool is_awaited; /* The record stays until child_await has taken the status. */
    bool is_spared, ended;
    int status;
};

static struct {
    bool knows_bystanders;
    struct record *list;
    size_t count;
} family;

static struct record *find_record(pid_t pid)
{
    for (size_t i = 0; i < family.count; i++)
        if (family.list[i].pid == pid)
            return &family.list[i];
    return NULL;
}

/* Without memory, the process may be killed with the task, and its status may be lost. */
static void add_record(struct record record)
{
    struct record *room = find_record(record.pid);
    struct record *grown = room ? NULL : grow_by_one(family.list, family.count, sizeof *grown);
    if (grown) {
        family.list = grown;
        room = &grown[family.count++];
    }
    if (room)
        *room = record;
}

/* Another process may get the ID of a reaped one. */
static void drop_record(struct record *record)
{
    if (record)
        *record = family.list[--family.count];
}

/* The bystanders are, for example, the background jobs of a script that ran `exec onward'. */
int child_adopt_orphans(struct error *error)
{
    struct process *list = NULL;
    for (int i = family.knows_bystanders ? 0 : processes_below(&list); i-- > 0;) {
        if (!find_record(list[i].pid))
            add_record((struct record){.pid = list[i].pid});
        child_spare(list[i].pid);
    }
    free(list);
    family.knows_bystanders = true;
    if (prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "cannot adopt orphaned processes");
    return ONWARD_OK;
}

void child_spare(pid_t pid)
{
    struct record *record = find_record(pid);
    if (record)
        record->is_spared = true;
}

void child_follow(struct child *child, pid_t pid)
{
    child->pid = pid;
    child->ended = false;
    add_record((struct record){.pid = pid, .is_awaited = true});
}

/* ---- starting ---- */

/* exec resets the handlers by itself, and a call for each signal would slow many starts. But a
 * pending signal would run its handler before that, on the parent's memory. */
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
    if (plan->cpus) /* The program also runs unbound. */
        sched_setaffinity(0, sizeof *plan->cpus, plan->cpus);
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
 * not execute the program, and otherwise 0. Thousands of starts a second need vfork. */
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

static bool open_terminal(int pair[2])
{
    char name[64];
    struct termios mode;
    pair[0] = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
    pair[1] = -1;
    if (pair[0] >= 0 && unlockpt(pair[0]) == 0 && ptsname_r(pair[0], name, sizeof name) == 0)
        pair[1] = open(name, O_RDWR | O_NOCTTY | O_CLOEXEC);
    if (pair[1] >= 0 && tcgetattr(pair[1], &mode) == 0) {
        cfmakeraw(&mode);
        if (tcsetattr(pair[1], TCSANOW, &mode) == 0)
            return true;
    }
    for (int i = 0; i < 2 && pair[i] >= 0; i++)
        close(pair[i]);
    return false;
}

/* Replaces each CHILD_PIPE in fds by the child's end of a new pipe. `ends` gets the other ends. */
static bool open_pipes(int *fds, int *const *ends)
{
    for (int i = 0; i < STREAMS; i++) {
        int pair[2];
        if (fds[i] != CHILD_PIPE && fds[i] != CHILD_TERMINAL)
            continue;
        if (!(fds[i] == CHILD_TERMINAL && open_terminal(pair)) && pipe2(pair, O_CLOEXEC) != 0)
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
        child_follow(child, pid);
        return ONWARD_OK;
    }
    if (pid > 0)
        waitpid(pid, NULL, 0);
    child_close(child);
    bool lacks_directory = pid > 0 && plan->directory && access(plan->directory, X_OK) != 0;
    return error_set_errno(error, pid > 0 ? ONWARD_ERR_NOT_FOUND : ONWARD_ERR_IO, problem,
                           "%s cannot be started%s%s",
                           pid < 0 && plan->name ? plan->name : plan->arguments[0],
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

pid_t child_fork(struct child *child)
{
    int ends[2];
    *child = (struct child){.input = -1, .output = -1, .error_output = -1};
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        return -1;
    pid_t pid = fork();
    int problem = errno;
    close(ends[pid == 0]);
    child->input = ends[pid != 0];
    if (pid < 0) {
        child_close(child);
    } else if (pid == 0) {
        family.count = 0;
        family.knows_bystanders = true;
    } else {
        child_follow(child, pid);
        child_spare(pid);
    }
    errno = problem;
    return pid;
}

int child_detach(int socket)
{
    setsid();
    prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0);
    if (socket != STREAMS)
        dup3(socket, STREAMS, O_CLOEXEC);
    portable_close_range(STREAMS + 1, ~0u);
    return STREAMS;
}

/* ---- hearing and reaping ---- */

size_t child_read(int *fd, char *bytes, size_t room)
{
    ssize_t got = *fd >= 0 ? read(*fd, bytes, room) : 0;
    /* A terminal without writers gives EIO. */
    if (*fd >= 0 && (got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR))) {
        close(*fd);
        *fd = -1;
    }
    return got > 0 ? (size_t)got : 0;
}

int child_signals_open(void)
{
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    return signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK);
}

void child_signals_drop(int signals)
{
    struct signalfd_siginfo infos[16];
    while (read(signals, infos, sizeof infos) == (ssize_t)sizeof infos)
        ;
}

bool child_reap(void)
{
    int status;
    pid_t pid;
    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        struct record *record = find_record(pid);
        if (record && record->is_awaited)
            *record = (struct record){pid, .is_awaited = true, .ended = true, .status = status};
        else
            drop_record(record);
    }
    return pid == 0;
}

/* Sleeps between two looks at processes. Returns false once the deadline has passed. */
static bool pause_before(double deadline_s, int looks)
{
    if (clock_now_s() >= deadline_s)
        return false;
    sleep_s(looks < QUICK_LOOKS ? 0.001 : 0.01);
    return true;
}

bool child_await(struct child *child, double limit_s)
{
    double deadline_s = clock_now_s() + limit_s;
    for (int looks = 0; child->pid > 0 && !child->ended; looks++) {
        struct record *record = find_record(child->pid);
        if (record && record->ended)
            child->status = record->status;
        child->ended =
            (record && record->ended) || waitpid(child->pid, &child->status, WNOHANG) != 0;
        if (child->ended)
            drop_record(record);
        else if (!pause_before(deadline_s, looks))
            break;
    }
    return child->ended;
}

/* ---- ending ---- */

void child_signal(struct child *child, int number)
{
    if (child->pid > 0 && !child_await(child, 0) && kill(-child->pid, number) != 0)
        kill(child->pid, number); /* It has no group of its own. */
}

bool child_finish(struct child *child, double limit_s)
{
    if (child_await(child, limit_s))
        return true;
    child_signal(child, SIGKILL);
    child_await(child, killed_s);
    return false;
}

bool child_signal_session(int number)
{
    struct process *list = NULL;
    pid_t session = getsid(0), last = 0;
    int count = child_reap() ? processes_below(&list) : 0;
    bool found = false;
    for (int i = 0; i < count; i++) {
        pid_t group = getpgid(list[i].pid);
        /* A group's processes are mostly adjacent, so `last` avoids most repeated signals. */
        if (group <= 1 || group == last || getsid(list[i].pid) != session)
            continue;
        kill(group == getpgrp() ? list[i].pid : -group, number);
        last = group;
        found = true;
    }
    free(list);
    return found;
}

struct killing {
    bool (*is_spared)(void *context, pid_t child); /* may be NULL */
    void *context;
    pid_t *killed;
    size_t count;
};

/* Parents precede their children in the list. */
static bool must_survive(const struct killing *killing, const struct process *list,
                         const bool *spared, int index)
{
    const struct record *record = find_record(list[index].pid);
    if (record && record->is_spared)
        return true;
    for (int i = 0; i < index; i++)
        if (list[i].pid == list[index].parent)
            return spared[i];
    return killing->is_spared && killing->is_spared(killing->context, list[index].pid);
}

static void remember(struct killing *killing, pid_t pid)
{
    for (size_t i = 0; i < killing->count; i++)
        if (killing->killed[i] == pid)
            return;
    pid_t *grown = grow_by_one(killing->killed, killing->count, sizeof *grown);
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
    for (size_t i = 0; !is_known && i < family.count; i++) {
        const struct record *each = &family.list[i];
        if (!each->ended && !each->is_spared &&
            !(killing->is_spared && killing->is_spared(killing->context, each->pid)))
            kill(-each->pid, SIGKILL);
    }
    return found || !is_known;
}

/* Returns true if a killed child cannot be reaped yet. The process table may no longer show such a
 * child, although its last threads still hold its files and locks. */
static bool is_any_dying(const struct killing *killing)
{
    siginfo_t info;
    for (size_t i = 0; i < killing->count; i++)
        if (waitid(P_PID, (id_t)killing->killed[i], &info, WEXITED | WNOHANG | WNOWAIT) == 0)
            return true;
    return false;
}

bool child_kill_below(bool (*is_spared)(void *context, pid_t child), void *context, double limit_s)
{
    struct killing killing = {.is_spared = is_spared, .context = context};
    double deadline_s = clock_now_s() + limit_s;
    bool is_left;
    int looks = 0;
    do {
        /* Reap first: the orphans of a reaped child are ours, and so the scan cannot miss them. */
        bool has_children = child_reap(), is_dying = is_any_dying(&killing);
        is_left = has_children && (kill_descendants(&killing) || is_dying);
    } while (is_left && pause_before(deadline_s, looks++));
    free(killing.killed);
    return !is_left;
}

int child_exit_code(int status)
{
    return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

void child_exit_as(int status)
{
    if (WIFSIGNALED(status)) {
        sigset_t own;
        setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
        signal(WTERMSIG(status), SIG_DFL);
        sigemptyset(&own);
        sigaddset(&own, WTERMSIG(status));
        raise(WTERMSIG(status));
        sigprocmask(SIG_UNBLOCK, &own, NULL);
    }
    _exit(child_exit_code(status));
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
    struct record *record = child->ended ? NULL : find_record(child->pid);
    if (record && record->ended)
        child_await(child, 0);
    else if (record)
        record->is_awaited = false;
    if (child->input > 0) /* a writing end is never 0, so a zeroed field means none */
        close(child->input);
    if (child->output >= 0)
        close(child->output);
    if (child->error_output >= 0)
        close(child->error_output);
    child->input = child->output = child->error_output = -1;
}
