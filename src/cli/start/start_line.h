/* start_line.h - applies the user's command line of mpirun to a task that is about to start. */
#ifndef LAUNCH_START_LINE_H
#define LAUNCH_START_LINE_H

#include "cli/options/launch_options.h"
#include "launch/hosts/allot.h"
#include "launch/mpirun/line.h"
#include "store/rundir/rundir.h"

/* Reads the record's line and the words of --mpirun-arg. Changes the record's hosts and workers to
 * what the line means. `command` says which mpirun runs the task, and how. */
int start_line_read(struct mpirun_line *line, const struct launch_options *options,
                    const struct command_settings *command, struct task_record *record,
                    struct error *error);

/* Returns whether every option of the line also works for a program that mpirun does not start. */
bool start_line_allows_resident(const struct mpirun_line *line);

/* Completes the allotment's command, whose hosts are known, and chooses the cores. A plain
 * program's command must consist of the path of onward-rank so far. */
int start_line_apply(struct mpirun_line *line, const struct launch_options *options,
                     const struct task_record *record, struct allotment *allotment,
                     struct error *error);

/* Begins to keep standard input for the programs of `onward run` and `gang`, in the claimed task. A
 * resume
 * (`again`) uses the input that the task has stored. */
int start_line_keep_input(const struct mpirun_line *line, const struct task_record *record,
                          const struct rundir *rundir, bool again, struct error *error);

#endif
