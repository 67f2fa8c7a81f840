/* controller.h - the decision core: a state machine without I/O.
 *
 *     controller_step(state, event, actions)
 *
 * takes one event, changes the state, and returns a bounded list of actions. The adapter
 * (src/runtime/controller, or the simulator) carries them out in order, and reports their results
 * as events. Each event carries the monotonic time. The same state and event always give the same
 * actions.
 *
 * An epoch change has three stages:
 *   1. EVENT_LOST, EVENT_REGISTERED or EVENT_REQUEST gives ACTION_REFORM. The adapter makes every
 *      member enter the change. Repeating this is harmless.
 *   2. In each pass the adapter sends EVENT_LOST for each missing member, EVENT_REPORT for each
 *      living one, the result of any pending commit, and EVENT_GATHERED. The answer is
 *      ACTION_OPEN_EPOCH, ACTION_GIVE_UP, or ACTION_SPAWN if too few members are left. A spawn is
 *      followed by EVENT_SPAWN_RESULT, EVENT_REGISTERED for each newcomer, and EVENT_GATHERED.
 *   3. EVENT_OPENED says that all members agreed. If the pass failed instead, stage 2 is repeated
 *      with a new epoch number.
 *
 * While enough workers are left, ACTION_SPAWN comes outside a change, so that they keep working. A
 * successful EVENT_SPAWN_RESULT then begins a change that registers the newcomers.
 *
 * A vacant member has no program, so it cannot work; but it keeps its state. If too few workers
 * are left until vacant members get their programs, stage 2 answers ACTION_WAIT. The change then
 * stays open, and the next ACTION_REFORM begins its next pass.
 *
 * Workers with kept shards may leave only when a checkpoint holds their shards. A scale or drain is
 * then deferred until all workers halt behind a checkpoint, and that checkpoint is committed.
 *
 * When the controller dies, its successor loads the state that came with the last opening of an
 * epoch. The successor sends EVENT_OPENED if it agreed to that epoch, then EVENT_START with its own
 * member ID. EVENT_CHECKPOINT_COMMITTED follows for the newest whole checkpoint in the run
 * directory. The successor also repeats EVENT_REQUEST for each request that was accepted since that
 * opening.
 *
 * complete_step = k means the state after k steps; -1 means no state. The task is complete at
 * step_count. */
#ifndef CORE_CONTROLLER_H
#define CORE_CONTROLLER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    CONTROLLER_MAX_MEMBERS = 16384,
    CONTROLLER_MAX_ACTIONS = 32,
    CONTROLLER_MAX_HELD = 8,
    CONTROLLER_MAX_CHECKPOINTS = 64, /* the most committed checkpoints that are tracked */
    CONTROLLER_WAIT_S = 600,         /* the default of program_wait_s */
    CONTROLLER_NO_RANK = -1
};

enum member_state {
    MEMBER_READY = 1, /* usable: in the lineup or spare */
    MEMBER_DRAINING   /* registered, but leaves the lineup at the next epoch */
    /* There is no state for a lost member: it leaves the roster. */
};

enum replace_policy { REPLACE_NONE, REPLACE_SPARE, REPLACE_SPAWN };

/* The places that can hold a copy of the state, the preferred one first. */
enum state_level { LEVEL_MEMORY = 1, LEVEL_LOCAL, LEVEL_PARTNER, LEVEL_SHARED };

enum state_source {
    SOURCE_FRESH = 1, /* no step is complete anywhere: initial values */
    SOURCE_MEMBER,    /* one member sends its replicated state */
    SOURCE_HELD,      /* every shard of resume_step has a copy at LEVEL_LOCAL or LEVEL_PARTNER */
    SOURCE_CHECKPOINT /* the shared checkpoint of resume_step */
};

/* One copy that a member holds. A whole replicated state is shard 0 of 1. */
struct held_copy {
    int64_t step;
    uint32_t shard, shard_count;
    uint8_t level; /* enum state_level */
};

struct core_member {
    uint32_t id;   /* from 1; never used again */
    uint32_t host; /* the adapter's number for the host */
    int32_t rank;  /* in the newest opened epoch; CONTROLLER_NO_RANK: none */
    uint8_t state; /* enum member_state */
    bool is_controller;
    bool is_vacant;
    bool reported;         /* the member has reported in the current change */
    bool clean;            /* the member's memory holds exactly the state after complete_step */
    int64_t complete_step; /* as last reported; -1: the member has no state */
    uint32_t held_count;
    struct held_copy held[CONTROLLER_MAX_HELD];
};

/* The demands that a program with onward_keep makes at run time. Neither is ever taken back. */
struct program_needs {
    uint32_t least_workers; /* raises min_workers */
    bool has_shards;        /* a worker that leaves may take the only copy of a shard along */
};

