/* controller_state.h - the state that the files controller*.c share.
 *
 * Flags are uint8_t instead of bool, so that loaded bytes can be checked for 0 or 1 without
 * undefined behaviour. */
#ifndef CORE_CONTROLLER_STATE_H
#define CORE_CONTROLLER_STATE_H

#include "core/controller.h"
#include "core/interval.h"
#include "core/policy.h"
#include "core/restore.h"
#include "core/roster.h"

enum {
    /* After this many failed checkpoints in a row, requests, stops and the finish no longer wait
     * for one. */
    FAILURE_LIMIT = 3,
    /* A checkpoint order misses if a worker is already past its step. After this many misses in a
     * row, a stop no longer waits for a checkpoint. */
    MISS_LIMIT = 16,
    MAX_MISS_FACTOR = 1 << 16
};

/* Whether another change must follow the epoch that is opening. */
enum reform_wanted { REFORM_NO, REFORM_PLANNED, REFORM_UNPLANNED };

/* The one checkpoint that may be under way. */
struct checkpoint_flight {
    uint8_t active;
    uint8_t committing;   /* ACTION_COMMIT_CHECKPOINT was given */
    uint8_t ahead;        /* ordered in advance for a multiple of checkpoint_steps */
    uint8_t stops;        /* ordered while the task was stopping */
    uint8_t halts;        /* the workers begin no step behind it; see struct halt_progress */
    uint32_t shard_count; /* shards written so far */
    int64_t step, ordered_us, deadline_us;
    int64_t cost_us;  /* the longest time that a shard blocked its worker */
    int64_t begun_us; /* when the earliest shard was begun; 0: none is written yet */
};

struct checkpoint_planner {
    struct checkpoint_flight flight;
    struct restore_checkpoints committed;
    struct interval interval;
    uint8_t requested;
    uint8_t includes_setup;    /* step_us has only the time until the first report of a step */
    int64_t requested_step;    /* a checkpoint of this step or a later one answers the request */
    int64_t last_us;           /* when the last committed checkpoint was ordered */
    int64_t not_before_us;     /* back-off after failures */
    uint32_t failures, misses; /* consecutive failed checkpoints, and orders that came too late */
    uint32_t final_failures;   /* failed attempts at the final checkpoint */
    uint32_t miss_factor;      /* scales how far ahead checkpoints are ordered */
    int64_t front_step;        /* newest complete step of this epoch */
    int64_t front_us;          /* when front_step was reported */
    int64_t sample_step;       /* the step from which the next sample of step_us counts */
    int64_t sample_us;         /* when sample_step was reported */
    int64_t step_us;           /* moving average of a step's time; 0: unknown */
    int64_t duration_us;       /* moving average from first write to commit; 0: unknown */
};

/* The change of the lineup that is under way. */
struct change_progress {
    int64_t step;          /* progress_step when the change began */
    int64_t wait_until_us; /* when the wait for programs ends; 0: this change has not waited */
    uint32_t passes;
    uint32_t size_limit;   /* the program refused larger lineups; 0: it refused none */
    uint8_t opening;       /* an epoch was given out and is not agreed to yet */
    uint8_t waits;         /* ACTION_WAIT was given, and no pass has begun since */
    uint8_t planned;       /* no member was lost in this change */
    uint8_t stall_counted; /* this change is counted in `stalled` already */
    uint8_t reform_wanted; /* enum reform_wanted */
    uint8_t scaled;        /* the operator set `desired` in this change */
};

struct spawn_progress {
    uint32_t asked; /* processes requested by the unanswered ACTION_SPAWN */
    uint32_t goal;  /* the number of usable members once all newcomers have joined */
    uint8_t pending, tried;
    uint8_t is_free;  /* the next spawn is planned growth, and is not taken from the budget */
    uint8_t was_free; /* is_free of the pending spawn */
    uint8_t came;     /* newcomers have started, and may still die before they get a role */
};

