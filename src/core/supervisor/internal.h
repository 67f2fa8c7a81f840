/* internal.h - what the files of the supervisor share. */
#ifndef CORE_SUPERVISOR_INTERNAL_H
#define CORE_SUPERVISOR_INTERNAL_H

#include "core/supervisor/supervisor.h"

/* A row of the task's or the host's table of transitions. */
struct transition {
    uint8_t from, trigger, to;
};
extern const struct transition task_transitions[], host_transitions[];
extern const uint32_t task_transition_count, host_transition_count;

void supervisor_emit(struct supervisor *s, enum supervisor_action_type type, uint32_t host,
                     uint32_t count, bool flag);
/* Keeps the outcome that comes first in enum outcome. */
void supervisor_note_outcome(struct supervisor *s, enum outcome outcome);

/* ---- task_states.c ---- */

/* Moves the task to its next state, if the facts call for one. */
void task_review(struct supervisor *s);

/* ---- host_states.c ---- */

/* Applies the keepers' news and silence, reaches lost hosts, and releases unused ones. */
void host_states_review(struct supervisor *s);
/* Reaches the lost hosts that a restart should try first. */
void host_states_gather(struct supervisor *s);
/* Tries each lost host once if the others are too few. Returns whether an answer is worth waiting
 * for. */
bool host_states_await(struct supervisor *s);
void host_states_sweep(struct supervisor *s);
/* Moves the planned hosts into the mpirun that starts now. */
void host_states_use(struct supervisor *s);
/* Tells each keeper to run the programs of the running mpirun, and with `next` those of the plan.
 */
void host_states_run_programs(struct supervisor *s, bool next);
/* Ends the programs that were started for a changeover that is no longer needed. */
void host_states_end_unused_programs(struct supervisor *s);
void host_states_part(struct supervisor *s);
uint32_t host_states_count(const struct supervisor *s, enum host_state state);
/* Whether the task would use the host if it answered. */
bool host_states_is_eligible(const struct supervised_host *host);

/* ---- majority.c ---- */

/* Whether the host worked in the last mpirun, and may still hold its programs out of reach. */
bool majority_misses(const struct supervised_host *host);
void majority_record(struct supervisor *s, const struct supervisor_event *event);
void majority_note_pause(struct supervisor *s);
/* Updates the census. Returns whether the restart must wait for such hosts. */
bool majority_await(struct supervisor *s);

/* ---- plan.c ---- */

/* Whether the hosts that answer have room for the fewest workers allowed. */
bool plan_has_enough(const struct supervisor *s);
/* Sets each host's next_share. Returns whether any of them has changed. */
bool plan_make(struct supervisor *s);
/* Whether members are missing that a lost host could hold. */
bool plan_lacks_hosts(const struct supervisor *s);
/* Returns the reason to replace the running mpirun now, if there is one. */
enum change plan_find_change(struct supervisor *s);

/* ---- hang.c ---- */

void hang_note_work(struct supervisor *s, double when_s);
/* Call this at each tick while the task has a lineup, and is not to stop. */
void hang_review(struct supervisor *s);
/* Returns whether the program has been idle for too long after the last step. */
bool hang_is_at_end(struct supervisor *s);

/* ---- outage.c ---- */

/* Plans the next start after a failure that is an outage. Returns ENDING_NONE if there is one. */
enum task_ending outage_account(struct supervisor *s);
bool outage_outlasts_job(const struct supervisor *s);

/* ---- conclusion.c ---- */

/* Whether a flush saves all that another start of the program could. */
bool conclusion_relies_on_flush(const struct supervisor *s);
/* Whether the task's end calls for a flush, and still leaves time for it. */
bool conclusion_wants_flush(const struct supervisor *s);
bool conclusion_is_outage(const struct supervisor *s);
/* Whether a requested stop must be enforced by a kill. */
bool conclusion_must_kill(const struct supervisor *s);
enum task_ending conclusion_of_kill(const struct supervisor *s);
/* Whether programs that hold steps could save them before this ending. */
bool conclusion_allows_saving(const struct supervisor *s, enum task_ending ending);
bool conclusion_has_yielded(const struct supervisor *s);
/* Returns the ending that the outcome implies by itself, or ENDING_NONE. */
enum task_ending conclusion_of_outcome(const struct supervisor *s);
/* Settles the budget once all hosts are swept. Returns ENDING_NONE if the task may restart. */
enum task_ending conclusion_of_restart(struct supervisor *s);

/* A task that has begun to stop finishes its step and writes its state, which may take long. The
 * controller abandons work that makes no progress, and is itself watched. */
enum { TAKEN_STOP_S = 3600 };

#endif
