/* strike.h - causes a fault: signals a task's processes on any host, or runs --host-command. The
 * host commands "lab {} {}" and "lab" both run as `lab kill n3'. */
#ifndef LAUNCH_STRIKE_H
#define LAUNCH_STRIKE_H

#include "store/rundir/rundir.h"

struct strike {
    const char *task;
    const char *agent;        /* runs as AGENT HOST COMMAND */
    const json_t *names;      /* borrowed; see host_names.h */
    const char *host_command; /* --host-command, or NULL */
};

/* Signals a member's process. Returns ONWARD_ERR_NOT_FOUND if a local process is gone. */
int strike_member(const struct strike *strike, const struct run_member *member, int signal,
                  struct error *error);

/* Kills the task's members on a host, and then their parents, the daemons of mpirun. */
int strike_host(const struct strike *strike, const struct run_members *members, const char *host,
                struct error *error);

/* Runs --host-command. The action is kill, boot, cut or heal. */
int strike_by_command(const struct strike *strike, const char *action, const char *host,
                      struct error *error);

#endif
