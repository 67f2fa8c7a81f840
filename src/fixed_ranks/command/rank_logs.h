/* rank_logs.h - where a rank's output and error file go, and how its output is shown. */
#ifndef FIXED_RANKS_RANK_LOGS_H
#define FIXED_RANKS_RANK_LOGS_H

#include "fixed_ranks/command/rank_settings.h"
#include "fixed_ranks/command/rank_tee.h"

enum rank_log { RANK_LOG_OUT, RANK_LOG_ERR, RANK_LOG_ERROR_FILE };

/* The files are in logs/ of the run directory. With --log-dir they follow torchrun's layout. */
void rank_log_path(const struct rank_settings *settings, const struct rank_order *order,
                   enum rank_log log, char *path, size_t path_bytes);

/* Begins to show a rank's output and errors, as far as the settings ask for that. */
void rank_logs_follow(const struct rank_settings *settings, const struct rank_order *order,
                      struct rank_tee tees[2]);

/* Copies a template, and fills in ${local_rank}. With `all`, also the other names of a prefix. */
void rank_fill_names(const struct rank_settings *settings, const struct rank_order *order,
                     const char *template, bool all, char *text, size_t text_bytes);

#endif
