/* weights.c - see weights.h. */
#include "fixed_ranks/member/weights.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/nan.h"
#include "fixed_ranks/member/protocol.h"

/* Without memory, this one snapshot counts as finite. */
void weights_take_message(struct weights *weights, const struct wire_message *message)
{
    if (message->head.kind == SCRIPT_NAN) {
        weights->nan_items = (uint64_t)message->head.a;
        snprintf(weights->nan_name, sizeof weights->nan_name, "%.63s", message->bytes);
    } else if (message->head.kind == SCRIPT_WEIGHTS) {
        weights_clear(weights);
        weights->formats = malloc(message->size + 1);
        weights->format_count = weights->formats ? message->size : 0;
        if (weights->formats)
            memcpy(weights->formats, message->bytes, message->size);
    }
}

/* A tensor's bit follows from its place among the weights, since other blobs come and go. */
uint64_t weights_find_nan(const struct weights *weights, const struct script_part *part)
{
    uint64_t found = weights->nan_items, place = 0;
    for (size_t i = 0; i < weights->format_count && i < part->blob_count; i++) {
        const struct script_blob *blob = &part->blobs[i];
        place += weights->formats[i] != NAN_NONE;
        if (blob->offset != 0 &&
            nan_is_in((const char *)part + blob->offset, blob->size, weights->formats[i]))
            found |= nan_bit(place);
    }
    return found;
}

void weights_clear(struct weights *weights)
{
    free(weights->formats);
    *weights = (struct weights){.formats = NULL};
}
