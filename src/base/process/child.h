/* child.h - the one library that starts processes, and ends all processes below this one.
 *
 * The launcher is a subreaper. Every process of the job therefore stays its descendant, even if
 * mpirun dies or the process starts a new session. */
#ifndef BASE_PROCESS_CHILD_H
#define BASE_PROCESS_CHILD_H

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
    CHILD_TO_OUTPUT = -4 /* for error_output: the same as the child's standard output */
};

struct child_plan {
    char *const *arguments;
    char *const *environment; /* NULL: ours. The program is sought in this PATH, then in ours. */
    const char *directory;    /* NULL: ours */
    int input, output, error_output; /* Set all three, because 0 is a descriptor. */
    bool own_session;                /* Otherwise the child gets its own process group, */
    bool same_group;                 /* or stays in ours, and can then use the terminal. */
    bool outlives_parent;            /* Otherwise SIGKILL follows the end of the calling thread. */
    bool keeps_ignored_signals;      /* as under nohup, except SIGPIPE. Otherwise all are reset. */
    bool blocks_sigterm;
    bool ignores_warnings; /* the signals of base/shield.h */
    const char *file;      /* the program, if arguments[0] does not name it */
};

/* Makes this process a subreaper. Descendants that exist at the first call are never killed. */
int child_adopt_orphans(struct error *error);

/* Exempts this child and its descendants from child_kill_all. */
void child_spare(pid_t pid);

/* Starts a program, by default with no signal blocked. A failed exec is returned as
 * ONWARD_ERR_NOT_FOUND. After any failure the child has the pid 0 and no pipes. */
int child_launch(struct child *child, const struct child_plan *plan, struct error *error);
/* As child_launch, with input from /dev/null, two pipes for output, and ignored signals kept. */
int child_start(struct child *child, char *const *command, struct error *error);
/* Returns whether a start lacked processes, memory or descriptors, so that a retry may work. */
bool child_may_start_later(const struct error *error);

/* Forks a process that executes no other program, and connects the two by a packet socket, which is
 * close-on-exec. Returns as fork does. Each process gets its own end in *socket. */
pid_t child_fork(int *socket);

/* Waits for this child, and reaps no other. Returns child->ended. A limit of 0 never blocks. */
bool child_await(struct child *child, double limit_s);
/* Reaps all children that have exited, including adopted ones. Never blocks. */
void child_reap(struct child *child);
/* Reaps one child that has exited, and returns its ID; 0 if there is none. Never blocks. */
pid_t child_reap_any(int *status);

/* Kills all descendants except the spared ones. Returns false if some are left after limit_s. */
bool child_kill_all(struct child *child, double limit_s);
/* As child_kill_all, but also spares the whole tree of each direct child for which is_spared (which
 * may be NULL) is true. An adopted orphan counts as a direct child. Reaps only what it killed. */
bool child_kill_below(bool (*is_spared)(void *context, pid_t child), void *context, double limit_s);

/* "exit status 1", "signal 9 (Killed)" ... */
void child_describe(const struct child *child, char *text, size_t text_bytes);

void child_close(struct child *child);

#endif