/* The task's settings. Only min_workers, can_spawn, sharded and initial_kept change later. */
struct controller_policy {
    uint32_t subtask_count;  /* >= 1 */
    int64_t step_count;      /* >= 0 */
    uint32_t min_workers;    /* >= 1 */
    uint32_t max_workers;    /* >= min; at most subtask_count are ever used */
    uint32_t spare_count;    /* kept out of the lineup while min_workers allows */
    uint32_t program_wait_s; /* the longest wait for the programs of vacant members; 0: default */
    uint8_t replace;         /* enum replace_policy */
    bool can_spawn;          /* MPI_Comm_spawn is believed to work */
    bool only_saves;         /* the first lineup saves its state and stops, without a step */
    bool can_relaunch;       /* a launcher starts the task again when too few workers are left */
    bool sharded;            /* some state is not replicated */
    bool initial_kept;       /* sharded state can start again at step 0 if no copy is left */
    bool finish_checkpoint;  /* commit a checkpoint at step_count before the task completes */
    int64_t checkpoint_steps;
    int64_t checkpoint_us;
    bool checkpoint_auto;
    int64_t checkpoint_min_us, checkpoint_max_us; /* bounds for auto */
    uint32_t restart_budget;    /* the most spawns that may replace lost workers */
    int64_t backoff_us;         /* first pause after a failed spawn; doubles, bounded */
    uint32_t no_progress_limit; /* epochs in a row without a new complete step before giving up */
    uint64_t seed;
};

enum event_type {
    /* The first event: step, cost_us, count (of failures) and observed_us come from the previous
     * incarnation. A successor sends it with its own `member`. Both give end_us. */
    EVENT_START = 1,
    EVENT_REGISTERED, /* member, host, is_controller, is_vacant, step (of its state) */
    EVENT_LOST,       /* member */
    /* member, step: its program died. That is a loss; a vacant member with the next ID remains. */
    EVENT_VACATED,
    EVENT_OCCUPIED, /* member: it is vacant, and its program is ready now */
    /* Every living member has reported; decide. clean: local copies hold the newest step. */
    EVENT_GATHERED,
    EVENT_OPENED,           /* epoch: all members agreed to it */
    EVENT_SPAWN_RESULT,     /* count: processes that started; tried */
    EVENT_REPORT,           /* member, step, clean, held, in_change; in a change is_vacant */
    EVENT_CHECKPOINT_SHARD, /* member, step, cost_us, took_us: its shard is written and synced */
    EVENT_CHECKPOINT_COMMITTED, /* step: found in the run directory, or ACTION_COMMIT succeeded */
    EVENT_CHECKPOINT_FAILED,    /* step; member: got the order too late; member 0: an error */
    EVENT_CHECKPOINT_BAD,       /* step: it does not verify; not to be used again */
    EVENT_SIZE_REFUSED,         /* count: the program has no layout for this many workers */
    EVENT_FINAL_WORK_DONE,      /* member: it called onward_next after ONWARD_FINISH */
    EVENT_REQUEST,              /* request, count, member or host */
    /* Time passes; any event looks at the deadlines. Unless they are 0, end_us is a new end of the
     * job, and took_us a time in which the task stood still. */
    EVENT_TICK
};

enum request_type {
    REQUEST_CHECKPOINT = 1,
    REQUEST_STOP,  /* take a checkpoint if needed, then end so that the task can resume */
    REQUEST_SCALE, /* count workers from now on */
    /* Drains `member`; if that is 0, all members of `host`. count: slots left for spawns. */
    REQUEST_DRAIN,
    REQUEST_UNDRAIN,
    REQUEST_HANDOVER /* as REQUEST_STOP, without a checkpoint if local copies hold the step */
};

/* The judgement on a request. Only REQUEST_FITS changes anything. */
enum request_verdict {
    REQUEST_FITS = 1,
    REQUEST_ALREADY,       /* the named members are in the requested state already */
    REQUEST_NOBODY,        /* the request names no worker or spare */
    REQUEST_BELOW_MINIMUM, /* fewer than min_workers would be left */
    REQUEST_BEYOND_LIMIT,  /* more than CONTROLLER_MAX_MEMBERS */
    REQUEST_ENDING,        /* the task is already finishing or stopping */
    REQUEST_UNKNOWN        /* no such type */
};

