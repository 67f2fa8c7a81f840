/* checkpoint_list.h - which checkpoints and leftovers a run directory has. */
#ifndef STORE_CHECKPOINT_LIST_H
#define STORE_CHECKPOINT_LIST_H

#include <sys/stat.h>

#include "store/checkpoint/checkpoint.h"
#include "store/copies/saved.h"

/* Lists files of RUN/ckpt, as saved_list does. The list is empty after an error. */
int checkpoint_scan(const char *run, unsigned levels, struct saved_list *list, struct error *error);
/* Three parallel arrays, with one element per checkpoint. */
struct checkpoint_listing {
    struct checkpoint_entry *entries;
    struct checkpoint_shard **shards; /* NULL for an unreadable master */
    struct stat *masters;             /* taken before the read, to detect a replaced master */
    size_t count;
};
/* Lists a run's checkpoints; the caller frees *listing. Data on unchanged masters is moved out of
 * the earlier listing `known` (may be NULL) instead of being read again. */
int checkpoint_listing_make(const char *run, const char *task, struct checkpoint_listing *known,
                            struct checkpoint_listing **listing, struct error *error);

#endif
