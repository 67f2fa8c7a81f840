/* batch.c - the table of batch systems, and what is the same for all of them. */
#include "launch/batch/batch.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/match.h"
#include "launch/follow/event.h"
#include "launch/programs/find.h"
#include "store/rundir/run_file.h"

static const struct batch_system *const systems[] = {&slurm_batch, &pbs_batch, &lsf_batch};

enum { SYSTEM_COUNT = sizeof systems / sizeof *systems };

static const char reach_word[] = " reach";

const struct batch_system *batch_now(void)
{
    struct batch_job job;
    for (int i = 0; i < SYSTEM_COUNT; i++)
        if (systems[i]->find_job(&job))
            return systems[i];
    return NULL;
}

const char *batch_job(void)
{
    struct batch_job job;
    const struct batch_system *system = batch_now();
    return system && system->find_job(&job) ? job.id : NULL;
}

/* If this process runs on the job's only node, the job must still exist. */
static int check_job(const struct batch_system *system, const struct hosts *hosts,
                     struct error *error)
{
    bool is_alone = hosts->count == 1 && places_is_local(hosts->list[0].name);
    return is_alone || !system->check_job ? ONWARD_OK : system->check_job(error);
}

int batch_place(const char *helper, bool by_cpus, char **hosts, char **agent, struct error *error)
{
    const struct batch_system *system = batch_now();
    struct hosts list;
    int code = system->hosts(by_cpus, &list, error);
    if (code != ONWARD_OK)
        return code;
    code = check_job(system, &list, error);
    char *text = code == ONWARD_OK ? hosts_text(&list) : NULL, *command = NULL;
    hosts_clear(&list);
    if (code == ONWARD_OK && agent &&
        asprintf(&command, "%s%s", system->agent ? system->agent : helper,
                 system->agent ? "" : reach_word) < 0)
        command = NULL;
    if (code == ONWARD_OK && (!text || (agent && !command)))
        code = error_set(error, ONWARD_ERR_MEMORY, "hosts: out of memory");
    if (code != ONWARD_OK) {
        free(text);
        free(command);
        return code;
    }
    *hosts = text;
    if (agent)
        *agent = command;
    return ONWARD_OK;
}

bool batch_reaches(const char *agent)
{
    const struct batch_system *system = batch_now();
    if (!system)
        return false;
    return system->agent ? !strcmp(agent, system->agent) : ends_with(agent, reach_word);
}

bool batch_has_left_task(const struct rundir *rundir, char *id, size_t id_bytes)
{
    bool has_ended = false;
    for (int i = 0; i < SYSTEM_COUNT && !has_ended; i++) {
        json_t *job = systems[i]->has_ended
                          ? run_file_load(rundir_path(rundir), systems[i]->file_name)
                          : NULL;
        snprintf(id, id_bytes, "%s", event_text(job, "job"));
        has_ended = *id && systems[i]->has_ended(id);
        json_decref(job);
    }
    return has_ended;
}

void batch_record_task(const struct rundir *rundir)
{
    struct batch_job job;
    const struct batch_system *system = batch_now();
    if (system && system->find_job(&job))
        job_file_write(rundir, system->file_name, &job);
}

bool batch_find_task(const char *base, const char *text, char task[RUNDIR_TASK_BYTES])
{
    for (int i = 0; i < SYSTEM_COUNT; i++)
        if (job_file_find(base, systems[i]->file_name, text, task))
            return true;
    return false;
}

bool batch_run_helper(int argc, char **argv, int *exit_code)
{
    const struct batch_system *system = batch_now();
    if (!system) /* The first system's subcommands will explain that they need a job. */
        system = systems[0];
    return system->run_helper && system->run_helper(argc, argv, exit_code);
}

const struct batch_system *batch_for_submit(void)
{
    char path[PATH_MAX];
    for (int i = 0; i < SYSTEM_COUNT; i++)
        if (find_program(systems[i]->script->program, path, sizeof path, NULL) == ONWARD_OK)
            return systems[i];
    return systems[0];
}