struct controller_event {
    uint8_t type; /* enum event_type */
    int64_t now_us;
    uint32_t member, host, count;
    uint32_t tried; /* SPAWN_RESULT: processes attempted (0: all); the rest is ordered again */
    int64_t step, epoch, cost_us;
    int64_t uncounted; /* REPORT: so many of the newest steps are computed, but not safe yet */
    int64_t took_us; /* SHARD: total time of the write; cost_us is how long it blocked the steps */
    int64_t end_us;  /* START: when the time of the job is over; 0: never */
    int64_t observed_us; /* START: time in which the failures were seen */
    bool clean, is_controller, is_vacant, in_change;
    bool is_last;     /* REPORT of a worker: its program ends the task with `step` steps */
    bool is_forsaken; /* REPORT in a change: the vacant member will get no program */
    bool sharded;  /* REPORT in a change: the program has sharded state, which it can initialise */
    bool restarts; /* REQUEST_STOP: resident programs go on in the next incarnation */
    struct program_needs needs;               /* REPORT */
    uint8_t request;                          /* enum request_type */
    const struct lineup_sizes *avoided_sizes; /* GATHERED: by the program; may be NULL */
    uint32_t held_count;
    struct held_copy held[CONTROLLER_MAX_HELD];
};

enum action_type {
    ACTION_REFORM = 1,      /* make every member enter the epoch change */
    ACTION_OPEN_EPOCH,      /* the lineup is in the roster's ranks; see struct controller_action */
    ACTION_SPAWN,           /* count processes, on hosts of the adapter's choice */
    ACTION_TAKE_CHECKPOINT, /* tell all workers: write your shard when `step` is complete */
    ACTION_COMMIT_CHECKPOINT,  /* all shards of step are written: write the master */
    ACTION_ABANDON_CHECKPOINT, /* forget the checkpoint of `step`; its shards may be removed */
    ACTION_FINISH,   /* step_count is complete everywhere: let the workers do their final work */
    ACTION_COMPLETE, /* write the completion record, release everyone with success */
    ACTION_GIVE_UP,  /* reason, exit_code: release everyone */
    ACTION_WAIT,     /* ends the pass without an epoch: the members wait for programs */
    ACTION_NOTE,     /* for the event log: note, member, step, count */
    ACTION_END_HALT  /* the checkpoint behind which the workers halt has failed: let them go on */
};

enum give_up_reason {
    GIVE_UP_TOO_FEW = 1, /* exit 69 */
    GIVE_UP_STOPPED,     /* a stop was requested; exit 75 */
    GIVE_UP_NO_PROGRESS, /* exit 1 */
    GIVE_UP_BUDGET,      /* exit 1 */
    GIVE_UP_END_TIME,    /* the time of the job is nearly over; exit 75 */
    GIVE_UP_NO_STATE,    /* no whole copy of the sharded state is left; exit 1 */
    /* The newest state is only in the hosts' local copies, which a relaunch can read; exit 69. */
    GIVE_UP_STATE_ON_HOSTS,
    GIVE_UP_CANNOT_FIT /* the program needs `count` workers, more than there may be; exit 2 */
};

enum note_type {
    NOTE_STEPS_LOST = 1,     /* step: where it resumes; count: how many complete steps are redone */
    NOTE_SPARE_WORKERS,      /* count: members that stay spare because the lineup is full */
    NOTE_CHECKPOINT_MISSED,  /* `member` had passed `step`; a later one is ordered */
    NOTE_SPAWN_FAILED,       /* count: processes that did not start */
    NOTE_CHECKPOINT_FAILED,  /* step; count: failures in a row; tried again later */
    NOTE_END_TIME,           /* count: seconds left in the job; the task stops now */
    NOTE_WAITING,            /* count: the workers that are left; a wait for programs begins */
    NOTE_NO_FINAL_CHECKPOINT /* step; after count attempts the task finishes without it */
};

/* ACTION_OPEN_EPOCH: the workers are the members with rank >= 0; worker r of `size` has the
 * subtasks lineup_split(subtask_count, size, r). */
struct controller_action {
    uint8_t type;    /* enum action_type */
    uint8_t source;  /* OPEN_EPOCH: enum state_source */
    uint8_t reason;  /* GIVE_UP */
    uint8_t note;    /* NOTE */
    int exit_code;   /* GIVE_UP */
    uint32_t size;   /* OPEN_EPOCH: workers */
    uint32_t member; /* OPEN_EPOCH: the member with the whole state, or 0; NOTE: see note_type */
    uint32_t count;
    int64_t epoch, step; /* OPEN_EPOCH: step is where to resume */
    int64_t steps_lost;  /* OPEN_EPOCH: complete steps that are done again */
    bool holds; /* OPEN_EPOCH: the task is to stop, and no step begins before its checkpoint */
};

struct controller_actions {
    uint32_t count;
    struct controller_action items[CONTROLLER_MAX_ACTIONS];
};

struct controller; /* opaque; members in the order of registration */

