/* gang_logs.h - where a rank's output and error file go, and how its output is shown. */
#ifndef GANG_GANG_LOGS_H
#define GANG_GANG_LOGS_H

#include "apps/gang/gang.h"
#include "apps/gang/gang_tee.h"

enum gang_log { GANG_LOG_OUT, GANG_LOG_ERR, GANG_LOG_ERROR_FILE };

/* The files are in logs/ of the run directory. With --log-dir they follow torchrun's layout. */
void gang_log_path(const struct gang_settings *settings, const char *run,
                   const struct gang_order *order, enum gang_log log, char *path,
                   size_t path_bytes);

/* Begins to show a rank's output and errors, as far as the settings ask for that. */
void gang_logs_follow(const struct gang_settings *settings, const char *run,
                      const struct gang_order *order, struct gang_tee tees[2]);

/* Copies a template, and fills in ${local_rank}. With `all`, also the other names of a prefix. */
void gang_fill_names(const struct gang_settings *settings, const struct gang_order *order,
                     const char *template, bool all, char *text, size_t text_bytes);

#endif
