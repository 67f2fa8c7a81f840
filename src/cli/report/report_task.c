/* report_task.c - the facts of one task, from the files of its run directory. */
#include <jansson.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/file_head.h"
#include "cli/report/report.h"
#include "cli/report/report_curve.h"
#include "cli/report/report_events.h"
#include "cli/report/report_list.h"
#include "cli/report/report_metrics.h"
#include "cli/verbs/app.h"
#include "cli/view/progress.h"
#include "store/io/file.h"
#include "store/rundir/health_record.h"

enum { CONFIG_BYTES = 1 << 16, WORDS_BYTES = 4096 };

static json_t *arguments_json(const struct task_record *record)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < record->argument_count && i < 1000; i++)
        json_array_append_new(list, report_text(record->arguments[i], WORDS_BYTES));
    return list;
}

/* Returns the current text of the trainer's config, or JSON null if there is none. */
static json_t *config_json(const char *path)
{
    char *text = *path ? calloc(1, CONFIG_BYTES + 1) : NULL;
    size_t size = text ? file_head(path, text, CONFIG_BYTES + 1) : 0;
    json_t *config = size > 0 ? report_text(text, CONFIG_BYTES) : json_null();
    free(text);
    return config;
}

static json_t *settings_json(const struct task_record *record)
{
    return json_pack(
        "{s:s, s:o, s:o, s:o, s:o, s:I, s:I, s:I, s:I, s:I, s:s, s:o, s:s, s:s}", "program",
        record->program, "arguments", arguments_json(record), "config_path",
        report_text(record->config, WORDS_BYTES), "config", config_json(record->config),
        "directory", report_text(record->directory, WORDS_BYTES), "workers",
        (json_int_t)record->workers, "min_workers", (json_int_t)record->min_workers, "max_workers",
        (json_int_t)record->max_workers, "spares", (json_int_t)record->spares, "parts",
        (json_int_t)record->subtask_count, "checkpoint", record->checkpoint, "hosts",
        report_text(record->hosts, WORDS_BYTES), "created", record->created, "version",
        record->version);
}

static json_t *status_json(const struct run_status *status)
{
    return json_pack(
        "{s:I, s:I, s:I, s:I, s:I, s:f, s:f, s:f, s:I, s:f, s:o, s:o}", "time_ms",
        (json_int_t)report_time_ms(status->time), "step", (json_int_t)status->step, "step_count",
        (json_int_t)status->step_count, "workers", (json_int_t)status->workers, "spares",
        (json_int_t)status->spares, "steps_per_s", status->pace.steps_per_s, "eta_s",
        status->pace.eta_s, "checkpoint_cost_s", status->interval.cost_s, "checkpoint_step",
        (json_int_t)status->checkpoint_step, "checkpoint_interval_s", status->interval.seconds,
        "text", report_text(progress_reason(status->text, status->told), WORDS_BYTES), "metrics",
        rundir_encode_metrics(status));
}

static json_t *events_json(const struct report_events *events)
{
    return json_pack(
        "{s:O, s:O, s:O, s:I, s:O, s:O, s:I, s:O, s:O, s:I, s:f, s:f, s:f, s:f, s:I, "
        "s:I, s:I}",
        "runs", events->runs, "outages", events->outages, "changes", events->changes.array,
        "change_count", (json_int_t)events->changes.count, "lineups", events->lineups.array,
        "checkpoints", events->checkpoints.array, "checkpoint_count",
        (json_int_t)events->checkpoints.count, "clock", events->clock.array, "warnings",
        events->warnings.array, "warning_count", (json_int_t)events->warnings.count, "recovery_s",
        events->recovery_s, "change_s", events->change_s, "start_s", events->start_s, "longest_s",
        events->longest_s, "steps_repeated", (json_int_t)events->steps_repeated, "losses",
        (json_int_t)events->losses, "restarts", (json_int_t)events->restarts);
}

static json_t *suspects_json(const char *run)
{
    char line[HEALTH_LINE_BYTES];
    json_t *suspects = health_record_load(run);
    for (size_t i = 0; i < json_array_size(suspects); i++)
        json_array_set_new(
            suspects, i,
            report_text(health_record_describe(json_array_get(suspects, i), line), sizeof line));
    return suspects;
}

int report_task(const struct rundir *rundir, const struct standing *standing, json_t **task,
                struct error *error)
{
    struct task_record record = {.task = NULL};
    struct report_events events;
    struct report_curves curves = {.count = 0};
    int code = rundir_read_task(rundir, &record, error);
    if (code != ONWARD_OK) {
        task_record_clear(&record);
        return code;
    }
    bool has_fixed_ranks = rundir_has_fixed_ranks(rundir);
    report_events_read(&events, rundir_path(rundir), has_fixed_ranks);
    report_metrics_read(&curves, &events.clock, rundir_path(rundir),
                        task_kind_of(&record)->trains_model);
    *task = json_pack("{s:s, s:s, s:b, s:b, s:o, s:o, s:o, s:o, s:o}", "task", record.task, "state",
                      standing->state, "is_running", standing->owned, "has_fixed_ranks",
                      has_fixed_ranks, "settings", settings_json(&record), "status",
                      standing->has_status ? status_json(&standing->status) : json_null(), "events",
                      events_json(&events), "curves", report_curves_json(&curves), "suspects",
                      suspects_json(rundir_path(rundir)));
    for (const struct app *const *app = apps; *task && *app; app++)
        if ((*app)->report)
            (*app)->report(rundir_path(rundir), *task);
    report_curves_clear(&curves);
    report_events_clear(&events);
    task_record_clear(&record);
    return *task ? ONWARD_OK
                 : error_set(error, ONWARD_ERR_MEMORY, "%s: its facts cannot be put into JSON",
                             rundir_path(rundir));
}