/* How near the task is to its completion, or to a stop. */
struct end_progress {
    int64_t step_limit;    /* policy.step_count, before a worker ended the task earlier */
    int64_t stop_step;     /* a stop needs a checkpoint of at least this step */
    int64_t deadline_us;   /* when the job's time is over; 0: never */
    uint32_t at_end_count; /* workers that completed step_count */
    uint32_t final_done_count;
    uint8_t stop_requested;
    uint8_t hands_over;   /* REQUEST_HANDOVER waits for the next EVENT_GATHERED */
    uint8_t is_near;      /* deadline_us is the reason for the stop */
    uint8_t finish_given; /* ACTION_FINISH was given in this epoch */
    uint8_t final_noted;  /* NOTE_NO_FINAL_CHECKPOINT was given */
};

/* In a task with kept shards, workers leave only while all halt at the step of a checkpoint. */
struct halt_progress {
    uint32_t scale_count; /* of a deferred REQUEST_SCALE; 0: none */
    uint32_t free_slots;  /* on other hosts than the one that was drained last */
    uint8_t has_shards;
    uint8_t defers;     /* a scale or a drain is deferred */
    uint8_t restarts;   /* the requested stop is for a restart, which may leave workers out */
    uint8_t is_reached; /* the workers halt at the step of the newest checkpoint */
};

/* The part of the state without pointers, which is saved and loaded as one block. */
struct controller_plain {
    struct controller_policy policy;
    int64_t now_us;
    int64_t epoch_given;  /* the newest epoch "given out": named in ACTION_OPEN_EPOCH */
    int64_t epoch_opened; /* the newest epoch that all agreed to */
    int64_t resume_step;  /* where epoch_given begins */
    int64_t best_step;    /* the newest step ever reported complete; -1: none */
    /* The newest step of this epoch, or of the previous incarnation before the first epoch. Lost
     * steps are counted from it, so each is counted once. */
    int64_t known_step;
    int64_t progress_step; /* best_step when the newest epoch was given out */
    uint32_t stalled;      /* unplanned changes in a row without a new complete step */
    uint32_t desired;      /* target lineup size; spares and spawns refill up to it */
    uint32_t max_workers;
    uint32_t undrained_size; /* the most that `desired` was before a drain, since the last scale */
    struct policy_budget budget;
    struct checkpoint_planner checkpoint;
    struct change_progress change;
    struct spawn_progress spawn;
    struct end_progress end;
    struct halt_progress halt;
    uint8_t started, ended;
    uint8_t in_change;  /* from the first sign of a change until OPENED */
    uint8_t has_worked; /* an epoch was opened in this incarnation */
    uint8_t spare_noted;
    uint8_t holds; /* workers wait for a checkpoint order before this epoch's first step */
};

struct controller {
    struct controller_plain plain;
    struct roster roster;
    uint32_t *lineup; /* member IDs by rank in epoch_given; may include lost members */
    uint32_t lineup_size;
    bool waits_for_start; /* a loaded state orders nothing until the successor's EVENT_START */
};

/* Appends a zeroed action of this type, and returns it to be filled in. */
struct controller_action *controller_act(struct controller_actions *actions, uint8_t type);
void controller_note(struct controller_actions *actions, uint8_t note, uint32_t member,
                     int64_t step, uint32_t count);
void controller_give_up(struct controller *state, uint8_t reason,
                        struct controller_actions *actions);

/* controller_change.c */
/* Begins a change. If an epoch is already opening, another change follows it. */
void change_want(struct controller *state, bool planned, struct controller_actions *actions);
/* Begins a change unless one is under way; O(members). If `planned` is false, the change is marked
 * as unplanned in both cases. */
void change_begin(struct controller *state, bool planned, struct controller_actions *actions);
int change_start(struct controller *state, const struct controller_event *event,
                 struct controller_actions *actions);
int change_registered(struct controller *state, const struct controller_event *event,
                      struct controller_actions *actions);
