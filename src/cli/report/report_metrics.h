/* report_metrics.h - the metrics of a task over its steps, from whichever file has them. */
#ifndef LAUNCH_REPORT_METRICS_H
#define LAUNCH_REPORT_METRICS_H

#include <stdbool.h>

#include "cli/report/report_curve.h"
#include "cli/report/report_list.h"

/* Reads the metrics from the run directory `run`, skipping anything unreadable. clock receives
 * [time_ms, step] pairs. Set is_trainer if onward-train runs the task. */
void report_metrics_read(struct report_curves *curves, struct report_list *clock, const char *run,
                         bool is_trainer);

#endif
