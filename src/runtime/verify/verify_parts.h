/* verify_parts.h - internal declarations of the files that implement verify.h. */
#ifndef RUNTIME_VERIFY_PARTS_H
#define RUNTIME_VERIFY_PARTS_H

#include "core/rhythm.h"
#include "core/verdict.h"
#include "runtime/verify/verify.h"
#include "runtime/verify/verify_host.h"

/* The verified state, in memory of this process. */
struct verify_copy {
    unsigned char *bytes; /* NULL until verify_reserve succeeds */
    uint64_t size;
    uint64_t array_bytes[ONWARD_MAX_ARRAYS];
    int64_t sum;   /* result of verify_state_sum */
    int64_t step;  /* -1: there is none */
    int64_t epoch; /* the epoch in which all workers had this state */
};

/* Running checksums of this worker's contributions to each sum since the verified state. sums[0] is
 * from the first pass, and sums[1] from the repetition. */
struct verify_log {
    uint64_t *sums[2];
    int64_t *steps; /* the step of each sum in the first pass */
    uint32_t count[2], room;
    uint32_t pass;        /* the list that grows: 0 or 1 */
    int64_t from_step;    /* the first step of both lists */
    uint64_t limit_bytes; /* most bytes read from each partial sum; 0: there is no log */
};

/* The progress of a trial, which runs the same steps in several lineups (core/verdict.h). Each run
 * is a pass; these are not the passes of an epoch change. */
struct verify_trial {
    struct verdict_trial core;
    int64_t *values[VERDICT_MAX_PASSES]; /* what was gathered after each pass; owned */
    uint32_t pass;                       /* the current pass */
    int64_t end_step;                    /* where each pass ends */
    int64_t *contributions; /* checksums of this worker in this pass, in the order of core.sums */
    uint32_t sum_index;     /* index of the current sum in the doubled step */
    int64_t second_ns;      /* when the second pass began */
    uint64_t arrays[VERDICT_MAX_PASSES][ONWARD_MAX_ARRAYS]; /* checksums of this worker's state */
};

/* A communicator for a lineup that is not the usual one. */
struct verify_order {
    struct verdict_lineup lineup;
    int number; /* from transport_add_order */
};

struct verify_orders {
    struct verify_order list[TRANSPORT_MAX_ORDERS];
    uint32_t count;
};

/* Workers that were found wrong. */
struct verify_wrong {
    uint32_t count;           /* workers removed within an hour of each other */
    int64_t until_ns;         /* when that hour ends */
    uint32_t member;          /* the member found wrong in this epoch; 0: none */
    bool is_newcomer;         /* That member has failed its proof, and its host is not to blame. */
    int64_t wait_until_ns;    /* when the wait for that member's death ends */
    char text[WARNING_BYTES]; /* the finding, for the event log */
};

struct verify_proof {
    bool is_done;       /* This worker has been through a proof. */
    bool is_impossible; /* The program cannot repeat a step at other ranks. */
    bool is_due;        /* All workers know that the next step is a proof. */
    bool has_reference; /* Some worker needs no proof. */
    uint32_t member;    /* one of the workers that need it */
};

struct verify {
    struct verify_proof proof;
    int64_t every; /* the interval setting, see rhythm.h */
    struct verify_copy copy;
    struct verify_log log;
    struct verify_trial trial;
    struct onward_role home; /* the usual role; a trial changes ow->role */
    struct verify_orders orders;
    struct rhythm_costs own, agreed;   /* what this worker measured, and the largest of all */
    int64_t next_step;                 /* when the workers meet next */
    int64_t compare_step, double_step; /* when they compare states, and when they double a step */
    int64_t doubled_step; /* the newest doubled step, or the step at which the epoch began */
    int64_t begin_ns, begin_step; /* time and step of the workers' last meeting */
    int64_t open_ns;              /* when the epoch opened */
    int64_t reached_step;         /* the newest complete step before a rollback; -1: none */
    struct verify_wrong wrong;
    bool wants_comparison; /* the controller saw different states */
    /* All workers know that the controller saw different states. Wrong bits may have spread to all
     * states since and look right, so the steps are repeated. */
    bool is_alarmed;
    int64_t processor;      /* result of verify_processor */
    bool has_several_kinds; /* processors differ in kind, so contributions may differ in bits */
    bool is_by_processor;   /* states differ by kind of processor, so comparisons have stopped */
    bool is_by_lineup; /* what this program computes depends on the lineup: no step is doubled */
    bool lacks_room;   /* a worker has no memory for the copy, so this epoch is not verified */
    bool room_told;    /* the one warning about lacks_room was given */
};

/* verify.c */
bool verify_is_on(const struct onward *ow);
bool verify_needs_proof(const struct onward *ow);
void verify_end_proof(struct onward *ow);
/* Continues from the verified state in the usual lineup. */
void verify_go_on(struct onward *ow);
/* Forces an epoch change, because this worker cannot continue the trial. */
enum verify_way verify_fail(struct onward *ow);

/* verify_trial.c */
/* Frees the trial's data. The next trial is an ordinary comparison of states. */
void verify_trial_reset(struct onward *ow);
/* Has the next step computed twice. The first pass is the ordinary step, with checksums. */
void verify_trial_double(struct onward *ow);
/* Restores the verified state and repeats the steps in another lineup. A worker that is left out
 * keeps the state that it has, and meets the others at the end of the pass. Collective. */
enum verify_way verify_trial_repeat(struct onward *ow);
/* Returns to the usual lineup. To the program this looks like an epoch change. */
void verify_trial_leave(struct onward *ow);

/* verify_state.c */
/* Allocates the copy. Warns and returns false if the host lacks the memory. */
bool verify_reserve(struct onward *ow);
/* Keeps the current state as the verified one. sum is its verify_state_sum. */
void verify_keep(struct onward *ow, int64_t sum);
/* Restores the state from the verified copy. Each worker gets the shard of the rank that is `turn`
 * places after its usual one. With sharded state the call is collective, and returns false if a
 * member was lost or memory is short. */
bool verify_go_back(struct onward *ow, uint32_t turn);
/* Frees the copy of sharded state, which is needed only during a doubled step. */
void verify_drop_shards(struct onward *ow);
/* Fills in a checksum for each array. Returns a combined checksum from 1 to 2^63 - 1. */
int64_t verify_state_sum(const struct onward *ow, uint64_t *arrays);
/* Sends the newest verified copy of any worker to all workers after a change. The call is
 * collective. Returns false if no copy exists or a member was lost. */
bool verify_share_copy(struct onward *ow);

/* verify_log.c */
void verify_log_begin(struct verify_log *log, int64_t from_step, uint64_t limit_bytes);
void verify_log_repeat(struct verify_log *log);
void verify_log_add(struct verify_log *log, const struct sum *sum, int64_t step);
/* Finds the first sum in which a rank's contribution differed between the two passes. Sets *step to
 * its step, or -1. Returns the worker if exactly one differed, else VERDICT_NONE. The call is
 * collective. */
uint32_t verify_log_suspect(struct onward *ow, int64_t *step);
void verify_log_release(struct verify_log *log);

/* verify_end.c: acts on a trial that found a difference. step is the step of the first difference,
 * or -1. The call is collective. */
enum verify_way verify_settle(struct onward *ow, const struct verdict *verdict, int64_t step);
/* Handles states that differ right after a change of the lineup, when the faulty worker cannot be
 * identified. */
enum verify_way verify_settle_change(struct onward *ow);

#endif
