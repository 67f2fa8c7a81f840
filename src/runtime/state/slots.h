/* slots.h - the two slots of each array that is not ONWARD_ATOMIC. One holds the state after the
 * newest complete step; the next state is built in the other.
 *
 * If every array has slots, they are in a file of the local level (store's local.h), so the state
 * outlives the processes. Otherwise, or if that file cannot be made, the slots are in memory. */
#ifndef RUNTIME_SLOTS_H
#define RUNTIME_SLOTS_H

#include "runtime/member/handle.h"
#include "store/copies/local.h"

/* slots.c alone knows the fields. */
struct slots {
    struct local *local;  /* NULL before the first change */
    bool outlives;        /* the slots are in a file and hold the whole state */
    struct local *left;   /* the file that slots_leave wrote; NULL: none */
    bool has_step;        /* the program's memory is the state after complete_step */
    bool lost_initial;    /* the program's memory holds neither that state nor the initial values */
    int64_t step;         /* of the newest commit */
    bool has_step_before; /* the commit before was that of the step before */
    int64_t check_ns;     /* when to check next whether the file was removed */
};

/* Returns whether slots_create has made the slots. */
bool slots_are_there(const struct onward *ow);
/* Returns the file that holds the slots, or a zeroed struct if there is none. */
struct pages_file slots_file(const struct onward *ow);
/* Whether the program's memory is the state after complete_step. */
bool slots_have_step(const struct onward *ow);
/* Returns whether the program's initial values are gone and no valid state has replaced them. */
bool slots_lost_initial(const struct onward *ow);
/* Prepares this member to receive the state of `step`. If that will overwrite the only copy of its
 * own state, records that state as lost. is_of_memory: the new state comes from a member's memory.
 * is_initial: the new state is the initial values. */
void slots_expose(struct onward *ow, int64_t step, bool is_of_memory, bool is_initial);
/* Removes the state files of a process that computes wrong bits, so that no later start reads
 * them. */
void slots_disown(struct onward *ow);
/* Returns the ID of this task's state on this host. bytes needs room for ONWARD_MAX_ARRAYS sizes; a
 * sharded array gets 0. */
struct local_id slots_local_id(const struct onward *ow, uint64_t *bytes);

/* Returns true if no array is ONWARD_ATOMIC or sharded. The slots then keep the state after
 * complete_step through any failure. */
bool slots_have_all(const struct onward *ow);

/* Returns whether the running step has changed an array of the program. False without slots. */
bool slots_has_changed(const struct onward *ow, uint32_t array);

/* Creates the slots and fills them with the initial values, unless they exist. Not collective. */
int slots_create(struct onward *ow);
void slots_release(struct onward *ow);

/* Allocates receive buffers for the ONWARD_ATOMIC arrays, so that an interrupted change leaves the
 * state after complete_step intact. Returns false if memory is short or any array is sharded.
 * Incoming state then overwrites the program's memory. */
bool slots_keep_state(struct onward *ow);
/* Returns the buffer that receives an array during a change of the lineup. */
void *slots_incoming(struct onward *ow, uint32_t array);
/* Makes the received or written data the state after complete_step. */
void slots_commit(struct onward *ow);
/* Restores the state after complete_step in all arrays that are not ONWARD_ATOMIC. */
void slots_discard(struct onward *ow);

/* Returns whether the slots die with the processes, so that slots_leave is needed to keep the
 * state. */
bool slots_may_leave(const struct onward *ow);
/* Returns whether the slots are in a file that the next incarnation can find. */
bool slots_are_kept(const struct onward *ow);
/* Writes the state after complete_step to a file for the next start, if the slots die with the
 * processes. One member per host does this. If the write fails, the next start reads the
 * checkpoint. */
void slots_leave(struct onward *ow);

/* Removes older state files from this host, provided that the epoch's state outlives this process.
 * It does if the slots are in a file, or if it is in a checkpoint (is_saved). */
void slots_remove_older(const struct onward *ow, bool is_saved);
/* Removes the files that earlier incarnations left. Call this when a checkpoint is committed. */
void slots_saved(const struct onward *ow);

/* These return a checksum of a replicated array after complete_step, and after the step before.
 * Only an array of onward_protect keeps the step before; the result is 0 for any other. */
uint64_t slots_checksum(const struct onward *ow, uint32_t array);
uint64_t slots_checksum_before(const struct onward *ow, uint32_t array);

#endif
