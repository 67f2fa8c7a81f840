/* report_task.c - the facts of one task, from the files of its run directory. */
#include <jansson.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "apps/farm/commands/commands.h"
#include "apps/farm/journal/journal.h"
#include "apps/farm/journal/journal_row.h"
#include "cli/report/report.h"
#include "cli/report/report_curve.h"
#include "cli/report/report_events.h"
#include "cli/report/report_list.h"
#include "cli/report/report_metrics.h"
#include "cli/view/progress.h"
#include "launch/follow/event.h"
#include "store/io/file.h"
#include "store/rundir/health_record.h"
#include "store/rundir/run_file.h"

enum { CONFIG_BYTES = 1 << 16, WORDS_BYTES = 4096 };

/* ---- a farm ----
 * How the commands of a farm went: how many failed, how long they took. The journal is read once.
 * Only the commands that the page shows are kept: the longest ones, and the first ones that failed.
 */

enum {
    SHOWN_LONGEST = 10,
    SHOWN_FAILED = 500,
    COMMAND_BYTES = 400,
    BINS = 30, /* The bins of durations end at 1, 2, 5, 10, 20 ... ms. */
    EXITS = 256
};

struct farm_facts {
    struct journal_hosts hosts;
    struct journal_record longest[SHOWN_LONGEST], failed[SHOWN_FAILED];
    uint32_t longest_count, failed_count; /* the entries used in longest and failed */
    uint32_t done, failures, set_aside, repeated;
    uint32_t good_bins[BINS], bad_bins[BINS];
    uint32_t exits[EXITS], signals[EXITS], timeouts;
    int64_t run_us; /* the total run time of all commands */
};

static const int64_t first_bin_us = 1000;

/* The last bin also takes all longer durations. */
static int64_t bin_end_us(uint32_t bin)
{
    static const int64_t steps[] = {1, 2, 5};
    int64_t decade_us = first_bin_us;
    for (uint32_t i = 0; i < bin / 3; i++)
        decade_us *= 10;
    return decade_us * steps[bin % 3];
}

static uint32_t bin_of(int64_t run_us)
{
    uint32_t bin = 0;
    while (bin + 1 < BINS && run_us >= bin_end_us(bin))
        bin++;
    return bin;
}

/* The list stays sorted, with the longest command first. */
static void keep_longest(struct farm_facts *facts, const struct journal_record *record)
{
    uint32_t at = facts->longest_count;
    while (at > 0 && facts->longest[at - 1].run_us < record->run_us)
        at--;
    if (at == SHOWN_LONGEST)
        return;
    if (facts->longest_count < SHOWN_LONGEST)
        facts->longest_count++;
    memmove(&facts->longest[at + 1], &facts->longest[at],
            (facts->longest_count - 1 - at) * sizeof *record);
    facts->longest[at] = *record;
}

static void take_end(struct farm_facts *facts, const struct journal_record *record)
{
    bool is_done = record->kind == JOURNAL_DONE, is_known = record->kind != JOURNAL_POISON;
    facts->done += is_done;
    facts->failures += record->kind == JOURNAL_FAILED;
    facts->set_aside += !is_known;
    if (!is_done && facts->failed_count < SHOWN_FAILED)
        facts->failed[facts->failed_count++] = *record;
    if (!is_known)
        return;
    facts->run_us += record->run_us;
    (is_done ? facts->good_bins : facts->bad_bins)[bin_of(record->run_us)]++;
    if (record->timed_out)
        facts->timeouts++;
    else
        (record->signal ? facts->signals
                        : facts->exits)[record->signal ? record->signal : record->exit_status]++;
    keep_longest(facts, record);
}

static void take(void *context, const struct journal_record *record)
{
    struct farm_facts *facts = context;
    if (record->kind == JOURNAL_HOST)
        journal_hosts_add(&facts->hosts, record->host, record->name);
    else if (record->kind == JOURNAL_TRIED || record->kind == JOURNAL_LOST)
        facts->repeated++;
    else if (journal_is_final(record))
        take_end(facts, record);
}

static json_t *rows_json(const struct farm_facts *facts, struct commands *commands,
                         const struct journal_record *records, uint32_t count)
{
    json_t *list = json_array();
    char *text = malloc(COMMANDS_MAX_BYTES + 1);
    for (uint32_t i = 0; text && i < count; i++) {
        commands_text(commands, records[i].subtask, text, NULL);
        struct journal_row row = journal_row_of(&records[i], &facts->hosts, text);
        json_array_append_new(
            list, json_pack("{s:I, s:o, s:o, s:f, s:i, s:i, s:b, s:b}", "number",
                            (json_int_t)row.number, "command", report_text(text, COMMAND_BYTES),
                            "host", report_text(row.host, JOURNAL_HOST_BYTES), "run_s", row.run_s,
                            "exit_status", row.exit_status, "signal", row.signal, "timed_out",
                            records[i].kind != JOURNAL_POISON && records[i].timed_out, "set_aside",
                            records[i].kind == JOURNAL_POISON));
    }
    free(text);
    return list;
}

