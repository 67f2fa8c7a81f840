/* slurm_give.c - shrinks the job by one host. A separate onward-host process asks Slurm, because
 * captured_run in the launcher would kill the running mpirun. */
#include <stdio.h>
#include <stdlib.h>

#include "base/say.h"
#include "core/place.h"
#include "launch/hosts/agent.h"
#include "launch/slurm/slurm.h"
#include "launch/slurm/slurm_ask.h"

static const double query_limit_s = 15, give_limit_s = 30;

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

int slurm_give_back(const char *host)
{
    struct hosts hosts = {.list = NULL};
    struct error error;
    char *left = NULL;
    if (!slurm_job()) {
        say("onward-host give-back: expected to run in a job of Slurm (SLURM_JOB_ID)");
        return EXIT_USAGE;
    }
    int code = slurm_ask_hosts(&hosts, &error); /* Slurm may have removed lost nodes. */
    if (code == ONWARD_OK && (!drop_host(&hosts, host) || hosts.count == 0))
        code = error_set(&error, ONWARD_ERR_INPUT, "host %.80s: expected one of several of job %s",
                         host, slurm_job_name());
    if (code == ONWARD_OK && !(left = hosts_text(&hosts)))
        code = error_set(&error, ONWARD_ERR_MEMORY, "hosts of the job: out of memory");
    if (code == ONWARD_OK)
        code = shrink(left, &error);
    if (code == ONWARD_OK)
        puts(left);
    free(left);
    hosts_clear(&hosts);
    return code == ONWARD_OK ? finish_output(0) : say_error(&error);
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
    char *const command[] = {(char *)places->program, (char *)"give-back", (char *)host, NULL};
    struct agent_call *call = calloc(1, sizeof *call);
    char line[AGENT_OUTPUT_BYTES];
    if (!call)
        return error_set(error, ONWARD_ERR_MEMORY, "host %.80s: out of memory", host);
    *call = (struct agent_call){.host = "localhost", .is_local = true};
    int code = agent_run(places->agent, command, call, 1, give_limit_s, AGENT_PATIENT, error);
    agent_last_line(call, line, sizeof line);
    if (code == ONWARD_OK && call->timed_out)
        code = error_set(error, ONWARD_ERR_TIMEOUT, "no answer in %g s", give_limit_s);
    else if (code == ONWARD_OK && call->status != 0)
        code = error_set(error, ONWARD_ERR_IO, "%.300s", line);
    free(call);
    return code == ONWARD_OK ? describe(line, error) : code;
}
