/* slurm.c - the allocation of Slurm.
 *
 * The job's environment lists the hosts. Each host is reached by its own job step, so losing one
 * host does not affect the other steps. The next incarnation starts new steps without waiting for
 * Slurm to notice the loss. */
#include "launch/slurm/slurm.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "host/setup/core_sets.h"
#include "launch/batch/ask.h"
#include "launch/slurm/slurm_ask.h"

enum { MAX_COUNT = 1000000 };

static const double fresh_s = 10;

const char *slurm_job(void)
{
    return batch_variable("SLURM_JOB_ID");
}

const char *slurm_job_name(void)
{
    static char name[64];
    const char *array = batch_variable("SLURM_ARRAY_JOB_ID"),
               *element = batch_variable("SLURM_ARRAY_TASK_ID");
    if (!slurm_job() || !array || !element)
        return slurm_job();
    snprintf(name, sizeof name, "%.31s_%.31s", array, element);
    return name;
}

bool slurm_is_inside(void)
{
    return slurm_job() != NULL;
}

/* Returns 0 if text is not a valid time. */
static double read_time_s(const char *text)
{
    char *end;
    double time_s = strtod(text, &end);
    return *end == '\0' && time_s > 0 && time_s < 1e11 ? time_s : 0;
}

/* Slurm before 23.02 does not set SLURM_JOB_END_TIME. The variable is also stale once the limit has
 * changed, so a late line of a job asks the controller too. */
double slurm_end_time_s(void)
{
    static double asked_s = -1;
    const char *text = batch_variable("SLURM_JOB_END_TIME"),
               *begin = batch_variable("SLURM_JOB_START_TIME");
    if (!slurm_is_inside())
        return 0;
    if (text && (!begin || clock_since_1970_s() < read_time_s(begin) + fresh_s))
        return read_time_s(text);
    if (asked_s < 0)
        asked_s = read_time_s(slurm_ask_end_time());
    return asked_s > 0 || !text ? asked_s : read_time_s(text);
}

/* Reads a positive number and advances *text past it. Returns 0 if there is no valid number. */
static uint32_t take_count(const char **text)
{
    uint32_t count = 0;
    while (**text >= '0' && **text <= '9' && count <= MAX_COUNT)
        count = count * 10 + (uint32_t)(*(*text)++ - '0');
    return count <= MAX_COUNT ? count : 0;
}

/* Parses N or N(xM) into *count and *times. M defaults to 1. */
static bool take_item(const char **text, uint32_t *count, uint32_t *times)
{
    *times = 1;
    *count = take_count(text);
    if (*count == 0)
        return false;
    if (strncmp(*text, "(x", 2) == 0) {
        *text += 2;
        *times = take_count(text);
        if (*times == 0 || *(*text)++ != ')')
            return false;
    }
    if (**text == ',')
        return *++*text != '\0';
    return **text == '\0';
}

/* Returns false if text is malformed or has more than `count` entries, the capacity of `slots`. */
static bool read_counts(const char *text, uint32_t *slots, uint32_t count, uint32_t *known)
{
    uint32_t slots_each, times;
    for (*known = 0; *text;) {
        if (!take_item(&text, &slots_each, &times) || times > count - *known)
            return false;
        for (uint32_t i = 0; i < times; i++)
            slots[(*known)++] = slots_each < HOSTS_MAX_SLOTS ? slots_each : HOSTS_MAX_SLOTS;
    }
    return true;
}

int slurm_take_counts(const char *text, const char *where, struct hosts *hosts, struct error *error)
{
    uint32_t known, *slots = malloc((hosts->count + 1) * sizeof *slots);
    if (!slots)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", where);
    bool fits = read_counts(text, slots, hosts->count, &known) && known == hosts->count;
    for (uint32_t i = 0; fits && i < known; i++)
        hosts->list[i].slots = slots[i];
    free(slots);
    if (fits)
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_INPUT,
                     "%s: \"%.80s\": expected a number of tasks, as in 2(x3),1, for each of the %u "
                     "hosts of SLURM_JOB_NODELIST",
                     where, text, hosts->count);
}

/* Without a task count Slurm assumes one task per CPU, which at most sites is a hardware thread. A
 * worker needs a whole core, so all slots are divided by this host's CPUs per core. */
static void count_by_cores(struct hosts *hosts)
{
    const char *text = batch_variable("SLURM_CPUS_ON_NODE");
    uint32_t cores = core_sets_count_cores(), cpus = text ? take_count(&text) : 0;
    for (uint32_t i = 0; cores > 0 && cpus > cores && i < hosts->count; i++) {
        uint32_t slots = hosts->list[i].slots / (cpus / cores);
        hosts->list[i].slots = slots > 0 ? slots : 1;
    }
}

int slurm_hosts(bool by_cpus, struct hosts *hosts, struct error *error)
{
    static const char *const counts[] = {"SLURM_TASKS_PER_NODE", "SLURM_JOB_CPUS_PER_NODE"};
    const char *list = batch_variable("SLURM_JOB_NODELIST"),
               *parts = batch_variable("SLURM_HET_SIZE");
    *hosts = (struct hosts){.list = NULL};
    if (parts)
        return error_set(
            error, ONWARD_ERR_INPUT,
            "SLURM_HET_SIZE=%.20s: job %s of Slurm is heterogeneous: expected a job of "
            "one part, without --het-group or `#SBATCH hetjob'",
            parts, slurm_job());
    if (!list)
        return error_set(error, ONWARD_ERR_INPUT,
                         "SLURM_JOB_NODELIST is not set: expected the hosts of job %s of Slurm",
                         slurm_job());
    int code = hosts_parse_list(list, "SLURM_JOB_NODELIST", hosts, error);
    const char *name = batch_variable(counts[0]) && !by_cpus ? counts[0] : counts[1];
    if (code == ONWARD_OK && batch_variable(name))
        code = slurm_take_counts(batch_variable(name), name, hosts, error);
    if (code != ONWARD_OK)
        hosts_clear(hosts);
    else if (!by_cpus && !batch_variable("SLURM_NTASKS") &&
             !batch_variable("SLURM_NTASKS_PER_NODE") && !batch_variable("SLURM_CPUS_PER_TASK"))
        count_by_cores(hosts);
    return code;
}

int slurm_check_job(struct error *error)
{
    const char *state = slurm_ask_state();
    if (!state || !strcmp(state, "RUNNING"))
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_INPUT,
                     "SLURM_JOB_ID: job %s of Slurm is %s: expected one that runs",
                     slurm_job_name(), state);
}
