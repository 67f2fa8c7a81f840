/* farm_stream.h - follows the journal of a running farm, to show outputs and write result rows. */
#ifndef FARM_FARM_STREAM_H
#define FARM_FARM_STREAM_H

#include <limits.h>
#include <stdbool.h>

#include "apps/farm/journal/farm_log.h"
#include "apps/farm/journal/farm_print.h"
#include "cli/options/launch_options.h"
#include "cli/view/display.h"
#include "store/rundir/rundir.h"

struct farm_stream {
    const struct launch_options *options;
    const struct task_record *record;
    char base[PATH_MAX], run[PATH_MAX];
    bool in_order;
    bool has_looked; /* the stream saw the task running */
    bool reader_gone;
    uint64_t offset; /* the read position in the journal */
    int64_t start;   /* identifies this start of the launcher in the journal */
    /* The records being read belong to this start. `done` and `failed` count only such records. */
    bool is_own;
    uint32_t done, failed;
    uint32_t not_found; /* commands that exited with 127 */
    struct farm_print *print;
    struct farm_log *log;
    double look_s; /* the time of the next look at the journal */
};

void farm_stream_open(struct farm_stream *stream, const struct launch_options *options,
                      const struct task_record *record);
void farm_stream_close(struct farm_stream *stream);

/* Prints a bounded amount of new output; the next call prints more. Asks the task to stop if the
 * reader of the output has gone. */
void farm_stream_look(void *farm_stream, struct display *display);

/* Prints the remaining output after the task has ended. Returns false if some was not printed. */
bool farm_stream_finish(struct farm_stream *stream, bool is_complete);

/* Returns whether the --halt condition ended the task, and if so sets *exit_code. */
bool farm_stream_has_halted(const struct farm_stream *stream, int *exit_code);

#endif