void change_note_step(struct controller *state, const struct roster_member *member, int64_t step);
int change_lost(struct controller *state, const struct controller_event *event,
                struct controller_actions *actions);
int change_vacated(struct controller *state, const struct controller_event *event,
                   struct controller_actions *actions);
int change_occupied(struct controller *state, const struct controller_event *event,
                    struct controller_actions *actions);
int change_spawn_result(struct controller *state, const struct controller_event *event,
                        struct controller_actions *actions);
int change_opened(struct controller *state, const struct controller_event *event,
                  struct controller_actions *actions);
int change_size_refused(struct controller *state, const struct controller_event *event,
                        struct controller_actions *actions);
/* Orders a spawn if workers are missing, no change is running, and the back-off is over. */
void change_advance_spawn(struct controller *state, struct controller_actions *actions);

/* controller_decide.c */
int change_gathered(struct controller *state, const struct controller_event *event,
                    struct controller_actions *actions);
/* Whether an ACTION_SPAWN may be given, apart from the back-off. */
bool change_may_spawn(const struct controller_plain *plain);
void change_order_spawn(struct controller_plain *plain, uint32_t count,
                        struct controller_actions *actions);

/* controller_request.c */
int request_take(struct controller *state, const struct controller_event *event,
                 struct controller_actions *actions);
/* Carries out the deferred requests, once the workers halt. */
void request_advance(struct controller *state, struct controller_actions *actions);
void request_take_needs(struct controller *state, const struct program_needs *needs,
                        struct controller_actions *actions);

/* controller_checkpoint.c */
void checkpoint_epoch_opened(struct controller *state);
void checkpoint_relax_margin(struct checkpoint_planner *planner);
void checkpoint_step_complete(struct controller *state, int64_t step);
/* Keeps a time in which the whole task stood still out of the time of a step. */
void checkpoint_excuse_pause(struct controller_plain *plain, int64_t pause_us);
/* Abandons the checkpoint in flight, unless its commit is already ordered. */
void checkpoint_leave(struct controller *state, struct controller_actions *actions);
int checkpoint_shard(struct controller *state, const struct controller_event *event,
                     struct controller_actions *actions);
int checkpoint_committed(struct controller *state, const struct controller_event *event,
                         struct controller_actions *actions);
int checkpoint_failed(struct controller *state, const struct controller_event *event,
                      struct controller_actions *actions);
int checkpoint_bad(struct controller *state, const struct controller_event *event,
                   struct controller_actions *actions);
void checkpoint_order(struct controller *state, int64_t step, bool ahead,
                      struct controller_actions *actions);
/* Abandons an overdue checkpoint, and orders the next one if it is due. */
void checkpoint_advance(struct controller *state, struct controller_actions *actions);
int64_t checkpoint_interval_us(const struct controller_plain *plain);
/* Returns a generous estimate of the time from ordering a checkpoint to its commit. */
int64_t checkpoint_lead_us(const struct controller_plain *plain);

/* controller_check.c */
const char *controller_check_plain(const struct controller *state);

/* controller_end.c */
int end_final_work(struct controller *state, const struct controller_event *event,
                   struct controller_actions *actions);
/* Lowers the step count, because the program has finished. A lineup that begins at an earlier step
 * gets the former count back. */
void end_after_step(struct controller *state, int64_t step, struct controller_actions *actions);
bool end_all_at_end(const struct controller *state);
/* Returns whether the task is finishing or stopping, so that a change would only delay its end. */
bool end_is_near(const struct controller *state);
/* Makes the task stop after a checkpoint. */
void end_ask_stop(struct controller_plain *plain);
/* Call this when an epoch opens. If a stopping task has lost steps, this lowers stop_step to the
 * step that the epoch resumes from. */
void end_epoch_opened(struct controller_plain *plain);
/* Returns when the task must begin to stop for the job's time limit; 0: never. */
int64_t end_stop_us(const struct controller_plain *plain);
/* Finishes or stops the task when it is time. */
void end_advance(struct controller *state, struct controller_actions *actions);

#endif
