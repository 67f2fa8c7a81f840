/* job_file.h - the file in a run directory that links the task to its batch job. */
#ifndef LAUNCH_JOB_FILE_H
#define LAUNCH_JOB_FILE_H

#include <stdbool.h>

#include "store/rundir/rundir.h"

/* The first fields are stored in the job file. The strings are borrowed. */
struct batch_job {
    const char *id;    /* The ID, such as 17, has only characters that are valid in a task name. */
    const char *alias; /* another ID of the job, such as 12_3 in an array, or NULL */
    const char *nodes; /* the node list in the system's notation, or NULL if unknown */
    const char *cluster; /* NULL: not known */

    /* The other fields are not stored. Each is NULL or 0 if it is unknown. */
    const char *name, *directory, *dependency; /* as the job was submitted */
    int restarts;                              /* its requeues so far; -1 if unknown */
    const char *start;                         /* differs between the allocations of one ID */
    double begin_s;                            /* of this allocation, in seconds since 1970 */
    int script_pid;                            /* the job script's process, if on this host */
    bool is_interactive;                       /* The job has no script. */
    bool is_in_step; /* The script has started this process through the system's launcher. */
    bool has_copies; /* A launcher has started this line several times, */
    int copy;        /* and this is one of them, counted from 0. */
};

/* Writes the job to file_name in the run directory. A failure is only printed, because it merely
 * prevents finding the task by job ID. */
void job_file_write(const struct rundir *rundir, const char *file_name,
                    const struct batch_job *job);

/* Copies the hosts of the task's latest job into text, in the batch system's notation. Returns
 * false if they are unknown or do not fit. */
bool job_file_hosts(const struct rundir *rundir, const char *file_name, char *text,
                    size_t text_bytes);

/* Finds the task in `base` whose job has the ID or alias `text`. A NULL base selects the default.
 * If several tasks match, the latest start wins. Returns false if none matches, or if `text` is
 * itself a task name. */
bool job_file_find(const char *base, const char *file_name, const char *text,
                   char task[RUNDIR_TASK_BYTES]);

#endif
