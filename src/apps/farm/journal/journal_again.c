/* journal_again.c - see journal_again.h. The journal is read twice: first to find the failed
 * subtasks, then to copy the rest. */
#include "apps/farm/journal/journal_again.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "apps/farm/journal/journal_tally.h"

struct reopening {
    struct journal_tally tally;
    struct journal *journal; /* the replacement journal */
    int code;
    struct error *error;
};

static void copy(void *context, const struct journal_record *record)
{
    struct reopening *reopening = context;
    if (reopening->code != ONWARD_OK ||
        (record->kind >= JOURNAL_DONE && reopening->tally.kinds[record->subtask] > JOURNAL_DONE))
        return;
    reopening->code = journal_add(reopening->journal, record, reopening->error);
}

static int write_rest(struct reopening *reopening, const char *path, uint32_t subtask_count)
{
    char temporary[4096];
    struct error *error = reopening->error;
    int length = snprintf(temporary, sizeof temporary, "%s.again", path);
    if (length < 0 || (size_t)length >= sizeof temporary)
        return error_set(error, ONWARD_ERR_ARGUMENT, "%.200s...: the path is too long", path);
    unlink(temporary); /* an interrupted attempt may have left this file */
    int code = journal_open(temporary, subtask_count, &reopening->journal, error);
    if (code == ONWARD_OK)
        code = journal_read(path, subtask_count, copy, reopening, NULL, error);
    if (code == ONWARD_OK)
        code = reopening->code;
    if (code == ONWARD_OK)
        code = journal_flush(reopening->journal, error);
    if (code == ONWARD_OK)
        code = journal_sync(reopening->journal, error);
    journal_close(reopening->journal);
    if (code == ONWARD_OK && rename(temporary, path) != 0)
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    if (code != ONWARD_OK)
        unlink(temporary);
    return code;
}

int journal_reopen_failed(const char *path, uint32_t subtask_count, uint32_t *dropped,
                          uint32_t *settled, struct error *error)
{
    struct reopening reopening = {.error = error};
    int code = journal_tally_read(&reopening.tally, path, subtask_count, error);
    if (code == ONWARD_OK && reopening.tally.failed > 0)
        code = write_rest(&reopening, path, subtask_count);
    *dropped = reopening.tally.failed;
    *settled = reopening.tally.done;
    journal_tally_clear(&reopening.tally);
    return code;
}
