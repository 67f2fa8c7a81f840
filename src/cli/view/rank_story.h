/* rank_story.h - tells the user of a program with fixed ranks what happens to the task: one line
 * for each failure. This state machine does no I/O, and the caller passes the time in.
 *
 * A failure's line waits for the first new step, because only that step ends the pause. The line
 * comes earlier, and without the pause, if the wait gets long, another failure comes, or the task
 * ends. After a long wait a second line says that the steps go on. */
#ifndef CLI_RANK_STORY_H
#define CLI_RANK_STORY_H

#include "base/message.h"
#include "launch/follow/failure.h"
#include "store/rundir/rundir.h"

enum { RANK_STORY_LINE_BYTES = 1280 };

struct rank_story {
    /* A quiet viewer shows only the lines that are urgent. */
    void (*tell)(void *context, const char *line, bool is_urgent);
    void *context;
    double patience_s; /* how long the task may stand still before the user hears of it */
    bool is_job_step;  /* The number of ranks is unknown until the step has shown it. */

    enum rank_story_phase {
        RANK_STORY_STEPS,
        RANK_STORY_UNTOLD, /* The ranks start again, and the user has not heard why. */
        RANK_STORY_TOLD    /* The user has, and waits to hear that they are back. */
    } phase;
    char failure[FAILURE_BYTES];
    char remarks[FAILURE_BYTES]; /* for the end of its line, each behind "; " */
    char lone_remark[128];       /* the newest that had its own line, until a step or restart */
    double failed_s;
    struct rank_story_start { /* the newest start of the ranks */
        bool is_known;        /* false from a failure to the next start */
        int64_t incarnation, step, steps_lost;
        bool may_have_lost_more, is_from_checkpoint;
    } start;
    bool has_told_start;
    int64_t step;     /* the newest complete one */
    double stepped_s; /* when that step ended; 0: no start has been seen */
    bool is_late;     /* The launcher has logged that the ranks take long, since that step. */
};

void rank_story_event(struct rank_story *story, const json_t *event, double now_s);
/* For a reader who sees the log only. The log has no steps, so a failure's line has no pause. */
void rank_story_past_event(struct rank_story *story, const json_t *event);
void rank_story_status(struct rank_story *story, const struct run_status *status, double now_s);
/* Takes a line of the launcher's own, which is not in the log. */
void rank_story_line(struct rank_story *story, const char *text, enum message_use use);
/* Call this several times a second. */
void rank_story_look(struct rank_story *story, double now_s);
/* Tells a failure from which the task has not come back. */
void rank_story_end(struct rank_story *story);

#endif
