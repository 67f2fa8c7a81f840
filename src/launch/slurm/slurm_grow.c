/* slurm_grow.c - lists, submits and cancels the jobs of a growing task (struct batch_growing).
 *
 * Slurm's queue is the only record of these jobs, so a launcher that takes over knows them too. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "base/say.h"
#include "host/keeper/channel.h"
#include "launch/batch/batch.h"
#include "launch/mpirun/environment.h"
#include "launch/slurm/slurm.h"
#include "launch/slurm/slurm_ask.h"

static const double command_limit_s = 60;

static struct captured_result result;

struct names {
    char job[RUNDIR_TASK_BYTES + 16], script[PATH_MAX], user[16];
};

static bool find_names(const struct batch_family *family, struct names *names, struct error *error)
{
    const char *run = rundir_path(family->rundir);
    uint64_t number;
    if (rundir_number(family->rundir, &number, error) != ONWARD_OK)
        return false;
    snprintf(names->job, sizeof names->job, "%.63s.%08" PRIx32, strrchr(run, '/') + 1,
             (uint32_t)number);
    snprintf(names->user, sizeof names->user, "%u", (unsigned)getuid());
    return file_join(names->script, sizeof names->script, run, "job.sh", error) == ONWARD_OK;
}

static bool run(const char *const *command, struct error *error)
{
    if (slurm_ask((char *const *)command, command_limit_s, &result))
        return true;
    error_set(error, ONWARD_ERR_IO, "%s: %.400s", command[0], result.error_line);
    return false;
}

/* Each job gets an IMEX channel of its own, yet NCCL would use NVLink between all nodes of a rack.
 */
static void prepare(void)
{
    const char *command[] = {"sh", "-c", "scontrol show config | grep '^SwitchType.*nvidia_imex'",
                             NULL};
    if (!getenv("NCCL_MNNVL_ENABLE") && run(command, NULL) &&
        setenv("NCCL_MNNVL_ENABLE", "0", 0) == 0)
        say("--grow: nodes of different jobs cannot share NVLink here, so NCCL_MNNVL_ENABLE is 0");
}

static bool enrol(const struct batch_family *family, struct error *error)
{
    struct names names;
    char id[80], name[sizeof names.job + 16];
    if (!find_names(family, &names, error))
        return false;
    snprintf(id, sizeof id, "JobId=%.64s", slurm_job());
    snprintf(name, sizeof name, "JobName=%s", names.job);
    return run((const char *[]){"scontrol", "write", "batch_script", slurm_job(), names.script,
                                NULL},
               error) &&
           run((const char *[]){"scontrol", "update", id, name, NULL}, error);
}

static bool list_in(const struct names *names, const char *states, struct error *error)
{
    static const char fields[] =
        "JobID: ,StateCompact: ,NumNodes: ,MaxNodes: ,StartTime: ,EndTime: ";
    return run((const char *[]){"squeue", "-ah", "-u", names->user, "-n", names->job, "-t", states,
                                "-O", fields, NULL},
               error);
}

/* Slurm writes a word in place of a time that it does not know. */
static bool read_job(const char *line, struct demand_job *job)
{
    char state[8], start[32], end[32];
    uint32_t most;
    if (sscanf(line, "%" SCNu64 " %7s %" SCNu32 " %" SCNu32 " %31s %31s", &job->id, state,
               &job->nodes, &most, start, end) != 6)
        return false;
    job->is_pending = !strcmp(state, "PD");
    job->nodes = job->is_pending && most > job->nodes ? most : job->nodes;
    job->start_s = strtod(start, NULL);
    job->end_s = strtod(end, NULL);
    return true;
}

