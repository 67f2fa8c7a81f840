/* control_saved.h - the controller's view of stored states. It tracks the newest usable checkpoint,
 * the unusable ones, and unreadable copies on hosts. */
#ifndef RUNTIME_CONTROL_SAVED_H
#define RUNTIME_CONTROL_SAVED_H

#include "runtime/controller/change_messages.h"

/* control_saved.c alone knows the fields. */
struct control_saved {
    bool is_known;           /* the core was told what the run directory holds */
    int64_t incarnation;     /* incarnation of the newest checkpoint; 0: there is none */
    uint32_t unusable_count; /* checkpoints that exist but could not be read */
    /* The host and text of the first read failure in this pass; "" if none. */
    char unread[HOST_BYTES + WARNING_BYTES];
    int unread_code;    /* error code of that failure */
    int64_t tried_step; /* no checkpoint from this step on is tried again */
    /* The step of a checkpoint that a worker could not read, or -1. The reason arrives later. */
    int64_t bad_step;
    int64_t restored_step; /* step of a checkpoint that workers may still be reading; or -1 */
};

/* Initializes a new controller's view. If the open epoch began from a checkpoint, that restore
 * counts as unfinished until all workers report. */
void control_begin_saved(struct onward *ow);
/* Tells the core the newest usable checkpoint and marks the unusable ones. The search is repeated
 * only if the chosen checkpoint could not be read. */
void control_find_checkpoint(struct onward *ow);
/* Records that this incarnation has committed a checkpoint. */
void control_note_saved(struct onward *ow);
/* Returns the newest checkpoint's incarnation. Local copies from older incarnations are not
 * used. */
int64_t control_saved_incarnation(const struct onward *ow);
/* Records that a worker could not read this step's checkpoint, so that it is not chosen again. */
void control_checkpoint_bad(struct onward *ow, int64_t step);
/* Takes the warnings that the reports carry from the previous pass or earlier. */
void control_take_warnings(struct onward *ow, const struct change_report *reports, int count);

/* Returns whether starting from the initial values is forbidden. It is if checkpoints exist but
 * none is intact, or if local copies were unreadable. */
bool control_must_not_start_over(const struct onward *ow);
/* Gives up if the core has decided on the initial values although they are forbidden. */
void control_refuse_to_start_over(struct onward *ow);

/* Returns the most bytes that one worker receives in this opening. The opening's other fields must
 * be filled in. */
uint64_t control_state_bytes(const struct change_report *reports, int count,
                             const struct opening *opening);
/* Logs an event if the restore will take long. */
void control_tell_restore(struct onward *ow, const struct opening *opening);
/* Records on disk that a restore from a checkpoint begins. A checkpoint that keeps killing its
 * readers can then be rejected. */
void control_count_restore(struct onward *ow, const struct opening *opening);
/* Records a worker's report in this epoch. Once all workers have reported, the restore is known to
 * have killed none. */
void control_end_restore(struct onward *ow, uint32_t member);
/* Returns about how many bytes of kept shards each worker verifies in this opening. */
uint64_t control_verified_bytes(const struct onward *ow, const struct opening *opening);

#endif
