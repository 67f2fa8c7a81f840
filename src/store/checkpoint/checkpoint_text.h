/* checkpoint_text.h - reads the JSON text with which a Python program's kept state begins
 * (doc/developers/kept.md). */
#ifndef STORE_CHECKPOINT_TEXT_H
#define STORE_CHECKPOINT_TEXT_H

#include <jansson.h>

#include "store/checkpoint/checkpoint_part.h"

enum { KEPT_NO_ARRAY = -1 };

struct kept_text {
    const char *run;
    struct checkpoint_master master;
    int bytes_array, tail_array, shards_array; /* indices in the master, or KEPT_NO_ARRAY */
    json_t *head;           /* NULL: the checkpoint is of another kind of program */
    uint64_t tensors_begin; /* in kept.bytes */
};

/* On failure there is nothing to close. */
int kept_text_open(struct kept_text *kept, const char *run, int64_t step, struct error *error);
void kept_text_close(struct kept_text *kept);
int kept_text_open_shard(const struct kept_text *kept, uint32_t rank,
                         struct checkpoint_source *source, struct error *error);
/* Returns a number that is too large for any array if `value` is no count. */
uint64_t kept_text_count(const json_t *value);

#endif
