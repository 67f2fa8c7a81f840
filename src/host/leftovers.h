/* leftovers.h - finds and signals a task's processes on this host. They are recognised by
 * ONWARD_TASK, ONWARD_DIR and ONWARD_INCARNATION in their initial environment. */
#ifndef LAUNCH_LEFTOVERS_H
#define LAUNCH_LEFTOVERS_H

#include <stdint.h>
#include <sys/types.h>

struct leftover {
    pid_t pid;
    int64_t incarnation;
    const char *kind; /* member, daemon (of mpirun, or mpirun itself) or other */
};

/* A filter for processes. */
struct leftover_choice {
    const char *task, *base; /* as in ONWARD_TASK and ONWARD_DIR */
    int64_t before;          /* matches only incarnations below this; 0 matches all */
    pid_t pid;               /* matches only this process; 0 matches all */
};

/* Lists the matching processes, except the caller and its ancestors. The caller frees *list.
 * Returns their number, or -1 if the process table cannot be read. */
int leftovers_find(const struct leftover_choice *choice, struct leftover **list);

/* Signals the matching processes, and stores their number in *signalled. SIGKILL and SIGTERM are
 * repeated until no process is left or limit_s is over. These two signals also go to all
 * descendants, unless choice->pid is set. Returns how many processes are left, or -1 as above. */
int leftovers_signal(const struct leftover_choice *choice, int signal, double limit_s,
                     int *signalled);

#endif
