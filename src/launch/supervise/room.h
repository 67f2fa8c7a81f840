/* room.h - a run directory that cannot be written for a while: its file system is full, or was made
 * read-only.
 *
 * The training goes on without it: that the controller lives is heard in its beats. What cannot go
 * on is a new start, whose incarnation has to be in the run directory before anything of it runs.
 */
#ifndef LAUNCH_ROOM_H
#define LAUNCH_ROOM_H

#include <stdbool.h>
#include <stddef.h>

#include "error.h"

struct supervisor;

struct room {
    int problem;    /* errno of the newest failure; 0: it can be written */
    double since_s; /* the first of these failures */
    double bad_s;   /* the newest */
    bool is_told;
};

/* Says once that the run directory cannot be written, and once that it can be again. */
void room_look(struct supervisor *s);

/* Calls attempt until it succeeds, fails for another reason, or the time for it is over; returns
 * what it returned last. */
int room_wait(struct supervisor *s, int (*attempt)(struct supervisor *s, struct error *error),
              struct error *error);

/* For so long a new start waits for room. */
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
