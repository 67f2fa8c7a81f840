/* farm_result.h - the table of a farm's results, from which all result files are written. */
#ifndef FARM_FARM_RESULT_H
#define FARM_FARM_RESULT_H

#include <stdint.h>

#include "apps/farm/farm.h"
#include "apps/farm/journal/journal_row.h"
#include "base/error.h"

enum farm_state { FARM_DONE = 1, FARM_FAILED, FARM_SET_ASIDE };

struct farm_columns {
    double *start_s, *run_s;
    int64_t *out_bytes, *err_bytes;
    int32_t *host; /* an index into farm_table.hosts */
    int32_t *exit_status, *signal, *attempts;
    int32_t *state; /* enum farm_state; 0: none yet */
};

struct farm_table {
    struct onward *ow; /* polled during long work; may be NULL */
    uint32_t rows;
    struct farm_columns columns;
    struct journal_hosts hosts;
    uint32_t counts[FARM_SET_ASIDE + 1]; /* by state */
    struct commands *commands;
};

/* farm_h5.c: result.h5 */
int farm_write_h5(struct farm_table *table, const char *run, const char *task, struct error *error);

/* Writes result.h5, results.tsv and summary.json from the journal, once all subtasks are settled.
 * With keep_order, also joins the outputs into the files stdout and stderr. */
int farm_write_results(struct onward *ow, const char *run, const char *task,
                       const struct farm_settings *settings, struct error *error);

#endif
