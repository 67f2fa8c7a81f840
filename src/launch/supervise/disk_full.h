/* disk_full.h - handles a run directory that is full or read-only for a while.
 *
 * A running task continues, because heartbeats show that its controller is alive. A restart must
 * wait, because the new incarnation has to be claimed in the run directory. */
#ifndef LAUNCH_DISK_FULL_H
#define LAUNCH_DISK_FULL_H

#include <stdbool.h>
#include <stddef.h>

struct supervision;

struct disk_full {
    int problem;    /* errno of the last failed write, or 0 after recovery */
    double since_s; /* when writes began to fail */
    double bad_s;   /* when a write last failed */
    bool is_told;
};

/* Says once that the run directory cannot be written, and once that it can be again. */
void disk_full_look(struct supervision *s);

/* Returns how long the record of the task's end waits for room. If the record is never written, a
 * resume makes up for it. */
double disk_full_end_limit_s(const struct supervision *s);

/* Derives the task's end from the members' reports, when mpirun has exited and the run directory
 * had no room for the record. Returns the exit status and fills text, or returns -1 if the members
 * did not end cleanly. A farm's controller ends the farm if no room appears for its commands'
 * output; mpirun's status shows that case. */
int disk_full_find_end(const struct supervision *s, char *text, size_t text_bytes);

#endif
