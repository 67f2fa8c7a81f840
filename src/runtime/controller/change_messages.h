/* change_messages.h - what the members tell the controller in a change of the lineup, and what it
 * answers. */
#ifndef RUNTIME_CHANGE_MESSAGES_H
#define RUNTIME_CHANGE_MESSAGES_H

#include "mpi/setup_record.h"
#include "runtime/member/handle.h"
#include "store/checkpoint/copy.h"

enum { OPENING_MAGIC = 0x0e9e0001, REPORT_TEXT_BYTES = 256, REPORT_TRACES = 4, CAUSE_BYTES = 64 };

/* The last position of a dead process on the reporting member's host. */
struct dead_trace {
    uint32_t pid;
    int64_t step, subtask;
};

struct dead_traces {
    uint32_t count;
    struct dead_trace list[REPORT_TRACES];
    int64_t previous_step; /* how far the previous incarnation got on this host; -1: unknown */
};

/* What becomes of a member's state when its process ends. */
enum state_fate {
    FATE_LOST,
    FATE_MAY_LEAVE, /* it is lost unless the member saves it on the host (slots_leave) */
    FATE_KEPT       /* a local copy holds it */
};

/* All fields are 0 for a member that is no relay, and for a dedicated controller. */
struct report_of_relay {
    bool is_vacant, is_forsaken;
    int32_t program;
    struct departure departure;
};

/* What each member brings to an epoch change. */
struct change_report {
    uint32_t member; /* 0: not registered yet */
    uint32_t pid;
    struct origin origin;
    char setup_obstacle[SETUP_OBSTACLE_BYTES]; /* see setup_record.h */
    struct report_of_relay relay;
    int64_t complete_step, uncounted; /* see struct message */
    int64_t seen_epoch;
    uint64_t signature;  /* signature of the protected arrays; 0 for a dedicated controller */
    struct copy_id held; /* the copy of replicated state on the member's host */
    uint32_t copy_count; /* shard copies on the host; their list follows the reports */
    int64_t copied_step; /* see copies_counted_step */
    struct dead_traces traces;
    bool clean, dedicated, sharded;
    uint8_t fate; /* enum state_fate */
    char host[HOST_BYTES];
    struct partner_address partner;
    char warning[WARNING_BYTES]; /* "": none */
    /* Why a possibly newest state could not be read; "" if everything was read. */
    char unread[WARNING_BYTES];
    int32_t unread_code;
    int32_t restore_code; /* why the state of the pass before could not be read */
    struct {              /* the whole state */
        uint64_t replicated_bytes, sharded_bytes, read_only_bytes;
        struct lineup_sizes avoided_sizes;
        struct program_needs needs;
    };
    /* Why this member refuses to start: an array could not be protected, or the program is ending.
     * The text is "" if the member can start. */
    char refusal[WARNING_BYTES];
    int32_t refusal_code;
    uint32_t wrong_member;  /* the member found to compute wrong bits; 0: none */
    bool is_newcomer_wrong; /* That member has failed the check of its first step. */
    int64_t reached_step;   /* step before the rollback to the verified state; -1: no rollback */
};

/* If is_now is set, the opening ends the task instead of starting an epoch. */
struct opening_end {
    bool is_now;
    bool follows;  /* the epoch begins after the last step, as when the program has finished */
    bool restarts; /* the launcher starts again at once, from the copies on the hosts */
    bool drops_programs; /* onward_go_back: resident programs must not outlive this end */
    int32_t code;
    char text[REPORT_TEXT_BYTES];
};

enum opening_kind {
    OPENING_EPOCH,
    OPENING_AGAIN, /* no epoch yet: newcomers join in the next pass */
    OPENING_WAIT   /* no epoch yet: the members take their seats, and wait for programs */
};

/* The controller sends an opening to all members in an epoch change. The seats and the serialized
 * core follow. If hosts have changed, the bytes of control_save_hosts() come last. */
struct opening {
    uint32_t magic;
    struct opening_end end;
    uint8_t kind;    /* enum opening_kind, unless the task ends */
    bool move_state; /* some worker lacks the state of `step` in memory */
    /* The state goes to every member except a dedicated controller, not just to the team. */
    bool move_to_all;
    bool saved;          /* a checkpoint has reached `step` (if the task ends: its newest step) */
    bool may_shrink;     /* fewer workers are tried if the layouts reject this size */
    bool is_disputed;    /* not all local copies of step are the same */
    bool holds;          /* the task is to stop: a checkpoint of step is ordered at once */
    uint8_t source;      /* enum state_source */
    int32_t source_seat; /* the member that sends the state */
    uint32_t size, seat_count;
    int64_t epoch, step, incarnation;
    struct copy_id held; /* the source copy, for SOURCE_HELD with replicated state */
    int64_t steps_lost;  /* for the event log, as are the next two */
    uint32_t source_member;
    char cause[CAUSE_BYTES];
    uint64_t core_size, host_size, run_number;
    /* The most bytes that one worker receives; 0 if the lineup already has the state. When the task
     * ends, this is the size that a member leaves on its host, or 0 if none does. */
    uint64_t state_bytes;
    /* The source for SOURCE_HELD with sharded state. The holders of its shard_count shards follow
     * the opening. */
    struct copy_id copy;
};

#endif
