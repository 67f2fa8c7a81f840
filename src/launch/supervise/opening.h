/* opening.h - the time from the start of mpirun until the program has opened its task at each rank.
 *
 * A start may take long: many ranks, a loaded file system, a Python program that downloads and
 * tokenizes for hours. So the time limit starts again whenever a process starts, works or opens the
 * task. */
#ifndef LAUNCH_OPENING_H
#define LAUNCH_OPENING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/process/activity.h"

struct supervision;

struct opening_watch {
    double moved_s;    /* when a process last started, worked or opened the task */
    double advanced_s; /* the same, but work that only used the processor does not count */
    double asked_s;    /* when the keepers were last asked whether their processes work */
    struct activity_meter meter; /* for the ranks that mpirun starts on this host */
    uint32_t arrived;            /* the number of starts plus openings at moved_s */
    bool is_told;                /* The warning about a slow start was given. */
    double look_s;               /* when to look whether mpirun is stopped */
    double stopped_s;            /* when mpirun's present stop was first seen */
    uint64_t stop_mark;          /* mpirun's process_stop_mark at the last look */
};

/* Resets the watch for a new incarnation. */
void opening_begin(struct opening_watch *watch, double now_s);

void opening_close(struct opening_watch *watch);

/* Takes a host's answer to the question whether its processes work. */
void opening_note_activity(struct supervision *s, enum activity activity);

/* Call this in every turn of the loop. It warns once, naming the ranks that the others wait for. It
 * also kills an mpirun that has been stopped for --detect seconds, which no other check would
 * notice. */
void opening_look(struct supervision *s);

/* Writes a text like ": rank 2 (process 77 on host n1) has not opened the task". The text is empty
 * if no rank is known to be late. */
void opening_describe_late(const struct supervision *s, char *text, size_t text_bytes);

#endif
