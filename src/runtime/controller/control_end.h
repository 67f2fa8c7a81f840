/* control_end.h - how the controller ends the task: complete, or before its last step. */
#ifndef RUNTIME_CONTROL_END_H
#define RUNTIME_CONTROL_END_H

#include "runtime/controller/change_messages.h"

/* control_end.c alone knows the fields. */
struct control_end {
    bool is_decided; /* the next opening is an end */
    bool restarts;   /* a restart follows the requested stop */
    bool is_unsaved; /* the final state could not be written: the task must not complete */
    int code;
    char text[REPORT_TEXT_BYTES];
};

/* Ends the task early with this code, and starts a change to tell the members. */
void control_end(struct onward *ow, int code, const char *text);
/* Works like control_end but starts no change. Use it when a change is running or will start in
 * another way. */
void control_end_in_change(struct onward *ow, int code, const char *text);
/* Makes the decided end this member's error, and returns its code. */
int control_end_error(struct onward *ow);
/* Carries out an ACTION_GIVE_UP. */
void control_give_up(struct onward *ow, const struct controller_action *action);
/* Returns, for a message, where the minimum of workers comes from. */
const char *control_name_minimum(const struct onward *ow);
/* Records the task's completion and tells all members. Call this when all work is done. */
void control_complete(struct onward *ow);
/* Returns whether the task is about to end, so that nothing new may begin. Members learn of the end
 * in a change. */
bool control_ends(const struct onward *ow);
/* Returns whether this controller is fenced: another incarnation has taken over the run directory.
 * This incarnation then ends and writes nothing more. */
bool control_is_fenced(struct onward *ow);

/* Records that the final checkpoint failed for good, so that the task cannot complete. */
void control_lack_final_state(struct onward *ow);
/* Records a requested stop, and whether a restart follows it. */
void control_note_stop(struct onward *ow, bool restarts);
/* Returns what follows the checkpoint that is being ordered: more steps, a stop, or a restart. */
enum behind control_behind_checkpoint(const struct onward *ow);

/* Ends the task with success if the previous controller recorded its completion before dying. */
void control_inherit_end(struct onward *ow);
/* Fills in the opening that ends the task. Marks the seats of members that must save their state on
 * their hosts, and sets opening->state_bytes to that state's size. */
void control_fill_end(struct onward *ow, const struct change_report *reports, int count,
                      struct opening *opening, struct seat *seats);

#endif
