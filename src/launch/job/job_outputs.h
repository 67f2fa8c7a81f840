/* job_outputs.h - lets the outputs of a line outlive its job script's next run from the top.
 * doc/developers/outputs.md has the rules. The calls do nothing for a task outside of any job. */
#ifndef LAUNCH_JOB_OUTPUTS_H
#define LAUNCH_JOB_OUTPUTS_H

#include "launch/job/job_line.h"

/* Returns when the allocation has begun, and its nodes, each followed by a comma. */
double job_outputs_begin_s(void);
const char *job_outputs_nodes(void);

/* Returns false, with the reason, if the line of this complete task has to run again. */
bool job_outputs_hold(const struct launch_options *options, const struct job_book *book,
                      bool keeps_made_inputs, const struct rundir *rundir, struct error *reason);
/* Gives the files their folder's new name. */
void job_outputs_follow_names(const struct job_line *line, bool has_ended);

/* Call this once the task is open, and before its inputs are compared. It puts the outputs back,
 * but for those that the ranks do. */
int job_outputs_open(const struct launch_options *options, const struct task_record *record,
                     const struct job_line *line, const struct rundir *rundir, bool is_successor,
                     bool keeps_first_versions, struct error *error);
/* The task is about to run. */
void job_outputs_run(void);
/* Call this before the job may end. Unless another launcher has taken the task over, it keeps the
 * outputs as they now are. Later calls do nothing. */
void job_outputs_close(bool has_moved);
/* Call this after that. Returns whether onward sees which files the line's own processes write.
 * `has_written` then says whether they have written one that a later start may go on from. */
bool job_outputs_see_writes(bool *has_written);
/* Returns whether the task has ended for a changed input. */
bool job_outputs_are_refused(void);
/* The script goes on. The kept outputs are discarded once it has ended. */
void job_outputs_leave(void);

/* Returns whether the job of this task may still need its kept outputs. */
bool job_outputs_are_needed(const char *run);

#endif
