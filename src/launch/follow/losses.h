/* losses.h - counts consecutive losses at the same step, to explain why a task makes no
 * progress. */
#ifndef LAUNCH_LOSSES_H
#define LAUNCH_LOSSES_H

#include "core/blame.h"
#include "store/rundir/rundir.h"

struct loss_streak {
    int count;
    int64_t step, rank; /* of the last loss; the rank is -1 outside the lineup */
    int crashes;        /* how many of the losses the program is known to have caused */
    int64_t subtask;    /* the last known subtask of a lost worker, or -1 */
    struct opinions opinions;
    /* The lineups in a row in which a worker has exited with one status, as by Fortran's STOP. */
    struct loss_exits {
        int status, count;
        int64_t epoch;
        bool is_poison;
    } exits;
    char poison[384];        /* describes a subtask that killed too many workers, or is "" */
    uint32_t workers, hosts; /* of the newest lineup */
    char host[RUNDIR_HOST_BYTES];
    char ended[32]; /* how the last lost process ended, such as "SIGSEGV"; "" if unknown */
};

/* Accepts any event of the log. A loss should carry the field "ended" if the kind of exit is
 * known. */
void losses_note(struct loss_streak *losses, const json_t *event);

/* Writes a text like "3 losses there, the last of worker 1 (subtasks 4 to 7), host n1, SIGSEGV".
 * The text is empty if the task's current step had no loss. */
void losses_describe(const struct loss_streak *losses, const struct rundir *rundir, int64_t step,
                     char *text, size_t text_bytes);

#endif
