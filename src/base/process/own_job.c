/* own_job.c - see own_job.h. */
#include "base/process/own_job.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/match.h"
#include "base/process/child.h"

enum { ANSWER_BYTES = 4096 };

static const double answer_limit_s = 10, fresh_s = 10;

static long long read_number(const char *name, long long otherwise)
{
    const char *text = getenv(name);
    return text && *text >= '0' && *text <= '9' ? strtoll(text, NULL, 10) : otherwise;
}

/* The ID of PBS begins with the number, as in 4711[3].server. LSF gives the index 0 to a job that
 * is no array. */
struct own_job own_job_find(void)
{
    long long slurm = read_number("SLURM_JOB_ID", 0), pbs = read_number("PBS_JOBID", 0),
              lsf = read_number("LSB_JOBID", 0), index = read_number("LSB_JOBINDEX", 0);
    if (slurm > 0)
        return (struct own_job){read_number("SLURM_ARRAY_JOB_ID", slurm),
                                read_number("SLURM_ARRAY_TASK_ID", -1),
                                read_number("SLURM_RESTART_COUNT", 0)};
    if (pbs > 0)
        return (struct own_job){pbs, read_number("PBS_ARRAY_INDEX", read_number("PBS_ARRAYID", -1)),
                                0};
    return (struct own_job){lsf, lsf > 0 && index > 0 ? index : -1, 0};
}

/* Returns the text behind `key` in Slurm's record of the job, or "". The user's program shares this
 * process, so captured_run, which adopts and kills orphans, is not for here. */
static const char *ask_slurm(const struct own_job *job, const char *key, char answer[ANSWER_BYTES])
{
    char id[48];
    struct child child;
    if (read_number("SLURM_JOB_ID", 0) == 0)
        return "";
    snprintf(id, sizeof id, job->element < 0 ? "%lld" : "%lld_%lld", job->number, job->element);
    const char *const command[] = {"env", "SLURM_TIME_FORMAT=%s", "scontrol", "show", "job", id,
                                   NULL};
    if (child_start(&child, (char *const *)command, NULL) != ONWARD_OK)
        return "";
    child_finish(&child, answer_limit_s); /* The answer fits into the pipe. */
    answer[child_read(&child.output, answer, ANSWER_BYTES - 1)] = '\0';
    child_close(&child);
    const char *found = strstr(answer, key);
    return found ? found + strlen(key) : "";
}

/* Slurm before 23.02 lacks the variables, and they miss a limit that was changed later. */
double own_job_end_time_s(void)
{
    char answer[ANSWER_BYTES];
    struct own_job job = own_job_find();
    double end_s = (double)read_number("SLURM_JOB_END_TIME", 0);
    if (end_s > 0 &&
        clock_since_1970_s() < (double)read_number("SLURM_JOB_START_TIME", 0) + fresh_s)
        return end_s;
    const char *text = ask_slurm(&job, " EndTime=", answer);
    return *text ? strtod(text, NULL) : end_s; /* A job without a limit has "Unknown". */
}

bool own_job_is_active(const struct own_job *other)
{
    static const char *const states[] = {"RUNNING", "PENDING",     "SUSPENDED",
                                         "REQUEUE", "CONFIGURING", NULL};
    char answer[ANSWER_BYTES];
    return begins_with_any(ask_slurm(other, " JobState=", answer), states);
}
