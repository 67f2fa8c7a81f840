/* job.h - the batch job around a task: its nodes, and the times at which its script has run.
 *
 * A file's times tell who has changed it. The script runs from the line's end to the end of that
 * allocation, and again from the beginning of the next one. A change in between is a person's. */
#ifndef FILES_JOB_H
#define FILES_JOB_H

#include "base/job_files.h"
#include "preload/files/line.h"
#include "preload/files/process.h"

/* Writes the path of a name in RUN/files/job. */
bool job_path(char *path, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* The launcher sets files.job by the first call, and stores it for the ranks by the second. */
void job_describe(const struct line_call *call);
bool job_publish(void);
/* Sets files.job to what the launcher has published. */
void job_load(void);

/* The script may change the outputs from now on, or else they have been put back. */
void job_mark_left(void);
void job_mark_restored(void);

/* Returns a file's time by the clock of the hosts. `host` is as in an entry. */
int64_t job_time_ns(struct timespec time, uint64_t host);
/* Returns whether the job script, or a command of the job step, has made a change at that time. */
bool job_is_by_script(struct timespec time, uint64_t host);

/* Returns whether this start follows a failure within the allocation, or the launcher's death. */
bool job_may_have_lost_node(void);

/* Returns the job's nodes, each followed by a comma. */
const char *job_nodes(void);
int job_own_node(void);
/* Notes the node on which this rank has begun. The script looks there for the rank's outputs. */
void job_note_node(void);
int job_node_of(int rank);

/* Applies the new names that the script has given to its folders. */
void job_rename(char *path);

#endif
