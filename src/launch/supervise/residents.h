/* residents.h - the launcher's part in running resident programs (host/programs/programs.h). The
 * keepers start them, and mpirun starts a relay for each. */
#ifndef LAUNCH_RESIDENTS_H
#define LAUNCH_RESIDENTS_H

#include "launch/hosts/command.h"

struct supervision;

/* Call this before each start of mpirun. While the program is resident, it puts the relay in the
 * program's place, and exports the variables that relays need. */
void residents_prepare(struct supervision *s, struct command_settings *command);

/* Tells a host's keeper to run so many programs. */
void residents_order(struct supervision *s, uint32_t host, uint32_t count);

#endif
