/* nan_look.h - a worker looks for NaN in its part of the state, and tells the controller.
 *
 * The thread that writes a checkpoint looks at protected arrays. Trainings often diverge early, so
 * the worker itself also looks 0, 1, 2, 4, ... steps after its start. A script's member looks at
 * the weights in each copy, and the block looks at its numbers as it saves them. */
#ifndef RUNTIME_NAN_LOOK_H
#define RUNTIME_NAN_LOOK_H

#include "runtime/member/messages.h"

struct nan_look {
    int64_t step;    /* of the newest look; 0: none */
    uint64_t arrays; /* in which it has found NaN, by nan_bit */
    bool is_told;    /* The controller of this lineup knows these bits. */
    int64_t first_step, next_step;
};

/* Takes the result of a look at the state after `step`. `name` is that of an array with NaN. */
void nan_look_note(struct onward *ow, int64_t step, uint64_t arrays, const char *name);
/* Call this between two steps. */
void nan_look_at_arrays(struct onward *ow);
/* Puts what is known of the checkpoint's state into its MESSAGE_SHARD. Call the first as the
 * checkpoint is taken, and the second once message->shard is filled. */
void nan_look_begin_shard(struct onward *ow, struct message *message);
void nan_look_end_shard(struct onward *ow, struct message *message);

#endif
