/* child.h - starts a child, such as mpirun, in its own process group, and ends all its processes.
 *
 * The launcher is a subreaper. Every process of the job therefore stays its descendant, even if
 * mpirun dies or the process starts a new session. */
#ifndef LAUNCH_CHILD_H
#define LAUNCH_CHILD_H

#include <stdbool.h>
#include <sys/types.h>

#include "base/error.h"

struct child {
    pid_t pid; /* 0: none */
    bool ended;
    int status;               /* from waitpid, valid once the child has ended */
    int output, error_output; /* the reading ends of its pipes, non-blocking; -1: closed */
};

/* Makes this process a subreaper. Descendants that exist at the first call are never killed. */
int child_adopt_orphans(struct error *error);

/* Exempts this child and its descendants from child_kill_all. */
void child_spare(pid_t pid);

/* Starts command with standard input from /dev/null. The child gets SIGKILL when the launcher dies.
 * A failed exec is returned as an error. */
int child_start(struct child *child, char *const *command, struct error *error);
/* Returns whether child_start lacked processes, memory or descriptors, so that a retry may work. */
bool child_may_start_later(const struct error *error);

/* Reaps all children that have exited, including adopted ones. Never blocks. */
void child_reap(struct child *child);

/* Kills all descendants except the spared ones. Returns false if some are left after limit_s. */
bool child_kill_all(struct child *child, double limit_s);

/* "exit status 1", "signal 9 (Killed)" ... */
void child_describe(const struct child *child, char *text, size_t text_bytes);

void child_close(struct child *child);

/* For callers that fork by themselves: gives the new process the signals, process group and streams
 * that child_start would. Returns false on failure, or if `parent` has died. */
bool child_set_up(int output, int error_output, pid_t parent);

#endif
