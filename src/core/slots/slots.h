/* slots.h - decides when a host's resident programs start and end, and which relay each gets.
 *
 * A slot is the place of one program, and then of its successors. The slots are a state machine
 * without I/O: the keeper passes in events, and carries out the actions (host/programs). Only a
 * tick pairs programs, so it knows of every death that the keeper has seen. */
#ifndef CORE_SLOTS_H
#define CORE_SLOTS_H

#include <stdbool.h>
#include <stdint.h>

enum { SLOTS_MAX = 2048, SLOTS_MAX_RELAYS = 2 * SLOTS_MAX, SLOTS_MAX_FAILURES = 5 };

/* The states from SLOT_STARTING on have a process. */
enum slot_state {
    SLOT_EMPTY,
    SLOT_PAUSING,  /* The next program is due at since_s. */
    SLOT_CHECKING, /* The next program waits for the host's health check. */
    SLOT_STARTING,
    SLOT_READY,    /* Only such a program gets a relay. */
    SLOT_UNLINKED, /* The program has closed its connection, but a wrapper may live on. */
    SLOT_DYING,    /* The program was killed. */
    SLOT_OVER,     /* The program ends by itself, and gets no successor. */
    SLOT_SURPLUS   /* The program was killed, and gets no successor. */
};

struct program_slot {
    enum slot_state state;
    double since_s, ready_s;
    int64_t number;    /* of the program, from 1; never used again */
    int32_t pid;       /* by which relays name the program; 0: it has not been ready */
    int64_t relay;     /* the ID of its relay; 0: none */
    int64_t rank;      /* of its latest relay; 0: it has had none */
    int failures;      /* programs in a row that died before they completed a step */
    bool is_initial;   /* The program is one of the first that the keeper started. */
    bool is_successor; /* The slot has had a program before. */
    bool has_given_up; /* before its first step */
    bool is_proven;    /* The program has completed a step. */
};

struct slot_relay {
    int64_t id, start, rank; /* Rank 0 is the controller, which has no program. */
    bool wants, is_paired, is_answered, is_forsaken;
};

enum slots_event_type {
    SLOTS_TICK,
    SLOTS_WANT,      /* count: run so many programs; pid: 0, or the first to go if fewer do */
    SLOTS_CLOSE,     /* Kill all programs. flag: spare those that know of the task's end */
    SLOTS_CHECKED,   /* flag: the host has passed its health check */
    SLOTS_NEEDS_MPI, /* The programs must be MPI processes, so no other starts. */
    SLOTS_READY,     /* slot, pid; flag: the program has given up. The state shows a refusal. */
    SLOTS_UNLINKED,  /* slot */
    SLOTS_STUCK,     /* slot: its program must be killed */
    SLOTS_EXITED,    /* slot, status */
    /* The other events come from `relay`, an ID above 0 that is never used again. */
    SLOTS_RELAY_HELLO, /* start, rank */
    SLOTS_RELAY_WANT,
    SLOTS_RELAY_PROVEN, /* pid */
    SLOTS_RELAY_DROP,   /* pid */
    SLOTS_RELAY_OVER,
    SLOTS_RELAY_GONE
};

struct slots_event {
    enum slots_event_type type;
    double now_s;
    uint32_t slot, count;
    int32_t pid, status;
    int64_t relay, start, rank;
    bool flag;
};

enum slots_action_type {
    SLOTS_DO_CHECK,       /* Answer SLOTS_CHECKED. */
    SLOTS_DO_START,       /* slot. SLOTS_EXITED follows, even if no process came about. */
    SLOTS_DO_KILL,        /* slot */
    SLOTS_DO_PAIR,        /* slot, relay */
    SLOTS_TELL_NONE,      /* relay: no program is ready for it now */
    SLOTS_TELL_FORSAKEN,  /* relay: no program will come */
    SLOTS_TELL_ENDED,     /* relay, status: of its program */
    SLOTS_TELL_FAILED,    /* relay, status: of a program without which the task may never open */
    SLOTS_WARN_NEW,       /* slot, status: a new program ended before it was ready */
    SLOTS_WARN_SUCCESSOR, /* slot, status: a successor did */
    SLOTS_WARN_UNPAIRED,  /* slot: a ready program ended, and no relay reports that */
    SLOTS_WARN_GIVEN_UP   /* slot, status: SLOTS_MAX_FAILURES is reached */
};

struct slots_action {
    enum slots_action_type type;
    uint32_t slot;
    int64_t relay;
    int32_t status;
};

/* A zeroed struct with the first three fields set is ready. */
struct program_slots {
    bool replaces; /* A lost program gets a successor. */
    bool checks;   /* A health check precedes every program but the initial ones. */
    bool is_first; /* The launcher's first mpirun is the newest. */
    bool needs_mpi, is_closed, is_checking;
    bool is_declared;   /* A program has got ready, so relays can open the task. */
    bool has_new_relay; /* since the last tick */
    bool has_failed;    /* failed_status waits for a relay. */
    int32_t failed_status;
    double now_s;
    int64_t last_number;
    int64_t start;  /* the newest of a relay; 0: none yet */
    uint64_t taken; /* one bit for each row of the table that was taken, for the simulator */
    uint32_t count, relay_count, action_count;
    struct program_slot list[SLOTS_MAX];
    struct slot_relay relays[SLOTS_MAX_RELAYS];
    struct slots_action actions[SLOTS_MAX + 2 * SLOTS_MAX_RELAYS + 2];
};

extern const uint32_t slot_transition_count;

/* Takes one event, and replaces slots->actions. Carry them all out before the next event. */
void slots_step(struct program_slots *slots, const struct slots_event *event);

#endif
