/* epoch.h - the epoch that is open, the change to the next one, and what the event log says of it.
 *
 * Each member remembers how the epoch came to be, since any of them may be the next controller. The
 * workers report the stall, the time without a step, to the controller. */
#ifndef RUNTIME_EPOCH_H
#define RUNTIME_EPOCH_H

#include "runtime/controller/change_messages.h"

/* epoch.c alone knows the fields. */
struct epoch {
    struct controller_action action; /* what the controller decided */
    char cause[CAUSE_BYTES];
    bool is_of_copies;     /* the state was restored from shard copies */
    bool is_traced;        /* a trace has told how far the previous incarnation got */
    double stall_s;        /* stall before the epoch opened, as far as this member knows */
    double untold_stall_s; /* stall to send in the next report; -1: none */
    int64_t step_end_ns;   /* when the last complete step ended */
    int64_t change_ns;     /* when the change under way began; 0: none is */
    int64_t wait_ns;       /* when the stall began, while the members wait for programs; or 0 */
    int64_t newest;        /* the newest epoch named in an opening, agreed to or not */
};

/* Corrects the step of the previous incarnation's status, from which lost steps are counted. */
void control_find_reached_step(struct onward *ow, const struct change_report *reports, int count);
/* Returns false for the first lineup after an incarnation that may have got further than that. */
bool control_knows_reached_step(const struct onward *ow);

void epoch_begin_change(struct onward *ow);
/* Records that the change has ended, with a new epoch or with an error. */
void epoch_end_change(struct onward *ow);
bool epoch_is_changing(const struct onward *ow);
/* Records the epoch that an opening named; 0 records nothing. Returns the newest epoch named so
 * far, agreed to or not. */
int64_t epoch_see(struct onward *ow, int64_t epoch);
/* Records how the epoch came about, and the stall before it. Call this after all members agree to
 * the opening and before it takes effect. */
void epoch_remember(struct onward *ow, const struct opening *opening, const struct seats *seats);
/* Records that the change ends without an epoch, so that the stall goes on. */
void epoch_note_wait(struct onward *ow);
bool epoch_is_waiting(const struct onward *ow);
const struct controller_action *epoch_action(const struct onward *ow);
/* Records when a step ended or an epoch opened. The next stall is measured from that time. */
void epoch_note_step(struct onward *ow, int64_t now_ns);
/* Returns the stall to report to the controller. Returns -1 if other members know it better or it
 * was already taken. */
double epoch_take_stall(struct onward *ow);

/* Records why the lineup changes, replacing any earlier cause. */
void control_note_cause(struct onward *ow, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Copies out the cause of the change for the opening. */
void control_tell_cause(const struct onward *ow, char cause[CAUSE_BYTES]);
bool control_has_told_epoch(const struct onward *ow);
/* Both functions log the epoch's event unless it is already logged. The first runs when a worker
 * reports the stall. The second runs before the next change, in case a death kept that report from
 * arriving. */
void control_report_epoch(struct onward *ow, double stall_s);
void control_tell_epoch(struct onward *ow);
/* Does so if all workers are newcomers, since none of them knows the stall. */
void control_tell_new_workers(struct onward *ow, const struct seats *before);

const char *control_source_name(uint8_t source); /* enum state_source, for the event log */

#endif
