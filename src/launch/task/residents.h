/* residents.h - the launcher's part in running resident programs (host/programs/programs.h). The
 * keepers start them, and mpirun starts a relay for each. */
#ifndef LAUNCH_RESIDENTS_H
#define LAUNCH_RESIDENTS_H

#include "launch/task/task.h"

/* Call this before each start of mpirun. While the program is resident, it puts the relay in the
 * program's place, and exports the variables that relays need. */
void residents_prepare(struct task *task, struct command_settings *command);

/* Tells a host's keeper to run so many programs. If it has more, the program with `culprit_pid`
 * goes first; 0 names none. */
void residents_order(struct task *task, uint32_t host, uint32_t count, int32_t culprit_pid);

#endif