/* Creates the state machine. NULL when policy is out of range or memory is short. */
struct controller *controller_create(const struct controller_policy *policy);
void controller_destroy(struct controller *state);

/* Handles one event, and replaces the contents of `actions`. Returns 0, or -1 for an invalid event,
 * such as a report of an unknown member. An invalid event changes nothing. EVENT_GATHERED and
 * EVENT_REGISTERED also return -1 when memory is short.
 *
 * The meaning of event->epoch depends on the event (0: none):
 *   START                  the last epoch of the previous incarnation
 *   REPORT in a change     the last epoch whose opening the member saw
 *   other worker messages  the epoch in which it was sent, so that late messages are ignored */
int controller_step(struct controller *state, const struct controller_event *event,
                    struct controller_actions *actions);

/* Judges an EVENT_REQUEST without applying it. */
enum request_verdict controller_judge_request(const struct controller *state,
                                              const struct controller_event *event);

/* Returns NULL if all invariants hold, or a text that names the broken one. */
const char *controller_check(const struct controller *state);

/* These serialise the state, which every member receives when an epoch opens. controller_save
 * returns the size needed, and writes nothing if `capacity` is smaller. controller_load returns
 * NULL for invalid bytes. Both sides must run the same build. */
size_t controller_save(const struct controller *state, void *bytes, size_t capacity);
struct controller *controller_load(const void *bytes, size_t size);

uint32_t controller_member_count(const struct controller *state);
const struct core_member *controller_member(const struct controller *state, uint32_t index);
const struct core_member *controller_find(const struct controller *state, uint32_t id);
uint32_t controller_next_member_id(const struct controller *state);
const struct controller_policy *controller_get_policy(const struct controller *state);
/* Returns whether the task stops after its next checkpoint. */
bool controller_is_stopping(const struct controller *state);
/* Disables ACTION_SPAWN. Call this once MPI can no longer spawn. */
void controller_stop_spawns(struct controller *state);
/* Leaves lost workers without a new process. Unlike after controller_stop_spawns, the launcher then
 * plans no restart, whose processes would run their setups anew too. */
void controller_replace_by_spares(struct controller *state);
/* The workers rest before the epoch's first step, at `step`. The next tick orders a checkpoint of
 * that step, in place of any later one. */
void controller_save_resting(struct controller *state, int64_t step);
/* Says whether the task writes a checkpoint of its last step before it completes. */
void controller_want_final_checkpoint(struct controller *state, bool is_wanted);
int64_t controller_epoch(const struct controller *state);     /* newest opened; 0: none */
int64_t controller_best_step(const struct controller *state); /* newest reported complete */
/* Returns the step that the workers are at. While lost steps are repeated, it is below the best
 * step. */
int64_t controller_current_step(const struct controller *state);
/* The current step, less those that are neither reported as safe nor in a checkpoint. */
int64_t controller_counted_step(const struct controller *state);
/* Returns a step so far ahead that an order sent now should reach all workers before it. The lead
 * is `margins` (at most 64) times 50 ms. With 0, returns the estimated current step. */
int64_t controller_order_step(const struct controller *state, uint32_t margins);
int64_t controller_checkpoint_step(const struct controller *state); /* newest committed; -1 none */
/* The current checkpoint interval, and the measurements behind it. */
struct controller_interval {
    int64_t interval_us; /* 0: checkpoints are not taken by time */
    int64_t cost_us;     /* measured; 0: not yet, one second is assumed */
    int64_t mtbf_us;     /* estimated mean time between failures */
    int64_t failures, observed_us;
    int64_t low_us, high_us; /* bounds of auto */
    int64_t duration_us;     /* measured, from the first write to the commit; 0: not yet */
    int64_t stop_us;         /* when the task begins to stop for the job's time limit; 0: never */
};
struct controller_interval controller_get_interval(const struct controller *state);
/* Counts the workers of the newest epoch. After ACTION_WAIT it counts those that are left. */
uint32_t controller_worker_count(const struct controller *state);
uint32_t controller_desired_count(const struct controller *state); /* target lineup size */
uint32_t controller_spare_count(const struct controller *state);
uint32_t controller_draining_count(const struct controller *state);
uint32_t controller_vacant_count(const struct controller *state); /* but for the draining ones */
bool controller_in_change(const struct controller *state);
/* Returns whether the task stops in the next change, for a REQUEST_HANDOVER. */
bool controller_hands_over(const struct controller *state);
/* Returns whether the workers halt behind the checkpoint in flight, or behind the committed one. */
bool controller_halts(const struct controller *state);
bool controller_keeps_shards(const struct controller *state); /* see struct program_needs */
/* Returns whether a scale or a drain waits for such a checkpoint. */
bool controller_defers(const struct controller *state);

#endif
