/* journal_tally.h - sums up the records of a farm's journal: how each subtask ended, and how much
 * output it has. A subtask's first final record counts, and later records are ignored. */
#ifndef FARM_JOURNAL_TALLY_H
#define FARM_JOURNAL_TALLY_H

#include "apps/farm/journal/journal.h"

struct journal_tally {
    unsigned char *kinds;  /* the kind of each subtask's final record, or 0 */
    uint64_t *sizes[2];    /* the bytes of stdout and stderr of each subtask's newest attempt */
    uint32_t done, failed; /* subtasks that were set aside count as failed */
};

/* Returns false if memory runs out. Call journal_tally_clear in either case. */
bool journal_tally_start(struct journal_tally *tally, uint32_t subtask_count);
void journal_tally_clear(struct journal_tally *tally);
/* Takes the next record. Returns true if the record settles its subtask. */
bool journal_tally_take(struct journal_tally *tally, const struct journal_record *record);
/* Starts a tally, and takes all records of the journal at path. */
int journal_tally_read(struct journal_tally *tally, const char *path, uint32_t subtask_count,
                       struct error *error);

#endif
