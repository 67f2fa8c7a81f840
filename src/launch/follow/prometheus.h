/* prometheus.h - metrics.prom in the run directory: how the task stands, for the textfile collector
 * of Prometheus's node exporter. */
#ifndef LAUNCH_PROMETHEUS_H
#define LAUNCH_PROMETHEUS_H

#include "store/rundir/rundir.h"

/* Writes the metrics from status.json. A non-NULL state overrides the recorded state. Returns
 * false, leaving the old file, if there is no status yet or the write fails. No warning is given,
 * because a status that cannot be written has its own. */
bool prometheus_write(const struct rundir *rundir, const char *state);

#endif
