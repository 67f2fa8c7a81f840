/* farm_log.h - writes a row for each command as it ends, to the run directory's results.tsv and to
 * the --joblog file. At its end, the task rewrites results.tsv in command order. */
#ifndef FARM_FARM_LOG_H
#define FARM_FARM_LOG_H

#include <stdbool.h>

#include "apps/farm/journal/journal.h"

struct farm_log;

/* `joblog` is a path or NULL. Returns NULL if memory runs out or no file can be written. */
struct farm_log *farm_log_create(const char *run, const char *joblog);
void farm_log_destroy(struct farm_log *log); /* NULL is allowed */
/* Call this for every record of the journal, in order. */
void farm_log_take(struct farm_log *log, const struct journal_record *record);
void farm_log_flush(struct farm_log *log);

/* Returns whether the file is safe to overwrite: it is missing, empty, or an earlier joblog. */
bool farm_log_may_replace(const char *joblog);

#endif
