/* weights.h - finds NaN in a rank's snapshot. A script only says where its weights lie, so that the
 * member can look while the training goes on. The block has looked at its own items. */
#ifndef FIXED_RANKS_WEIGHTS_H
#define FIXED_RANKS_WEIGHTS_H

#include "host/programs/wire.h"
#include "store/checkpoint/script_part.h"

struct weights {
    unsigned char *formats; /* as in SCRIPT_WEIGHTS */
    size_t format_count;
    uint64_t nan_items; /* as in SCRIPT_NAN */
    char nan_name[64];
};

/* Accepts any message of the rank. */
void weights_take_message(struct weights *weights, const struct wire_message *message);
/* Returns the tensors or items with NaN, by nan_bit. An omitted blob is left to the rank that
 * stores it. The part must be whole. */
uint64_t weights_find_nan(const struct weights *weights, const struct script_part *part);
void weights_clear(struct weights *weights);

#endif
