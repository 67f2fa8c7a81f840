/* member_state.h - a member and its ranks, as the files of this folder share them. */
#ifndef FIXED_RANKS_MEMBER_STATE_H
#define FIXED_RANKS_MEMBER_STATE_H

#include "fixed_ranks/member/protocol.h"
#include "fixed_ranks/member/rank_watch.h"
#include "fixed_ranks/member/retries.h"
#include "fixed_ranks/member/room.h"
#include "fixed_ranks/member/snapshot.h"
#include "fixed_ranks/member/weights.h"

enum { IDLE_NS = 20000000 };

/* The values of a meeting. The members learn the maximum of each. */
enum {
    MEET_RUNS,
    MEET_IS_STOPPED,
    MEET_LACKS_SNAPSHOT,
    MEET_CANNOT_SAVE, /* A script could not come back to this step. */
    MEET_PLACE,
    MEET_NEGATED_PLACE,
    MEET_FILLING_NS,
    MEET_GOES_ON,
    MEET_IS_UNVERIFIED,
    MEET_LACKS_BYTES, /* A script has written only its table. */
    MEET_IS_SHARD,    /* A snapshot lies in the run directory. */
    MEET_LACKS_ROOM,
    MEET_WANTS_PLAN,
    MEET_LACKS_COUNTER,
    MEET_COUNT
};

/* The member needs this message from a rank before the next meeting. */
enum awaited { AWAITS_NOTHING, AWAITS_STEP, AWAITS_SNAPSHOT };

struct rank {
    uint32_t part; /* its place among the member's ranks */
    struct rank_process *process;
    enum awaited awaited;
    bool
        has_asked; /* The rank waits at the step of `question`, which the member has not reached. */
    struct wire_head question;
    struct snapshot_file *file;        /* The script has it for this step's snapshot; NULL: none. */
    bool has_saved, holds;             /* in this step; a script that holds waits for SCRIPT_GO */
    double failed_s;                   /* when an exception reached the script's top, or 0 */
    char error[SCRIPT_TEXT_BYTES + 1]; /* that exception */
    char raised[256];                  /* its type and place */
    enum script_stage stage;           /* in which it came */
    struct weights weights;            /* of the newest snapshot */
    int cause;                         /* the field b of SCRIPT_FAILS */
    struct script_part
        *preamble; /* of the restored part, until the rank has all of that; or NULL */
    uint64_t preamble_bytes;
    int preparations; /* that are under way; see SCRIPT_PREPARES */
    bool is_welcomed, has_arrived, has_stepped;
    bool is_verified; /* The steps since the restored one have repeated, or nothing was restored. */
    struct {
        struct snapshot_file *file;
        enum script_saved saved;
        struct wire_head told;
    } last; /* of last_snapshot.c */
};

struct member {
    struct onward *ow;
    struct rank_processes *processes;
    struct rank ranks[JOB_STEP_MAX_MEMBER_RANKS], *ranks_end;
    struct rank_watch watch;
    struct retries retries;
    struct {
        bool has_begun, has_state; /* The ranks may be welcomed; they may load. */
        int64_t incarnation;
        int32_t worker;
        struct background_task thread; /* has the ranks to itself until the change has ended */
        bool has_thread;
        atomic_bool has_change_ended;
    } start; /* rank_start.c */
    struct snapshot snapshot;
    struct room room;
    bool has_room; /* All ranks had a file for a copy, at the last meeting. */
    struct team team;
    bool has_restored; /* The parts are still in the runtime's files. */
    int64_t restored_step;
    int64_t checkpoint_step;    /* the newest step whose snapshot has gone into a checkpoint */
    int64_t step;               /* that the ranks are to end next, or that is being served */
    int64_t values[MEET_COUNT]; /* for the meeting after that step */
    int64_t rest_ns;            /* when to ask for a checkpoint of the restored step again */
    double alive_s;             /* when the scripts began, or one of their loops last turned */
    double stepped_s;           /* when the first step of this start ended, or 0 */
    double begun_s;
    double newest_step_s, longest_step_s; /* when a step last ended; the longest time between two */
    bool has_stuck_rank;                  /* It has outlived the timeouts of the others. */
    double unsaved_s;     /* since when a stop has met only steps that cannot be saved */
    int64_t unsaved_step; /* the first of those, or 0 */
    bool is_over;
    bool has_last; /* The scripts have exited, and the runtime has the state of their last step. */
    bool is_stopped; /* before the task's first step */
    bool is_apart;   /* The ranks have been at different places after the same step. */
    bool trails;     /* All ranks have a counter. */
    struct wire_message message;
};

/* Returns the newest step that the rank has passed without asking, or 0. */
static inline int64_t passed_step(const struct rank *rank)
{
    return rank->process->counter ? atomic_load(&rank->process->counter->passed) : 0;
}

static inline void heed_all(struct member *member)
{
    for (struct rank *rank = member->ranks; rank < member->ranks_end; rank++)
        rank->process->is_heeded = true;
}

#endif
