/* journal_tally.c - see journal_tally.h. */
#include "apps/farm/journal/journal_tally.h"

#include <stdlib.h>

bool journal_tally_start(struct journal_tally *tally, uint32_t subtask_count)
{
    size_t room = subtask_count ? subtask_count : 1;
    *tally = (struct journal_tally){
        .kinds = calloc(room, 1),
        .sizes = {calloc(room, sizeof(uint64_t)), calloc(room, sizeof(uint64_t))}};
    return tally->kinds && tally->sizes[0] && tally->sizes[1];
}

void journal_tally_clear(struct journal_tally *tally)
{
    free(tally->kinds);
    free(tally->sizes[0]);
    free(tally->sizes[1]);
}

bool journal_tally_take(struct journal_tally *tally, const struct journal_record *record)
{
    if (record->kind < JOURNAL_DONE || record->kind == JOURNAL_LOST ||
        tally->kinds[record->subtask])
        return false;
    if (record->kind != JOURNAL_POISON) {
        tally->sizes[0][record->subtask] = record->out_bytes;
        tally->sizes[1][record->subtask] = record->err_bytes;
    }
    if (record->kind == JOURNAL_TRIED)
        return false;
    tally->kinds[record->subtask] = record->kind;
    tally->done += record->kind == JOURNAL_DONE;
    tally->failed += record->kind != JOURNAL_DONE;
    return true;
}

static void visit(void *tally, const struct journal_record *record)
{
    journal_tally_take(tally, record);
}

int journal_tally_read(struct journal_tally *tally, const char *path, uint32_t subtask_count,
                       struct error *error)
{
    if (!journal_tally_start(tally, subtask_count))
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", path);
    return journal_read(path, subtask_count, visit, tally, NULL, error);
}
