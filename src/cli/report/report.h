/* report.h - what `onward report' puts into its page. */
#ifndef LAUNCH_REPORT_H
#define LAUNCH_REPORT_H

#include <jansson.h>
#include <stdio.h>

#include "cli/verbs/standing.h"
#include "store/rundir/rundir.h"

/* Collects the facts for the page from a task's run directory. */
int report_task(const struct rundir *rundir, const struct standing *standing, json_t **task,
                struct error *error);

/* Writes the whole page with data embedded. Returns false if the data cannot be embedded or the
 * write fails. */
bool report_write_page(FILE *file, const json_t *data);

#endif
