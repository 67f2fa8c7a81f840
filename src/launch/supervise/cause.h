/* cause.h - why an incarnation ended, and whether another one would only repeat it. */
#ifndef LAUNCH_CAUSE_H
#define LAUNCH_CAUSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct supervisor;

/* How an incarnation ended. */
enum outcome {
    OUTCOME_COMPLETE,  /* The completion record exists. */
    OUTCOME_ENDED,     /* The controller reports that the task ended without completing. */
    OUTCOME_GONE,      /* mpirun exited, and the task recorded no end. */
    OUTCOME_SILENT,    /* The controller fell silent, or never reported. */
    OUTCOME_MOVE,      /* The task did not stop in time for a change of hosts. */
    OUTCOME_CUT_OFF,   /* Only a restart can remove a silent host or member. */
    OUTCOME_UNSTARTED, /* The system had no process, memory or descriptor for mpirun. */
    OUTCOME_POISON,    /* One subtask of one step killed one worker after another. */
    OUTCOME_SIGNAL     /* The task did not stop in time after a signal. */
};

/* The end of a process that took an incarnation down. */
struct blame {
    bool is_known;
    int32_t rank, exit_status, signal; /* as in struct notice */
    int64_t step;                      /* The task had reached this step. */
};

/* Returns the newest step that is known to be complete. The status is written only twice a second,
 * so heartbeats and loss events may know a later step. */
int64_t cause_newest_step(const struct supervisor *s);

/* Returns true if the task lost too many workers to continue. The hosts may still have room for
 * replacements. */
bool cause_is_too_few(const struct supervisor *s, enum outcome outcome);

/* Why the incarnation ended, in a few words. */
void cause_describe(const struct supervisor *s, enum outcome outcome, char *text,
                    size_t text_bytes);

/* Writes to `why` the reason not to restart the task, or leaves it empty if a restart is allowed.
 * Call this once per incarnation, because it records which process caused the end. */
void cause_refuses(struct supervisor *s, enum outcome outcome, char *why, size_t why_bytes);

/* Returns true if the program refused its input before it opened the task. */
bool cause_is_bad_input(const struct supervisor *s, enum outcome outcome);

/* Describes the workers lost at the task's current step. The text is empty if there are none. */
void cause_describe_losses(const struct supervisor *s, int64_t step, char *text, size_t text_bytes);

#endif
