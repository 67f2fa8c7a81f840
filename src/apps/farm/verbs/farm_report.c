/* farm_report.c - counts how many commands have failed, and how long they took.
 *
 * The journal is read once. Only the commands that the page shows are kept: the longest ones, and
 * the first ones that failed. */
#include "apps/farm/verbs/farm_report.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "apps/farm/commands/commands.h"
#include "apps/farm/journal/journal.h"
#include "apps/farm/journal/journal_row.h"
#include "cli/report/report_list.h"
#include "store/io/file.h"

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
    if (commands_open(run, "commands", true, &commands, NULL) != ONWARD_OK)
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

void farm_report(const char *run, json_t *facts)
{
    json_object_set_new(facts, "farm", report_farm(run));
}
