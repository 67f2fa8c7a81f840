/* start_record.c - fills in a task's record from the options and the defaults; see start.h. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/start/start.h"
#include "launch/batch/batch.h"

enum { NAME_BYTES = 32 };

void start_make_task(const char *program, char *task, size_t task_bytes)
{
    const char *slash = strrchr(program, '/');
    char name[NAME_BYTES], moment[32];
    struct tm parts;
    time_t now = time(NULL);
    snprintf(name, sizeof name, "%.31s", slash ? slash + 1 : program);
    name[strcspn(name, ".")] = '\0';
    for (char *c = name; *c; c++)
        if (!isalnum((unsigned char)*c) && *c != '_')
            *c = '-';
    if (!isalnum((unsigned char)name[0]))
        snprintf(name, sizeof name, "task");
    localtime_r(&now, &parts);
    strftime(moment, sizeof moment, "%Y%m%d-%H%M%S", &parts);
    const char *job = batch_job();
    if (job) /* A requeued job gets the same name, so it continues its task. */
        snprintf(task, task_bytes, "%s-%s", name, job);
    else
        snprintf(task, task_bytes, "%s-%s-%ld", name, moment, (long)getpid());
}

/* A given option overrides the recorded value, which overrides the default. */
static void override_text(char **recorded, const char *given, const char *otherwise)
{
    if (given)
        *recorded = (char *)given;
    else if (!*recorded || !**recorded)
        *recorded = (char *)otherwise;
}

void start_override(const struct launch_options *options, struct task_record *record)
{
    if (options->workers)
        record->workers = options->workers;
    if (options->min_workers)
        record->min_workers = options->min_workers;
    if (options->max_workers)
        record->max_workers = options->max_workers;
    if (options->spares >= 0)
        record->spares = (uint32_t)options->spares;
    if (options->step_count >= 0)
        record->step_count = options->step_count;
    if (options->checkpoints.interval)
        record->checkpoint = (char *)options->checkpoints.interval;
    if (options->checkpoints.keep)
        record->keep.newest = options->checkpoints.keep;
    if (options->checkpoints.keep_every >= 0)
        record->keep.every = options->checkpoints.keep_every;
    override_text(&record->keep.best, options->checkpoints.keep_best, "");
    override_text(&record->hosts, options->hosts.list, "");
    override_text(&record->agent, options->hosts.agent, "ssh");
    override_text(&record->copies.directory, options->copies.directory, "/dev/shm");
    override_text(&record->lost_hosts.health_check, options->hosts.health_check, "");
    override_text(&record->replace, options->replace, "spawn");
    override_text(&record->recovery, options->recovery, "in-place");
    override_text(&record->verify, options->verify, "auto");
    override_text(&record->copies.host_failures, options->copies.host_failures, "");
    override_text(&record->plain.restart_command, NULL, "");
    override_text(&record->plain.restart_file, NULL, "");
    override_text(&record->plain.done_file, NULL, "");
    override_text(&record->plain.final_statuses, NULL, "");
    if (options->hosts.wait_s >= 0)
        record->lost_hosts.wait_s = options->hosts.wait_s;
}

bool start_is_world(const struct task_record *record)
{
    return record->recovery && !strcmp(record->recovery, "world");
}

/* A task that has run has recorded its ranks as its subtasks. */
int start_fix_ranks(const struct launch_options *options, struct task_record *record,
                    struct error *error)
{
    if (!start_is_world(record))
        return ONWARD_OK;
    if (strcmp(record->program, "run") != 0 && strcmp(record->program, "torchrun") != 0)
        return error_set(error, ONWARD_ERR_INPUT,
                         "--recovery world: expected a program with onward_world.h");
    uint32_t ranks = record->subtask_count ? record->subtask_count : record->workers;
    const uint32_t given[] = {options->workers, options->min_workers, options->max_workers};
    static const char *const names[] = {"-n", "--min", "--max"};
    for (size_t i = 0; i < sizeof given / sizeof *given; i++)
        if (given[i] != 0 && given[i] != ranks)
            return error_set(error, ONWARD_ERR_INPUT,
                             "%s %u: the ranks of task %s are fixed: expected %u", names[i],
                             given[i], record->task, ranks);
    record->workers = record->min_workers = record->max_workers = ranks;
    return ONWARD_OK;
}