static bool list(const struct batch_family *family, struct demand_queue *queue, struct error *error)
{
    struct names names;
    char *rest = NULL;
    queue->count = 0;
    if (!find_names(family, &names, error) || !list_in(&names, "PD,R,S,CF,RS", error))
        return false;
    for (const char *line = strtok_r(result.output, "\n", &rest); line;
         line = strtok_r(NULL, "\n", &rest)) {
        if (queue->count < DEMAND_MAX_JOBS && read_job(line, &queue->jobs[queue->count++]))
            continue;
        error_set(
            error, ONWARD_ERR_IO,
            "squeue: \"%.80s\": expected one of at most %d jobs, with its state, nodes and times",
            line, DEMAND_MAX_JOBS);
        return false;
    }
    return true;
}

/* The new job gets the user's variables, and none that describe this job or this launcher. Returns
 * NULL if out of memory. The caller frees the list and its entries. */
static char **make_environment(const struct batch_family *family, bool is_extra)
{
    static const char *const kept[] = {
        "HOME=", "USER=", "LOGNAME=", "SHELL=", "SLURM_CONF=", "SLURM_JWT=", NULL};
    size_t room = json_array_size(family->variables) + 2, count = 0;
    for (char **each = environ; *each; each++)
        room++;
    char **pairs = calloc(room, sizeof *pairs);
    if (pairs && is_extra && (pairs[count] = strdup(BATCH_EXTRA_JOB "=1")))
        count++;
    for (char **each = environ; pairs && *each; each++)
        if ((environment_is_shared(*each) || begins_with_any(*each, kept)) &&
            (pairs[count] = strdup(*each)))
            count++;
    for (size_t i = 0; pairs && i < json_array_size(family->variables); i++) {
        const json_t *pair = json_array_get(family->variables, i);
        if (!begins_with(json_string_value(pair), "SLURM_JOB") &&
            (pairs[count] = channel_decode(pair, NULL)))
            count++;
    }
    return pairs;
}

/* Without `excluded`, the job is like the first, and starts when the others have ended. */
static bool submit(const struct batch_family *family, const char *excluded, struct error *error)
{
    struct names names;
    const char *directory = getenv("SLURM_SUBMIT_DIR");
    if (!find_names(family, &names, error))
        return false;
    char **own = environ, **pairs = make_environment(family, excluded != NULL);
    if (!pairs) {
        error_set(error, ONWARD_ERR_MEMORY, "sbatch: out of memory");
        return false;
    }
    /* An option on the command line replaces the script's, so the user's exclusions are added. */
    static const char script[] =
        "cd \"$1\" || exit\n"
        "[ $# = 4 ] || exec sbatch --parsable -J \"$2\" --dependency=singleton \"$3\"\n"
        "more=$(sed -En 's/^#SBATCH +(-x *|--exclude[= ] *)([^ ]+).*/,\\2/p' \"$3\" | tail -n 1)\n"
        "exec sbatch --parsable -J \"$2\" --nodes=1 --exclude=\"$4$more\" \"$3\"";
    environ = pairs;
    bool is_done = run((const char *[]){"sh", "-c", script, "sh", directory ? directory : ".",
                                        names.job, names.script, excluded, NULL},
                       error);
    environ = own;
    for (char **each = pairs; *each; each++)
        free(*each);
    free(pairs);
    return is_done;
}

static bool cancel(uint64_t job, struct error *error)
{
    char id[32];
    snprintf(id, sizeof id, "%" PRIu64, job);
    return run((const char *[]){"scancel", id, NULL}, error);
}

/* A signalled job that no longer runs was cancelled by its user, or is requeued by Slurm. */
static bool finish(const struct batch_family *family, bool goes_on, bool was_signalled,
                   struct error *error)
{
    struct names names;
    if (!find_names(family, &names, error) ||
        !run(
            (const char *[]){"scancel", "-u", names.user, "-n", names.job, "--state=PENDING", NULL},
            error) ||
        (was_signalled && !list_in(&names, "CG", error)))
        return false;
    if (!goes_on || (was_signalled && result.output[0]))
        return true;
    if (!submit(family, NULL, error))
        return false;
    say("job %.*s will go on with the task", (int)strcspn(result.output, ";\n"), result.output);
    return true;
}

const struct batch_growing slurm_growing = {prepare, enrol, list, submit, cancel, finish};
