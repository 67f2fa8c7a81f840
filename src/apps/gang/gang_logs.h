/* gang_logs.h - where a rank's output and error file go, and how its output is shown. */
#ifndef GANG_GANG_LOGS_H
#define GANG_GANG_LOGS_H

#include "apps/gang/gang.h"

enum gang_log { GANG_LOG_OUT, GANG_LOG_ERR, GANG_LOG_ERROR_FILE };

/* The files are in logs/ of the run directory. With --log-dir they follow torchrun's layout. */
void gang_log_path(const struct gang_settings *settings, const char *run,
                   const struct gang_order *order, enum gang_log log, char *path,
                   size_t path_bytes);

/* Returns whether a stream is shown. If so, prefix receives the text before each line, or "". */
bool gang_log_is_shown(const struct gang_settings *settings, const struct gang_order *order,
                       enum gang_log log, char *prefix, size_t prefix_bytes);

/* Copies a template, and fills in ${local_rank}. With `all`, also the other names of a prefix. */
void gang_fill_names(const struct gang_settings *settings, const struct gang_order *order,
                     const char *template, bool all, char *text, size_t text_bytes);

#endif
