/* slurm_give.c - shrinks the job by one host. */
#include <stdlib.h>

#include "core/place.h"
#include "launch/slurm/slurm.h"
#include "launch/slurm/slurm_ask.h"

static const double query_limit_s = 15;

static bool drop_host(struct hosts *hosts, const char *host)
{
    for (uint32_t i = 0; i < hosts->count; i++)
        if (place_same_host(hosts->list[i].name, host)) {
            hosts->list[i] = hosts->list[--hosts->count];
            return true;
        }
    return false;
}

/* scontrol leaves resize scripts in its working directory, so it runs in a temporary one. */
static int shrink(const char *left, struct error *error)
{
    static const char script[] = "d=$(mktemp -d) && cd \"$d\" || exit 1\n"
                                 "scontrol update JobId=\"$1\" NodeList=\"$2\"; code=$?\n"
                                 "cd / && rm -rf \"$d\"; exit $code";
    static struct captured_result result;
    char *const command[] = {
        (char *)"sh", (char *)"-c", (char *)script, (char *)"sh", (char *)slurm_job_name(),
        (char *)left, NULL};
    if (slurm_ask(command, query_limit_s, &result))
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_IO, "scontrol update NodeList=%.100s: %.300s", left,
                     result.error_line);
}

/* Puts the remaining hosts into the environment, and removes the per-host counts, which are stale
 * now. */
static int describe(const char *left, struct error *error)
{
    if (setenv("SLURM_JOB_NODELIST", left, 1) == 0 && unsetenv("SLURM_TASKS_PER_NODE") == 0 &&
        unsetenv("SLURM_JOB_CPUS_PER_NODE") == 0)
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_MEMORY, "hosts of the job: out of memory");
}

int slurm_give_host(const struct places *places, const char *host, struct error *error)
{
    struct hosts hosts = {.list = NULL};
    char *left = NULL;
    (void)places;
    int code = slurm_ask_hosts(&hosts, error); /* Slurm may have removed lost nodes. */
    if (code == ONWARD_OK && (!drop_host(&hosts, host) || hosts.count == 0))
        code = error_set(error, ONWARD_ERR_INPUT, "host %.80s: expected one of several of job %s",
                         host, slurm_job_name());
    if (code == ONWARD_OK && !(left = hosts_text(&hosts)))
        code = error_set(error, ONWARD_ERR_MEMORY, "hosts of the job: out of memory");
    if (code == ONWARD_OK)
        code = shrink(left, error);
    if (code == ONWARD_OK)
        code = describe(left, error);
    free(left);
    hosts_clear(&hosts);
    return code;
}
