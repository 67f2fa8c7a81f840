/* queue.h - hands out a farm's independent subtasks, and hands them out again after a loss.
 *
 * A subtask is open, given to one worker, or settled. A settled subtask is done, failed too often,
 * or poison: it killed its worker too often. Any subtask of a lost worker may have caused the loss,
 * so all of them become suspects. A suspect runs alone on its worker. A loss counts against a
 * subtask only if it ran alone.
 *
 * The caller numbers its workers, which are called slots here. Operations are O(1), except that a
 * loss takes O(subtasks of the worker). A subtask takes 12 bytes. */
#ifndef CORE_QUEUE_H
#define CORE_QUEUE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    QUEUE_MAX_SUBTASKS = 1 << 28,
    QUEUE_MAX_SLOTS = 1 << 16,
    QUEUE_MAX_TRIES = 200,
    QUEUE_MAX_LOSSES = 15
};

#define QUEUE_NONE UINT32_MAX

enum queue_state { QUEUE_OPEN, QUEUE_GIVEN, QUEUE_DONE, QUEUE_FAILED, QUEUE_POISON };

struct queue; /* opaque */

/* Every limit except `subtasks` must be at least 1. */
struct queue_limits {
    uint32_t subtasks, slots;
    uint32_t give;   /* subtasks that a slot may have at a time */
    uint32_t tries;  /* failed attempts before a subtask has failed */
    uint32_t losses; /* losses counted against a subtask before it is poison */
};

/* NULL when something is out of range or memory is short. */
struct queue *queue_create(const struct queue_limits *limits);
void queue_destroy(struct queue *queue);

/* Gives the next subtask to the slot, preferring returned subtasks. Returns false if the slot may
 * have none now. */
bool queue_give(struct queue *queue, uint32_t slot, uint32_t *subtask);

/* Marks the subtask as done. Returns false and changes nothing if the slot no longer has it, as
 * with a late result of a lost worker. */
bool queue_done(struct queue *queue, uint32_t slot, uint32_t subtask);

/* Counts an attempt that ended with an error while its worker survived. Returns as queue_done. */
bool queue_failed(struct queue *queue, uint32_t slot, uint32_t subtask);

/* Takes the subtask back without counting an attempt. Returns as queue_done. */
bool queue_return(struct queue *queue, uint32_t slot, uint32_t subtask);

/* Takes back all subtasks of a lost worker, and returns their number. *blamed (may be NULL) is the
 * subtask if there was exactly one, else QUEUE_NONE. */
uint32_t queue_lost(struct queue *queue, uint32_t slot, uint32_t *blamed);

/* Records that the slot already runs a subtask, which a previous controller gave it. Returns false
 * if the slot is full, or the subtask is not open or was given out by this queue. */
bool queue_hold(struct queue *queue, uint32_t slot, uint32_t subtask);

/* Applies a journal record to an open subtask. The tries and losses of several calls add up, and
 * settle the subtask at their limits. Returns false if the subtask is not open, or the queue has
 * begun to give out subtasks. */
bool queue_restore(struct queue *queue, uint32_t subtask, enum queue_state settled, uint32_t tries,
                   uint32_t losses);

/* These iterate over a slot's subtasks, ending with QUEUE_NONE. Call queue_next before removing the
 * current subtask. */
uint32_t queue_first(const struct queue *queue, uint32_t slot);
uint32_t queue_next(const struct queue *queue, uint32_t slot, uint32_t subtask);
uint32_t queue_slot_count(const struct queue *queue, uint32_t slot);

enum queue_state queue_state(const struct queue *queue, uint32_t subtask);
/* Counts the attempts that ended with an error, plus the worker deaths blamed on the subtask. */
uint32_t queue_attempts(const struct queue *queue, uint32_t subtask);
uint32_t queue_count(const struct queue *queue, enum queue_state state);
/* Returns whether every subtask is settled. */
bool queue_is_settled(const struct queue *queue);

/* Returns NULL if all invariants hold, or a text that names the broken one. */
const char *queue_check(const struct queue *queue);

#endif
