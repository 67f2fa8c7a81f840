/* prometheus.c - see prometheus.h. Names and units follow Prometheus's conventions. Samples have no
 * timestamps, because the collector rejects them. */
#include "launch/follow/prometheus.h"

#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "store/io/file.h"

struct family {
    const char *name, *type, *help;
    double value; /* An unknown value is NAN and is left out. */
};

static void write_value(FILE *file, double value)
{
    if (isnan(value))
        fputs(" NaN\n", file);
    else if (isinf(value))
        fputs(value > 0 ? " +Inf\n" : " -Inf\n", file);
    else
        fprintf(file, " %.15g\n", value);
}

static void write_label(FILE *file, const char *name, const char *value)
{
    fprintf(file, "%s=\"", name);
    for (; *value; value++)
        if (*value == '\n')
            fputs("\\n", file);
        else
            fprintf(file, *value == '"' || *value == '\\' ? "\\%c" : "%c", *value);
    fputc('"', file);
}

static void write_head(FILE *file, const struct family *family)
{
    fprintf(file, "# HELP onward_task_%s %s\n# TYPE onward_task_%s %s\n", family->name,
            family->help, family->name, family->type);
}

/* label names a second label besides the task, or is NULL. */
static void write_sample(FILE *file, const char *family, const char *task, const char *label,
                         const char *text, double value)
{
    fprintf(file, "onward_task_%s{", family);
    write_label(file, "task", task);
    if (label) {
        fputc(',', file);
        write_label(file, label, text);
    }
    fputc('}', file);
    write_value(file, value);
}

static double time_of(const char *text)
{
    struct tm parts = {.tm_mday = 1};
    const char *rest = strptime(text, "%Y-%m-%dT%H:%M:%S", &parts);
    return rest ? (double)timegm(&parts) + strtod(rest, NULL) : NAN;
}

static double known(bool is_known, double value)
{
    return is_known ? value : NAN;
}

static void write_numbers(FILE *file, const struct run_status *status)
{
    const bool has_steps = status->step_count < RUNDIR_ENDLESS_STEPS;
    const bool has_end = has_steps && status->step_count > 0;
    const struct family families[] = {
        {"completed_steps", "gauge", "Steps that are complete.",
         known(has_steps, (double)status->step)},
        {"planned_steps", "gauge", "Steps that the task has.",
         known(has_end, (double)status->step_count)},
        {"progress_ratio", "gauge", "Part of the task that is done, from 0 to 1.",
         known(has_end, status->pace.progress)},
        {"steps_per_second", "gauge", "Recent rate of steps.",
         known(has_steps, status->pace.steps_per_s)},
        {"remaining_seconds", "gauge", "Estimated time until the task is complete.",
         known(has_steps && status->pace.eta_s >= 0, status->pace.eta_s)},
        {"workers", "gauge", "Processes that work.", status->workers},
        {"spares", "gauge", "Processes that wait to replace a lost one.", status->spares},
        {"slow_workers", "gauge", "Workers that are slower than the others.", status->slow.count},
        {"slow_cost_ratio", "gauge", "Part by which slow workers lengthen a step.",
         status->slow.cost},
        {"lost_members_total", "counter", "Processes that were lost.", status->losses},
        {"starts_total", "counter", "Starts of mpirun.", (double)status->incarnation},
        {"checkpoint_step", "gauge", "Step of the newest checkpoint.",
         known(status->checkpoint_step >= 0, (double)status->checkpoint_step)},
        {"checkpoint_cost_seconds", "gauge", "How long a checkpoint holds up the steps.",
         known(status->interval.cost_s > 0, status->interval.cost_s)},
        {"updated_timestamp_seconds", "gauge", "When the task last told how it stands.",
         time_of(status->time)}};
    for (size_t i = 0; i < sizeof families / sizeof *families; i++) {
        if (isnan(families[i].value))
            continue;
        write_head(file, &families[i]);
        write_sample(file, families[i].name, status->task, NULL, "", families[i].value);
    }
}

/* Writes one sample per state: 1 for the current state and 0 for the others. */
static void write_state(FILE *file, const struct run_status *status)
{
    static const char *const states[] = {"running", "restarting", "waiting",
                                         "stopped", "failed",     "complete"};
    const struct family family = {"state", "gauge", "1 for the state that the task is in, else 0.",
                                  0};
    write_head(file, &family);
    for (size_t i = 0; i < sizeof states / sizeof *states; i++)
        write_sample(file, family.name, status->task, "state", states[i],
                     strcmp(status->state, states[i]) == 0);
}

static void write_metrics(FILE *file, const struct run_status *status)
{
    const struct family family = {"metric", "gauge", "Newest value of a metric of the program.", 0};
    if (status->metric_count > 0)
        write_head(file, &family);
    for (uint32_t i = 0; i < status->metric_count && i < RUNDIR_METRICS; i++)
        write_sample(file, family.name, status->task, "metric", status->metrics[i].name,
                     status->metrics[i].value);
}

static void write_slow(FILE *file, const struct run_status *status)
{
    const struct family family = {"worker_slowness_ratio", "gauge",
                                  "Time that a slow worker needs, relative to the others.", 0};
    if (status->slow.count > 0)
        write_head(file, &family);
    for (uint32_t i = 0; i < status->slow.count && i < RUNDIR_SLOW_WORKERS; i++) {
        fprintf(file, "onward_task_%s{", family.name);
        write_label(file, "task", status->task);
        fputc(',', file);
        write_label(file, "host", status->slow.list[i].host);
        fprintf(file, ",worker=\"%u\"}", status->slow.list[i].rank);
        write_value(file, status->slow.list[i].factor);
    }
}

bool prometheus_write(const struct rundir *rundir, const char *state)
{
    struct run_status status;
    struct fence fence = rundir_fence(rundir);
    char path[PATH_MAX], *text = NULL;
    size_t bytes = 0;
    if (rundir_read_status(rundir, &status, NULL) != ONWARD_OK ||
        file_join(path, sizeof path, rundir_path(rundir), "metrics.prom", NULL) != ONWARD_OK)
        return false;
    if (state)
        snprintf(status.state, sizeof status.state, "%s", state);
    FILE *file = open_memstream(&text, &bytes);
    if (!file)
        return false;
    write_state(file, &status);
    write_numbers(file, &status);
    write_slow(file, &status);
    write_metrics(file, &status);
    bool is_written =
        fclose(file) == 0 && file_replace_unsynced(path, text, bytes, &fence, NULL) == ONWARD_OK;
    free(text);
    return is_written;
}
