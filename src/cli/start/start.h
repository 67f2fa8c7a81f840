/* start.h - turns the launch options into a supervised task. */
#ifndef LAUNCH_START_H
#define LAUNCH_START_H

#include "cli/options/launch_options.h"
#include "launch/hosts/places.h"
#include "store/rundir/rundir.h"

/* Starts the task of record, or continues it if it exists. Returns the exit status when the task
 * ends. The record's strings are borrowed. Set `again` for a resume, which never creates a task. */
int start_task(const struct launch_options *options, struct task_record *record, bool again);

/* Opens the hosts that the record names, or else this machine alone. keeper is the path of
 * onward-keeper. The strings are borrowed. */
int start_open_places(struct places *places, const struct task_record *record, const char *base,
                      const char *keeper, struct error *error);

#endif