/* Returns [[from, to, done, failed], ...] with times in seconds. Empty bins at both ends are left
 * out. */
static json_t *durations_json(const struct farm_facts *facts)
{
    json_t *list = json_array();
    uint32_t first = 0, end = BINS;
    while (first < end && facts->good_bins[first] + facts->bad_bins[first] == 0)
        first++;
    while (end > first && facts->good_bins[end - 1] + facts->bad_bins[end - 1] == 0)
        end--;
    for (uint32_t i = first; i < end; i++)
        json_array_append_new(
            list, json_pack("[f, f, I, I]", i ? (double)bin_end_us(i - 1) / 1e6 : 0.0,
                            (double)bin_end_us(i) / 1e6, (json_int_t)facts->good_bins[i],
                            (json_int_t)facts->bad_bins[i]));
    return list;
}

static json_t *numbers_json(const uint32_t *counts)
{
    json_t *list = json_array();
    for (int i = 0; i < EXITS; i++)
        if (counts[i] > 0)
            json_array_append_new(list, json_pack("[i, I]", i, (json_int_t)counts[i]));
    return list;
}

/* Returns the facts of the farm in the run directory `run`, or JSON null if it has no commands. */
static json_t *report_farm(const char *run)
{
    char path[PATH_MAX];
    struct commands *commands = NULL;
    json_t *farm = NULL;
    if (file_join(path, sizeof path, run, "commands", NULL) != ONWARD_OK ||
        commands_open(path, true, &commands, NULL) != ONWARD_OK)
        return json_null();
    struct farm_facts *facts = calloc(1, sizeof *facts);
    if (facts && file_join(path, sizeof path, run, "journal", NULL) == ONWARD_OK) {
        (void)journal_read(path, commands_count(commands), take, facts, NULL, NULL);
        farm = json_pack(
            "{s:I, s:I, s:I, s:I, s:I, s:f, s:I, s:o, s:o, s:o, s:o, s:o}", "commands",
            (json_int_t)commands_count(commands), "done", (json_int_t)facts->done, "failed",
            (json_int_t)facts->failures, "set_aside", (json_int_t)facts->set_aside, "repeated",
            (json_int_t)facts->repeated, "run_s", (double)facts->run_us / 1e6, "timeouts",
            (json_int_t)facts->timeouts, "exits", numbers_json(facts->exits), "signals",
            numbers_json(facts->signals), "durations", durations_json(facts), "longest",
            rows_json(facts, commands, facts->longest, facts->longest_count), "failures",
            rows_json(facts, commands, facts->failed, facts->failed_count));
        journal_hosts_clear(&facts->hosts);
    }
    free(facts);
    commands_close(commands);
    return farm ? farm : json_null();
}

/* ---- any task ---- */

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
    FILE *file = text ? fopen(path, "re") : NULL;
    size_t size = file ? fread(text, 1, CONFIG_BYTES, file) : 0;
    json_t *config = size > 0 ? report_text(text, CONFIG_BYTES) : json_null();
    if (file)
        fclose(file);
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

/* How often the ranks of a gang were started again. */
static json_t *gang_restarts(const char *run)
{
    json_t *gang = run_file_load(run, "gang.json");
    json_t *restarts = json_integer(event_number(gang, "restarts"));
    json_decref(gang);
    return restarts;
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
    *task = json_pack("{s:s, s:s, s:b, s:b, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "task",
                      record.task, "state", standing->state, "is_running", standing->owned,
                      "has_fixed_ranks", has_fixed_ranks, "settings", settings_json(&record),
                      "status", standing->has_status ? status_json(&standing->status) : json_null(),
                      "events", events_json(&events), "curves", report_curves_json(&curves), "farm",
                      report_farm(rundir_path(rundir)), "gang_restarts",
                      gang_restarts(rundir_path(rundir)), "suspects",
                      suspects_json(rundir_path(rundir)));
    report_curves_clear(&curves);
    report_events_clear(&events);
    task_record_clear(&record);
    return *task ? ONWARD_OK
                 : error_set(error, ONWARD_ERR_MEMORY, "%s: its facts cannot be put into JSON",
                             rundir_path(rundir));
}
