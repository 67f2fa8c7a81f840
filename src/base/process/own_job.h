/* own_job.h - what a program without the launcher knows of its batch job. The launcher has
 * src/launch/batch instead. */
#ifndef BASE_PROCESS_OWN_JOB_H
#define BASE_PROCESS_OWN_JOB_H

#include <stdbool.h>

struct own_job {
    long long number;   /* of the job or its array, under Slurm, PBS or LSF; 0 outside of a job */
    long long element;  /* the index in that array, or -1 */
    long long requeues; /* as far as Slurm counts them */
};

struct own_job own_job_find(void);

/* Returns the time limit of a job of Slurm in seconds since 1970, or 0. This may ask Slurm. */
double own_job_end_time_s(void);

/* Returns true if Slurm says that this other job runs, or waits to run again. */
bool own_job_is_active(const struct own_job *other);

#endif
