/* ending.h - how a worker reaches the end of the task. Normally it does the final work after the
 * last step. The program can also give up, or leave before the task is over. */
#ifndef RUNTIME_ENDING_H
#define RUNTIME_ENDING_H

#include <stdbool.h>
#include <stdint.h>

struct onward;
struct opening;

/* ending.c alone knows the fields. */
struct ending {
    bool final_is_ordered; /* final work is the work after the last step */
    bool final_has_begun;  /* in this epoch */
    bool final_is_told;    /* the controller was told that it is done */
    bool gave_up;          /* the program ended the task: no step of this epoch counts any more */
    int give_up_code;      /* the code sent to the controller; ONWARD_OK: nothing to send */
    char give_up_text[256];
    int64_t give_up_ns; /* when to send the code again */
    bool in_error;      /* onward_next returned an error that is not the end of the task */
    bool is_saved;      /* the newest step is in a committed checkpoint */
    bool restarts;      /* the launcher starts again at once */
    bool drops_program; /* the task goes back, so a resident program has to end */
};

/* Records the task's outcome. Only the first outcome counts. */
void ending_set(struct onward *ow, int code, const char *text);
void ending_set_stop(struct onward *ow, const struct opening *opening);
/* Returns whether the task has ended with its state safe: it is complete, or its newest step is in
 * a checkpoint. *restarts tells whether an immediate restart still needs the slots. */
bool ending_has_state(const struct onward *ow, bool *restarts);
/* Call this when a newcomer could not join. Returns true if the task is already over; this member
 * then takes the same outcome as the others. */
bool ending_was_missed(struct onward *ow);
bool ending_drops_program(const struct onward *ow);
void ending_note_error(struct onward *ow, bool in_error);

/* Makes complete_step the task's number of steps. The next report tells the controller. */
void ending_finish_here(struct onward *ow);
/* Call this when an epoch opens. The task has finished only if the controller says so. Otherwise
 * all workers repeat the step in which some have called onward_finish. */
void ending_opened(struct onward *ow, const struct opening *opening);

void final_work_order(struct onward *ow);
/* Returns false if the final work is not ordered or has already begun. */
bool final_work_begin(struct onward *ow);
bool final_work_is_ordered(const struct onward *ow);
bool final_work_has_begun(const struct onward *ow);
bool final_work_is_told(const struct onward *ow); /* the controller knows that it is done */
/* Tells the controller if this worker has finished the final work. */
void final_work_end(struct onward *ow);

bool has_given_up(const struct onward *ow);
/* Repeats the give-up message until the task ends, because the controller must not miss it. */
void ending_tell_give_up(struct onward *ow, int64_t now_ns);

/* Call this when an epoch opens. Final work is ordered anew. A give-up is forgotten, since it may
 * not apply to the new lineup; the program repeats the step and can give up again. A program with
 * onward_keep repeats no step, so its give-up stays. */
void ending_forget_epoch(struct onward *ow);

/* Handles a program that leaves through `call` before onward_next has reported the task's end.
 * After its final work, this worker waits until the task ends or a member is lost. At any other
 * point, leaving is an error of the program, and ends the task on all members. */
void ending_leave_early(struct onward *ow, const char *call);
/* Whether a program that exits now with status 0 has done all its work. */
bool ending_is_near(const struct onward *ow);

#endif
