/* journal_again.h - removes failed commands from a farm's journal, so that they run again. */
#ifndef FARM_JOURNAL_AGAIN_H
#define FARM_JOURNAL_AGAIN_H

#include <stdint.h>

#include "base/error.h"

/* Replaces the journal at path, atomically, by one without the subtasks that failed or were set
 * aside. *dropped counts those subtasks; if it is 0, nothing changed. *settled counts the settled
 * subtasks that remain. Only the task's owner may call this, and only while no member is alive. */
int journal_reopen_failed(const char *path, uint32_t subtask_count, uint32_t *dropped,
                          uint32_t *settled, struct error *error);

#endif
