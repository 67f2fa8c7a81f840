/* child.h - the one library that starts, hears, kills and reaps processes.
 *
 * Whichever call reaps a child, its status waits here until child_await asks for it. So the parts
 * of a program need not know of one another's children. Only one thread may use the library.
 *
 * The launcher, the keepers, onward-rank and the runner are subreapers. Every process that they
 * start therefore stays their descendant, even if its parent dies or it starts a new session. */
#ifndef BASE_PROCESS_CHILD_H
#define BASE_PROCESS_CHILD_H

#include <sched.h>
#include <stdbool.h>
#include <sys/types.h>

#include "base/error.h"

struct child {
    pid_t pid; /* 0: none */
    bool ended;
    int status;               /* from waitpid, valid once the child has ended */
    int output, error_output; /* the reading ends of its pipes, non-blocking; -1: closed */
    int input;                /* the writing end of its pipe, non-blocking; -1: closed */
};

/* What a standard stream of the child may be, other than a descriptor of the caller. */
enum {
    CHILD_NULL = -1,     /* /dev/null */
    CHILD_INHERIT = -2,  /* the caller's own stream */
    CHILD_PIPE = -3,     /* a new pipe; struct child gets the other end, which is close-on-exec */
    CHILD_TERMINAL = -5, /* for output: as CHILD_PIPE, but a raw terminal if one can be had */
    CHILD_TO_OUTPUT = -4 /* for error_output: the same as the child's standard output */
};

struct child_plan {
    char *const *arguments;
    char *const *environment; /* NULL: ours. The program is sought in this PATH, then in ours. */
    const char *directory;    /* NULL: ours */
    const cpu_set_t *cpus;    /* NULL: ours */
    int input, output, error_output; /* Set all three, because 0 is a descriptor. */
    bool own_session;                /* Otherwise the child gets its own process group, */
    bool same_group;                 /* or stays in ours, and can then use the terminal. */
    bool outlives_parent;            /* Otherwise SIGKILL follows the end of the calling thread. */
    bool keeps_ignored_signals;      /* as under nohup, except SIGPIPE. Otherwise all are reset. */
    bool blocks_sigterm;
    bool ignores_warnings; /* the signals of base/shield.h */
    const char *file;      /* the program, if arguments[0] does not name it */
    const char *name; /* for the error that no process can be made, if arguments[0] is a wrapper */
};

/* Makes this process a subreaper. Descendants that exist at the first call are never killed. */
int child_adopt_orphans(struct error *error);

/* Exempts this child and its descendants from child_kill_below. */
void child_spare(pid_t pid);
/* Lets `child` stand for an orphan that this process has adopted. The pipes stay. */
void child_follow(struct child *child, pid_t pid);

/* Starts a program, by default with no signal blocked. A failed exec is returned as
 * ONWARD_ERR_NOT_FOUND. After any failure the child has the pid 0 and no pipes. */
int child_launch(struct child *child, const struct child_plan *plan, struct error *error);
/* As child_launch, with input from /dev/null, two pipes for output, and ignored signals kept. */
int child_start(struct child *child, char *const *command, struct error *error);
/* Returns whether a start lacked processes, memory or descriptors, so that a retry may work. */
bool child_may_start_later(const struct error *error);

/* Forks a process that executes no other program, and is spared. Returns as fork does. A packet
 * socket, which is close-on-exec, connects the two: each process has its end in child->input. */
pid_t child_fork(struct child *child);
/* Makes a forked process a subreaper with a session of its own, and closes all its descriptors but
 * the standard streams and the socket. Returns the socket's new number. */
int child_detach(int socket);

/* Reads what a pipe has now, and returns the size. At the pipe's end, closes it and sets *fd to -1.
 */
size_t child_read(int *fd, char *bytes, size_t room);

/* Blocks all signals. Returns a descriptor from which they can be read, SIGCHLD too, or -1. */
int child_signals_open(void);
void child_signals_drop(int signals);

/* Waits for this child, and returns child->ended. A limit of 0 never blocks. */
bool child_await(struct child *child, double limit_s);
/* As child_await, but kills a child that is late, and then returns false. */
bool child_finish(struct child *child, double limit_s);
/* Reaps all children that have exited, including adopted ones. Returns whether any is left. */
bool child_reap(void);

/* Signals the process group of a child that has not ended. */
void child_signal(struct child *child, int number);
/* Signals the groups of all descendants in this process's session, which leaves daemons out.
 * Returns whether there are any. The number 0 only asks that. */
bool child_signal_session(int number);
/* Kills all descendants except the spared ones. is_spared, which may be NULL, spares the whole tree
 * of a direct child or an adopted orphan. Returns false if some are left after limit_s. */
bool child_kill_below(bool (*is_spared)(void *context, pid_t child), void *context, double limit_s);

/* Returns what a shell makes of a wait status: the exit status, or 128 plus the signal. */
int child_exit_code(int status);
/* Ends this process with that status or signal, but without a second core file. */
void child_exit_as(int status) __attribute__((noreturn));
/* "exit status 1", "signal 9 (Killed)" ... */
void child_describe(const struct child *child, char *text, size_t text_bytes);

/* Closes the pipes. The status of a child that still runs is no longer kept for child_await. */
void child_close(struct child *child);

#endif
