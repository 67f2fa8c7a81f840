/* step_trial.c - see step_trial.h. */
#include "launch/job_step/step_trial.h"

#include <stdlib.h>
#include <string.h>

#include "base/process/captured_command.h"
#include "launch/hosts/places.h"
#include "launch/job_step/line_options.h"
#include "launch/slurm/slurm.h"

#define MARK "@step "

/* srun waits while other steps hold the resources, at most until the job ends. */
static const double limit_s = 30 * 86400;

static bool is_left_out(enum option_role role)
{
    return role == OPTION_DIRECTORY || role == OPTION_OUTPUT || role == OPTION_ERROR ||
           role == OPTION_EXPORT || role == OPTION_MPI;
}

static struct texts list_words(const struct site_launcher *srun, const struct texts *line)
{
    struct texts words = {.at = NULL};
    texts_add(&words, "%s", line->at[0]);
    texts_add(&words, "--mpi=none");
    texts_add(&words, "--input=none");
    for (struct line_option option = {.end = 0}; line_options_next(srun, line, &option);) {
        if (is_left_out(option.role) && option.letters_before > 0)
            texts_add(&words, "%.*s", 1 + option.letters_before, line->at[option.first]);
        for (uint32_t at = option.first; !is_left_out(option.role) && at < option.end; at++)
            texts_add(&words, "%s", line->at[at]);
    }
    texts_add(&words, "/bin/sh");
    texts_add(&words, "-c");
    texts_add(&words,
              "[ \"$SLURM_PROCID\" != 0 ] || echo \"" MARK
              "$SLURM_STEP_NODELIST $SLURM_STEP_TASKS_PER_NODE ${SLURM_CPUS_PER_TASK:-1}\"");
    return words;
}

static int read_answer(struct captured_result *result, struct hosts *hosts,
                       struct step_trial *trial, struct error *error)
{
    char *answer = strstr(result->output, MARK), *rest;
    const char *nodes = answer ? strtok_r(answer + strlen(MARK), " \n", &rest) : NULL;
    const char *counts = nodes ? strtok_r(NULL, " \n", &rest) : NULL;
    const char *cpus = counts ? strtok_r(NULL, " \n", &rest) : NULL;
    if (!cpus)
        return error_set(error, ONWARD_ERR_INPUT, "srun starts no step with these options: %s",
                         *result->error_line ? result->error_line : "it gave no reason");
    int code = hosts_parse_list(nodes, "SLURM_STEP_NODELIST", hosts, error);
    if (code == ONWARD_OK)
        code = slurm_take_counts(counts, "SLURM_STEP_TASKS_PER_NODE", hosts, error);
    trial->task_count = hosts_slots(hosts);
    trial->cpus_per_task = (uint32_t)strtoul(cpus, NULL, 10);
    return code;
}

static bool has_host(const struct hosts *hosts, const char *name)
{
    for (uint32_t i = 0; i < hosts->count; i++)
        if (!strcmp(hosts->list[i].name, name))
            return true;
    return false;
}

/* The other nodes of a small step may belong to lines beside it. The launcher's own node is no
 * spare either, because mpirun would fill it first. */
static int add_spares(struct hosts *hosts, struct error *error)
{
    struct hosts job;
    int code = slurm_hosts(false, &job, error);
    if (code != ONWARD_OK || 2 * hosts->count <= job.count) {
        hosts_clear(&job);
        return code;
    }
    struct host *list = realloc(hosts->list, (hosts->count + job.count) * sizeof *list);
    hosts->list = list ? list : hosts->list;
    for (struct host *host = job.list; list && host < job.list + job.count; host++) {
        host->slots = list[0].slots;
        if (!places_is_local(host->name) && !has_host(hosts, host->name))
            list[hosts->count++] = *host;
    }
    hosts_clear(&job);
    return list ? ONWARD_OK : error_set(error, ONWARD_ERR_MEMORY, "hosts: out of memory");
}

int step_trial_run(const struct texts *line, struct step_trial *trial, struct error *error)
{
    static struct captured_result result;
    const struct site_launcher *srun = site_launcher_find("srun");
    struct hosts hosts = {.list = NULL};
    struct texts words = list_words(srun, line);
    int code = words.lacks_memory ? error_set(error, ONWARD_ERR_MEMORY, "srun: out of memory")
                                  : captured_run(words.at, limit_s, &result, error);
    texts_clear(&words);
    if (code == ONWARD_OK)
        code = read_answer(&result, &hosts, trial, error);
    if (code == ONWARD_OK && line_options_allow_spares(srun, line, NULL) &&
        !line_options_find(srun, line, NULL, OPTION_EXCLUDES))
        code = add_spares(&hosts, error);
    if (code == ONWARD_OK && !(trial->hosts = hosts_text(&hosts)))
        code = error_set(error, ONWARD_ERR_MEMORY, "hosts: out of memory");
    hosts_clear(&hosts);
    return code;
}
