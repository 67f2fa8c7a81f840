/* room.h - handles a run directory that is full or read-only for a while.
 *
 * A running task continues, because heartbeats show that its controller is alive. A restart must
 * wait, because the new incarnation has to be claimed in the run directory. */
#ifndef LAUNCH_ROOM_H
#define LAUNCH_ROOM_H

#include <stdbool.h>
#include <stddef.h>

#include "base/error.h"

struct supervisor;

struct room {
    int problem;    /* errno of the last failed write, or 0 after recovery */
    double since_s; /* when writes began to fail */
    double bad_s;   /* when a write last failed */
    bool is_told;
};

/* Says once that the run directory cannot be written, and once that it can be again. */
void room_look(struct supervisor *s);

/* Retries attempt while the run directory is unwritable, until room_limit_s passes or a signal
 * comes. Returns the last result. */
int room_wait(struct supervisor *s, int (*attempt)(struct supervisor *s, struct error *error),
              struct error *error);

/* Returns how long a restart waits for the run directory to become writable. */
double room_limit_s(const struct supervisor *s);

/* Returns how long the record of the task's end waits for room. If the record is never written, a
 * resume makes up for it. */
double room_end_limit_s(const struct supervisor *s);

/* Derives the task's end from the members' reports, when mpirun has exited and the run directory
 * had no room for the record. Returns the exit status and fills text, or returns -1 if the members
 * did not end cleanly. A farm's controller ends the farm if no room appears for its commands'
 * output; mpirun's status shows that case. */
int room_find_end(const struct supervisor *s, char *text, size_t text_bytes);

#endif
