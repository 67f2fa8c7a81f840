/* checkpoint_list.h - which checkpoints and leftovers a run directory has. */
#ifndef STORE_CHECKPOINT_LIST_H
#define STORE_CHECKPOINT_LIST_H

#include <sys/stat.h>

#include "store/checkpoint/checkpoint.h"

struct step_list {
    int64_t *steps; /* newest first */
    size_t count;
};
/* Lists the steps N for which RUN/ckpt has a file "step-N" + ending. A missing directory gives an
 * empty list. The caller frees list->steps. */
int checkpoint_scan(const char *run, const char *ending, struct step_list *list,
                    struct error *error);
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
/* Parses a name of exactly the form "step-%08d" + ending. A NULL ending matches any. */
bool checkpoint_parse_name(const char *name, const char *ending, int64_t *step);

#endif
