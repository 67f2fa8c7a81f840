/* copies.h - node-local copies of sharded state.
 *
 * All workers write their shards to the node-local directory at the same steps. The copies of one
 * step form a set. A change of the lineup restores the state from the newest complete set.
 *
 * Before writing, the workers agree on an interval that keeps the cost small. Afterwards they check
 * together whether every copy was written and has reached the next host. Only then are older sets
 * removed, so one complete set always exists. Slow transfers can keep more than two small sets
 * alive.
 *
 * If core/cadence.h says so, a set follows each step instead. Its transfer overlaps the next step,
 * and the workers then wait for its end. A step counts only once its set has arrived.
 *
 * Sets of earlier epochs stay until this epoch has a complete set, or room runs out. copies_room.h
 * decides whether the sets lie in memory, on the local disk, or nowhere. */
#ifndef RUNTIME_COPIES_H
#define RUNTIME_COPIES_H

#include "core/cadence.h"
#include "runtime/member/handle.h"
#include "runtime/state/copies_files.h"
#include "runtime/state/copies_flight.h"
#include "runtime/state/copies_room.h"
#include "store/checkpoint/copy.h"

/* This worker's measurements since the newest set was due. */
struct copies_times {
    int64_t step_ns;
    int64_t work_ns;      /* spent on files and on the agreement after the write */
    int64_t processor_ns; /* the partner's processor time when the set was due */
    int64_t wait_ns;      /* when the wait for the transfer began; 0: no wait */
};

/* The readings at a script's newest copy. */
struct copies_clocks {
    int64_t wall_ns, idle_ns, partner_ns;
};

/* This worker's schedule and record of copies. Only the files copies*.c use the fields. */
struct copies {
    int64_t next_step;    /* when to write next */
    bool awaits_pages;    /* The set that was due is put off, until all workers have its pages. */
    int64_t failed_step;  /* The start before got so far. A bug will end this one there too. */
    int64_t whole_step;   /* this epoch's newest complete set; -1: none */
    int64_t newest_step;  /* the newest copy, until all workers agree on it; -1: none */
    int64_t written_step; /* the newest copy, also an extra one, until then; -1: none */
    bool has_failed;      /* this worker could not write its newest copy */
    int64_t settle_step;  /* when the workers next agree on the newest copy's outcome */
    int64_t settle_wait;
    struct copy_id from;          /* the set that the epoch began from; shard_count 0: none */
    bool is_swept;                /* all sets of earlier epochs are removed */
    bool has_newer_set;           /* except for one of a step that this epoch has not reached */
    bool is_trimmed;              /* earlier epochs' sets are removed, except `from` */
    int64_t interval;             /* steps between two copies */
    int64_t begin_ns, begin_step; /* start of the current interval */
    int64_t cost_ns, measured_ns; /* of a copy: as it counts, and as the newest one took */
    struct cadence_costs costs;   /* these two in place of cost_ns, for a lent state */
    struct copies_clocks clocks;
    /* of all starts, as if they had run without a pause */
    int64_t failures, observed_since_ns;
    bool is_off;        /* the hosts have no room for copies */
    uint64_t bytes;     /* of this worker's copies in one set */
    int64_t saved_step; /* step of the newest commit that this worker knows of; or -1 */
    struct flight flight;
    struct copies_room room;
    struct cadence cadence;
    struct copies_times times;
    int64_t ordered_step;  /* step of the copy for a planned change; -1: none */
    int64_t hold_until_ns; /* limit of the wait for that change; 0: no wait */
};

/* Call this when an epoch opens with the state of complete_step. `from` is the set that supplied
 * the state. The field shard_count is 0 if the state did not come from copies. is_first marks this
 * member's first epoch. */
void copies_opened(struct onward *ow, const struct copy_id *from, int64_t steps_lost,
                   bool is_first);
/* Writes this worker's copy if one is due, and removes obsolete sets. All workers call this between
 * steps. Returns true if they must wait for a transfer, and call again. Check transport_loss_seen
 * afterwards. */
bool copies_step(struct onward *ow);
/* Collective. Writes a set of complete_step, unless it has one. Transfers are not waited for. */
void copies_write_now(struct onward *ow);
/* Returns whether copies_step is about to write a copy. */
bool copies_are_due(const struct onward *ow);
/* Returns whether a copy of so many bytes is put off while a thread reserves its pages. */
bool copies_may_await_pages(const struct onward *ow, uint64_t bytes);
/* Leaves the time until now out of the measured steps, as after a program's setup. */
void copies_restart_clock(struct onward *ow);
/* Makes a copy due at complete_step. All workers have to call this, and the next function, alike.
 */
void copies_advance(struct onward *ow);
void copies_follow_plan(struct onward *ow, enum storage_plan plan);
/* Removes the sets of earlier epochs, but for the one that this epoch still depends on. */
void copies_trim(struct onward *ow);

/* All workers know the same of this. */
struct copies_outlook {
    int64_t own_step;  /* of the newest set that outlives the processes; -1: none */
    int64_t sent_step; /* of the newest set that outlives a host; -1: none */
    int64_t interval;
    bool is_each_step, has_partners;
    bool has_earlier_sets; /* the set of an earlier epoch may still take its room */
};
struct copies_outlook copies_outlook(const struct onward *ow);
/* Returns the newest step that counts and whose set all workers have written, or else 0. Returns -1
 * unless this member is a worker with shards. */
int64_t copies_counted_step(const struct onward *ow);

/* Writes this worker's copy of complete_step for a change, unless that step is stored already.
 * Local. An error is logged. */
int copies_write_extra(struct onward *ow);
/* Orders an extra copy at `step`, which a planned change needs. */
void copies_order(struct onward *ow, int64_t step);
/* Writes the ordered copy when it is due, and tells the controller. Call this between steps.
 * Returns true while the worker must wait for the change. */
bool copies_hold(struct onward *ow);
/* Describes the running transfer to the partner. */
struct run_flight copies_flight(const struct onward *ow);
/* Lists this host's copies for a change. The caller frees *ids. */
void copies_find(struct onward *ow, struct copy_id **ids, uint32_t *count);
/* Records that the checkpoint of `step` is committed. */
void copies_note_saved(struct onward *ow, int64_t step);

/* The set that a change restores, and this member's part in restoring it. */
struct copies_plan {
    struct copy_id state;   /* identifies the set; its field `shard` is ignored */
    const int32_t *holders; /* for each shard, its holder's rank in the candidate */
    const struct seats *seats;
    int rank;        /* of this member in the candidate */
    int lineup_rank; /* -1: this member only supplies copies */
    uint32_t size;   /* of the lineup */
};
/* Loads a set into the incoming buffers. Every member takes part. ERR_LOST means that the exchange
 * broke off. After any other error no member is left waiting, and ow->error has the reason.
 *
 * Damaged copies are removed, and unreadable ones are noted as unread. ERR_NOT_FOUND means that
 * another member of this host removed the copy first. ERR_INPUT means that the program's arrays or
 * layouts do not match the copies, which then stay. */
int copies_bring(struct onward *ow, const struct copies_plan *plan);
/* The same for the ranks' own states (own_state.h). */
int copies_bring_own(struct onward *ow, const struct copies_plan *plan);
/* `a` and `b` are ranks in the candidate. */
bool copies_plan_shares_host(const struct copies_plan *plan, int a, int b);

#endif
