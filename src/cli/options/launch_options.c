/* launch_options.c - the table of the options that launch a task, and all that follows from it.
 * Each value is checked as it is read, so that nothing starts on a bad one. */
#include "cli/options/launch_options.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/inject.h"
#include "base/say.h"
#include "cli/base/option_list.h"
#include "cli/base/options.h"
#include "core/cadence.h"
#include "core/rhythm.h"
#include "host/programs/health_check.h"
#include "launch/programs/find.h"
#include "launch/slurm/end_time.h"
#include "store/checkpoint/checkpoint.h"
#include "store/inputs/inputs.h"
#include "store/io/record.h"

enum { FIRST_KEY = 256, MAX_FAULTS = 64, NUMBER_BYTES = 32, DAY_S = 86400 };

/* The comments give the C type of the option's field. */
enum option_type {
    TYPE_FLAG,    /* bool */
    TYPE_COUNT,   /* uint32_t, at least 1 */
    TYPE_INTEGER, /* int64_t, at least 0 */
    TYPE_SECONDS, /* double */
    TYPE_TIME,    /* double, in seconds since 1970 */
    TYPE_NODES,   /* struct node_range */
    TYPE_TEXT,    /* const char * */
    TYPE_HOSTS,   /* char *, which launch_read_hosts sets */
    TYPE_WORDS    /* struct texts; the option may be given several times */
};

struct option_row {
    const char *name, *value; /* as help shows them: --NAME VALUE */
    enum option_group group;
    const char *help;
    enum option_type type;
    size_t offset; /* of the field in struct launch_options */
    enum option_span span;
    double least, most;                /* the limits of a number */
    bool (*accepts)(const char *text); /* the limits of a text */
    const char *expected;              /* says them; without `accepts`, `value` lists all texts */
    const char *otherwise;             /* the default */
    const char *preset;   /* $NAME of a variable that replaces the default; not with `key` */
    const char *key;      /* its field in task.yaml; a task keeps other options in options.yaml */
    const char *variable; /* hands the value to the programs */
    char letter;
    bool needs_library; /* A plain program cannot follow the option, */
    bool serves_step;   /* but a job step can. */
    bool zero_is_off;   /* 0 sets no variable, and satisfies a plain program. */
};

static bool is_interval(const char *text)
{
    if (!strcmp(text, "auto"))
        return true;
    char *end;
    double value = strtod(text, &end);
    if (end == text || !isfinite(value) || value <= 0 || value > 1e9)
        return false;
    return (*end == '\0' && value == floor(value)) || !strcmp(end, "s");
}

static bool is_best(const char *text)
{
    struct checkpoint_best best;
    return checkpoint_parse_best(text, &best);
}

static bool is_rhythm(const char *text)
{
    return rhythm_parse(text, &(int64_t){0});
}

static bool is_failures(const char *text)
{
    return cadence_parse_failures(text, &(int64_t){0});
}

static bool is_absolute(const char *text)
{
    return text[0] == '/';
}

/* The next three checks know more exactly what is wrong, so they refuse a text themselves. */

static bool check_faults(const char *text)
{
    struct inject_fault faults[MAX_FAULTS];
    struct error error;
    if (inject_parse(text, faults, MAX_FAULTS, &(int){0}, &error) != ONWARD_OK)
        options_refuse("%s", error.text);
    return true;
}

static bool check_task(const char *text)
{
    struct error error;
    if (rundir_check_task(text, &error) != ONWARD_OK)
        options_refuse("--task: %s", error.text);
    return true;
}

static bool check_agent(const char *text)
{
    return launch_check_agent(text) != NULL;
}

/* A resume needs the variable before it reads the record, and so before all other variables. */
static bool export_trust(const char *text)
{
    if (setenv(RUNDIR_TRUST_VARIABLE, text, 1) != 0)
        options_refuse("--trust: out of memory");
    return true;
}

#define FIELD(TYPE, member) .type = TYPE, .offset = offsetof(struct launch_options, member)

/* A new option gets no `key`: a program with an earlier libonward.a refuses unknown keys. */
static const struct option_row rows[] = {
    {"workers", "N", GROUP_HOSTS, "number of workers (default: number of cores)",
     FIELD(TYPE_COUNT, workers), .span = SPAN_TASK, .most = LAUNCH_MAX_WORKERS, .key = "workers",
     .letter = 'n'},
    {"task", "ID", GROUP_OUTPUT, "task ID (default: from program, time and process)",
     FIELD(TYPE_TEXT, task), .span = SPAN_COMMAND, .accepts = check_task},
    {"if-changed", "refuse|afresh|go-on", GROUP_OUTPUT,
     "if the task was started with other inputs (default refuse)",
     FIELD(TYPE_TEXT, inputs.if_changed), .span = SPAN_COMMAND, .expected = INPUTS_RULES},
    {"dir", "DIR", GROUP_OUTPUT, "where run directories are (default $ONWARD_DIR or ./onward-runs)",
     FIELD(TYPE_TEXT, directory), .span = SPAN_COMMAND, .letter = 'd'},
    {"detach", NULL, GROUP_OUTPUT, "return once the task has started; `onward attach' follows it",
     FIELD(TYPE_FLAG, detaches), .span = SPAN_COMMAND},
    /* Each start stores --steps in task.yaml, where a resume and a successor find it. */
    {"steps", "N", GROUP_STEPS, "the task is complete after N steps",
     FIELD(TYPE_INTEGER, step_count), .span = SPAN_COMMAND, .most = INT32_MAX, .key = "step_count",
     .variable = "ONWARD_STEPS", .needs_library = true},
    {"min", "N", GROUP_HOSTS,
     "give up, resumable, with fewer than N workers (default 1; fixed ranks: all)",
     FIELD(TYPE_COUNT, min_workers), .span = SPAN_TASK, .most = LAUNCH_MAX_WORKERS,
     .otherwise = "1", .key = "min_workers", .variable = "ONWARD_MIN_WORKERS"},
    {"max", "N", GROUP_HOSTS, "more than N workers stay spare", FIELD(TYPE_COUNT, max_workers),
     .span = SPAN_TASK, .most = LAUNCH_MAX_WORKERS, .key = "max_workers",
     .variable = "ONWARD_MAX_WORKERS"},
    {"spares", "K", GROUP_HOSTS, "start K more processes, which replace lost workers",
     FIELD(TYPE_INTEGER, spares), .span = SPAN_TASK, .most = LAUNCH_MAX_WORKERS, .otherwise = "0",
     .key = "spares", .needs_library = true, .zero_is_off = true},
    {"checkpoint", "auto|N|Ts", GROUP_STEPS,
     "checkpoint by cost and failures, every N steps, or every T seconds (default auto)",
     FIELD(TYPE_TEXT, checkpoint), .span = SPAN_TASK, .accepts = is_interval,
     .expected = "auto, a number of steps, or seconds as in 30s", .otherwise = "auto",
     .key = "checkpoint", .variable = "ONWARD_CHECKPOINT", .needs_library = true,
     .serves_step = true},
    {"keep", "K", GROUP_STEPS, "keep the newest K checkpoints (default 3)", FIELD(TYPE_COUNT, keep),
     .span = SPAN_TASK, .most = 1000, .otherwise = "3", .key = "checkpoint_keep",
     .variable = "ONWARD_CHECKPOINT_KEEP", .needs_library = true, .serves_step = true},
    {"keep-every", "N", GROUP_STEPS, "keep those of every N steps too; 0: none (default)",
     FIELD(TYPE_INTEGER, keep_every), .span = SPAN_TASK, .most = INT32_MAX, .otherwise = "0",
     .key = "checkpoint_keep_every", .variable = "ONWARD_CHECKPOINT_KEEP_EVERY",
     .needs_library = true, .serves_step = true, .zero_is_off = true},
    {"keep-best", "NAME:min|max", GROUP_STEPS, "keep the best by the metric NAME too",
     FIELD(TYPE_TEXT, keep_best), .span = SPAN_TASK, .accepts = is_best,
     .expected = "NAME:min or NAME:max, as in loss:min", .key = "checkpoint_keep_best",
     .variable = "ONWARD_CHECKPOINT_KEEP_BEST", .needs_library = true, .serves_step = true},
    {"end-time", "TIME", GROUP_JOB,
     "take a checkpoint and stop, resumable, before TIME: RFC 3339, @SECONDS or +SECONDS",
     FIELD(TYPE_TIME, supervise.end_time_s), .span = SPAN_START, .variable = "ONWARD_END_TIME"},
    {"grow", "MIN-MAX", GROUP_JOB, "submit jobs of Slurm that keep the task at MAX nodes",
     FIELD(TYPE_NODES, supervise.job.nodes), .span = SPAN_START},
    {"max-restarts", "K", GROUP_LOSSES, "start mpirun again at most K times (default 3)",
     FIELD(TYPE_INTEGER, supervise.max_restarts), .span = SPAN_TASK, .most = 1000000,
     .otherwise = "3"},
    /* Heartbeats are at least 0.2 s apart (base/heart.c), and one late heartbeat is no loss. */
    {"detect", "SECONDS", GROUP_LOSSES,
     "take a host or process that is silent or stopped for so long (at least 0.5) for lost "
     "(default 5)",
     FIELD(TYPE_SECONDS, supervise.detect_s), .span = SPAN_TASK, .least = 0.5, .most = DAY_S,
     .otherwise = "5", .preset = "$ONWARD_DETECT", .variable = "ONWARD_DETECT_S"},
    {"hosts", "LIST", GROUP_HOSTS, "run on these hosts: NAME[:SLOTS],..., as in n[0-3]:2",
     FIELD(TYPE_HOSTS, hosts.list), .span = SPAN_TASK, .key = "hosts"},
    /* The hosts of the file last as those of --hosts do. */
    {"hostfile", "FILE", GROUP_HOSTS, "run on the hosts of FILE: NAME [slots=N], one a line",
     FIELD(TYPE_HOSTS, hosts.file), .span = SPAN_COMMAND},
    {"agent", "CMD", GROUP_HOSTS, "what runs a command on another host (default ssh)",
     FIELD(TYPE_TEXT, hosts.agent), .span = SPAN_TASK, .accepts = check_agent, .otherwise = "ssh",
     .key = "agent"},
    {"local-dir", "DIR", GROUP_HOSTS, "where each host keeps its own copies (default /dev/shm)",
     FIELD(TYPE_TEXT, local_directory), .span = SPAN_TASK, .accepts = is_absolute,
     .expected = "an absolute path", .otherwise = "/dev/shm", .key = "local_dir",
     .variable = "ONWARD_LOCAL_DIR"},
    {"replace", "none|spare|spawn", GROUP_LOSSES, "what takes the place of lost workers",
     FIELD(TYPE_TEXT, replace), .span = SPAN_TASK, .expected = "none, spare or spawn",
     .otherwise = "spawn", .key = "replace", .variable = "ONWARD_REPLACE", .needs_library = true},
    {"host-failures", "auto|N", GROUP_LOSSES,
     "sharded state loses no step if N hosts fail at once (default auto: 1 where that is cheap)",
     FIELD(TYPE_TEXT, host_failures), .span = SPAN_TASK, .accepts = is_failures,
     .expected = CADENCE_FAILURES_EXPECTED, .key = "host_failures",
     .variable = "ONWARD_HOST_FAILURES", .needs_library = true, .serves_step = true},
    {"wait", "SECONDS", GROUP_LOSSES,
     "wait so long for hosts (default 0; torchrun: 300), or for an outage to end (default 900)",
     FIELD(TYPE_SECONDS, hosts.wait_s), .span = SPAN_TASK, .most = 30 * DAY_S, .otherwise = "0",
     .key = "wait_s"},
    {"health-check", "CMD", GROUP_LOSSES, "test a host with CMD before it is used again",
     FIELD(TYPE_TEXT, hosts.health_check), .span = SPAN_TASK, .key = "health_check",
     .variable = HEALTH_CHECK_VARIABLE},
    {"hang", "SECONDS", GROUP_LOSSES,
     "end a step that takes so long; 0: never (default: 600 for idle ranks, 60 for one late "
     "worker)",
     FIELD(TYPE_SECONDS, supervise.hang_s), .span = SPAN_TASK, .most = DAY_S},
    {"start-limit", "SECONDS", GROUP_LOSSES,
     "start again if the program does no work for so long before it opens its task (default 600)",
     FIELD(TYPE_SECONDS, supervise.start_s), .span = SPAN_TASK, .least = 1, .most = 30 * DAY_S,
     .otherwise = "600", .variable = "ONWARD_START_LIMIT_S"},
    {"requeue", NULL, GROUP_JOB,
     "also start a program again that onward cannot save; any other is requeued by default",
     FIELD(TYPE_FLAG, requeue), .span = SPAN_START},
    {"no-requeue", NULL, GROUP_JOB,
     "never requeue the job: end with exit status 75, and let the job script continue",
     FIELD(TYPE_FLAG, no_requeue), .span = SPAN_COMMAND},
    {"give-back", NULL, GROUP_JOB,
     "start again without hosts that Slurm drains, and give them back",
     FIELD(TYPE_FLAG, supervise.job.give_back), .span = SPAN_START},
    {"by-cpus", NULL, GROUP_JOB, "a slot for each CPU of the job, not for each task",
     FIELD(TYPE_FLAG, by_cpus), .span = SPAN_COMMAND},
    {"recovery", "in-place|restart|world", GROUP_LOSSES,
     "with restart MPI may use any fast network, and a lost worker costs a start of mpirun "
     "(default in-place, or world for a program with onward_world.h)",
     FIELD(TYPE_TEXT, recovery), .span = SPAN_TASK, .expected = "in-place, restart or world",
     .otherwise = "in-place", .key = "recovery", .needs_library = true},
    {"verify", "auto|off|N", GROUP_STEPS,
     "find wrong bits of a processor by comparing the workers, at 0.1 % of the time, or every N "
     "steps (default auto)",
     FIELD(TYPE_TEXT, verify), .span = SPAN_TASK, .accepts = is_rhythm,
     .expected = "auto, off, or a number of steps", .otherwise = "auto", .key = "verify",
     .variable = "ONWARD_VERIFY", .needs_library = true},
    {"notify", "CMD", GROUP_OUTPUT,
     "run CMD when the task ends, fails, loses a host or waits for hosts", FIELD(TYPE_TEXT, notify),
     .span = SPAN_START},
    /* A record must not name the users that it is trusted for, so no task keeps this option. */
    {"trust", "USER,...", GROUP_OUTPUT,
     "act on the task and the requests of these users too (default $ONWARD_TRUST)",
     FIELD(TYPE_TEXT, trust), .span = SPAN_START, .accepts = export_trust},
    {"inject", "FAULTS", GROUP_TRIALS, "rehearse faults, such as kill:worker=2@step=300",
     FIELD(TYPE_TEXT, inject), .span = SPAN_COMMAND, .accepts = check_faults,
     .variable = "ONWARD_INJECT", .needs_library = true, .serves_step = true},
    {"mpirun", "PATH", GROUP_TRIALS, "the mpirun to use (default $ONWARD_MPIRUN)",
     FIELD(TYPE_TEXT, mpirun), .span = SPAN_TASK},
    {"mpirun-arg", "A", GROUP_TRIALS, "hand A to mpirun; may be given several times",
     FIELD(TYPE_WORDS, mpirun_arguments), .span = SPAN_TASK},
    {"quiet", NULL, GROUP_OUTPUT, "print warnings and errors, no progress", FIELD(TYPE_FLAG, quiet),
     .span = SPAN_START, .letter = 'q'},
    {"json", NULL, GROUP_OUTPUT, "print what it came to as JSON", FIELD(TYPE_FLAG, json),
     .span = SPAN_START, .letter = 'j'}};

enum { ROW_COUNT = sizeof rows / sizeof *rows };

void launch_read_hosts(struct launch_options *options, const char *option, const char *text)
{
    struct hosts hosts = {.list = NULL};
    struct error error;
    if (options->hosts.option && strcmp(options->hosts.option, option) != 0)
        options_refuse("%s with %s: expected one of them", options->hosts.option, option);
    options->hosts.option = option;
    int code = strcmp(option, "--hostfile") ? hosts_parse_list(text, option, &hosts, &error)
                                            : hosts_read_file(text, &hosts, &error);
    if (code != ONWARD_OK)
        options_refuse("%s", error.text);
    free(options->hosts.file);
    options->hosts.file = !strcmp(option, "--hostfile") ? realpath(text, NULL) : NULL;
    free(options->hosts.list);
    options->hosts.list = hosts_text(&hosts);
    hosts_clear(&hosts);
    if (!options->hosts.list)
        options_refuse("%s: out of memory", option);
}

const char *launch_check_agent(const char *text)
{
    struct error error;
    if (text[strspn(text, " ")] == '\0')
        options_refuse("--agent: expected a command that reaches a host, such as ssh");
    if (find_agent(text, &error) != ONWARD_OK)
        options_refuse("%s", error.text);
    return text;
}

struct node_range node_range_read(const char *option, const char *text)
{
    char *end;
    long least = strtol(text, &end, 10), most = *end == '-' ? strtol(end + 1, &end, 10) : least;
    if (*end || least < 1 || most < least || most > DEMAND_MAX_JOBS)
        options_refuse("%s %s: expected N or MIN-MAX nodes, from 1 to %d", option, text,
                       DEMAND_MAX_JOBS);
    return (struct node_range){(uint32_t)least, (uint32_t)most};
}

/* A successor is given the default agent, also on a machine that lacks and needs none. */
static bool is_accepted(const struct option_row *row, const char *text)
{
    if (row->accepts)
        return (row->otherwise && !strcmp(text, row->otherwise)) || row->accepts(text);
    for (const char *at = row->value; row->expected && *at; at += strspn(at, "|")) {
        size_t length = strcspn(at, "|");
        if (strlen(text) == length && !strncmp(at, text, length))
            return true;
        at += length;
    }
    return !row->expected;
}

static double read_seconds(const struct option_row *row, const char *where, const char *text)
{
    double seconds =
        row->least == 0 && !strcmp(text, "0") ? 0 : options_seconds(where, text, row->most);
    if (seconds < row->least)
        options_refuse("%s %s: expected at least %g s", where, text, row->least);
    return seconds;
}

/* Checks a value and puts it into its field, or exits. `where` names the value's origin. */
static void read_value(struct launch_options *options, const struct option_row *row,
                       const char *where, const char *text)
{
    void *field = (char *)options + row->offset;
    struct texts *list = field;
    switch (row->type) {
    case TYPE_FLAG:
        *(bool *)field = true;
        break;
    case TYPE_COUNT:
        *(uint32_t *)field = (uint32_t)options_number(where, text, 1, (int64_t)row->most);
        break;
    case TYPE_INTEGER:
        *(int64_t *)field = options_number(where, text, 0, (int64_t)row->most);
        break;
    case TYPE_SECONDS:
        *(double *)field = read_seconds(row, where, text);
        break;
    case TYPE_TIME:
        if (!end_time_parse(text, (double)time(NULL), field))
            options_refuse("%s %s: expected a time as in 2026-11-25T18:00:00Z, @SECONDS since "
                           "1970, or +SECONDS from now",
                           where, text);
        break;
    case TYPE_NODES:
        *(struct node_range *)field = node_range_read(where, text);
        break;
    case TYPE_TEXT:
        if (!is_accepted(row, text))
            options_refuse("%s %s: expected %s", where, text, row->expected);
        *(const char **)field = text;
        break;
    case TYPE_HOSTS:
        launch_read_hosts(options, row->key ? "--hosts" : "--hostfile", text);
        break;
    case TYPE_WORDS:
        texts_borrow(list, text);
        if (list->lacks_memory)
            options_refuse("%s: out of memory", where);
        break;
    }
}

/* Returns the value with this index as read_value would accept it, or NULL if there is none. Only
 * TYPE_WORDS has more than one. A flag that is set gives "". */
static const char *write_value(enum option_type type, const void *field, uint32_t index,
                               char number[NUMBER_BYTES])
{
    const struct texts *list = field;
    const struct node_range *nodes = field;
    if (type == TYPE_WORDS)
        return index < list->count ? list->at[index] : NULL;
    if (index > 0)
        return NULL;
    if (type == TYPE_TEXT || type == TYPE_HOSTS)
        return *(const char *const *)field;
    if (type == TYPE_FLAG && *(const bool *)field)
        number[0] = '\0';
    else if (type == TYPE_COUNT && *(const uint32_t *)field > 0)
        snprintf(number, NUMBER_BYTES, "%" PRIu32, *(const uint32_t *)field);
    else if (type == TYPE_INTEGER && *(const int64_t *)field >= 0)
        snprintf(number, NUMBER_BYTES, "%" PRId64, *(const int64_t *)field);
    else if (type == TYPE_SECONDS && *(const double *)field >= 0)
        snprintf(number, NUMBER_BYTES, "%.15g", *(const double *)field);
    else if (type == TYPE_TIME && *(const double *)field > 0)
        snprintf(number, NUMBER_BYTES, "@%.0f", floor(*(const double *)field));
    else if (type == TYPE_NODES && nodes->most > 0)
        snprintf(number, NUMBER_BYTES, "%u-%u", nodes->least, nodes->most);
    else
        return NULL;
    return number;
}

static const char *given_value(const struct launch_options *options, const struct option_row *row,
                               uint32_t index, char number[NUMBER_BYTES])
{
    return write_value(row->type, (const char *)options + row->offset, index, number);
}

static const char *recorded_value(const struct task_record *record, const struct option_row *row,
                                  char number[NUMBER_BYTES])
{
    const struct record_field *field = task_record_field(row->key);
    const char *text = write_value(field->kind == RECORD_COUNT ? TYPE_COUNT : row->type,
                                   (const char *)record + field->offset, 0, number);
    return text && *text ? text : NULL;
}

/* A NULL text empties the field. The record borrows the text only if the field is a text. */
static void record_value(struct task_record *record, const struct option_row *row, const char *text)
{
    const struct record_field *field = task_record_field(row->key);
    void *place = (char *)record + field->offset;
    if (field->kind == RECORD_TEXT)
        *(const char **)place = text ? text : "";
    else if (field->kind == RECORD_COUNT)
        *(uint32_t *)place = text ? (uint32_t)strtoul(text, NULL, 10) : 0;
    else if (field->kind == RECORD_INTEGER)
        *(int64_t *)place = text ? strtoll(text, NULL, 10) : -1;
    else
        *(double *)place = text ? strtod(text, NULL) : -1;
}

/* The start adapts the record to the hosts and the program, so the record has the last word. */
static const char *final_value(const struct launch_options *options,
                               const struct task_record *record, const struct option_row *row,
                               uint32_t index, char number[NUMBER_BYTES])
{
    if (!row->key)
        return given_value(options, row, index, number);
    return index == 0 ? recorded_value(record, row, number) : NULL;
}

static bool is_off(const struct option_row *row, const char *text)
{
    return !text || (row->zero_is_off && !strcmp(text, "0"));
}

void launch_options_init(struct launch_options *options)
{
    *options = (struct launch_options){.task = NULL};
    for (const struct option_row *row = rows; row < rows + ROW_COUNT; row++) {
        void *field = (char *)options + row->offset;
        if (row->type == TYPE_INTEGER)
            *(int64_t *)field = -1;
        else if (row->type == TYPE_SECONDS)
            *(double *)field = -1;
    }
    const char *local = getenv("ONWARD_LOCAL_DIR");
    if (local && *local && !is_absolute(local))
        options_refuse("$ONWARD_LOCAL_DIR %s: expected an absolute path", local);
    options->local_directory = local && *local ? local : NULL;
}

void launch_options_clear(struct launch_options *options)
{
    free(options->hosts.list);
    options->hosts.list = NULL;
    free(options->hosts.file);
    options->hosts.file = NULL;
    texts_clear(&options->mpirun_arguments);
}

const char *launch_options_for_library(const struct launch_options *options, bool is_step)
{
    char number[NUMBER_BYTES];
    for (const struct option_row *row = rows; row < rows + ROW_COUNT; row++)
        if (row->needs_library && !(is_step && row->serves_step) &&
            !is_off(row, given_value(options, row, 0, number)))
            return row->name;
    return NULL;
}

void launch_options_override(const struct launch_options *options, struct task_record *record)
{
    char number[NUMBER_BYTES];
    for (const struct option_row *row = rows; row < rows + ROW_COUNT; row++) {
        const char *given = given_value(options, row, 0, number);
        if (row->key && (given || !recorded_value(record, row, number)))
            record_value(record, row, given ? given : row->otherwise);
    }
}

static bool is_of_row(const char *word, const struct option_row *row)
{
    size_t length = strlen(row->name);
    return !strncmp(word, "--", 2) && !strncmp(word + 2, row->name, length) &&
           word[2 + length] == (row->value ? '=' : '\0');
}

/* Such a word is of a later release, or was mistyped in an edit. */
static void warn_if_unknown(const char *word, const char *run)
{
    for (const struct option_row *row = rows; row < rows + ROW_COUNT; row++)
        if (row->span == SPAN_TASK && !row->key && is_of_row(word, row))
            return;
    say("warning: %s/options.yaml: %.100s is left out: expected --NAME=VALUE of a kept option", run,
        word);
}

static void recall(struct launch_options *options, const struct option_row *row,
                   const struct texts *stored, const char *run)
{
    char where[PATH_MAX + 64];
    size_t length = strlen(row->name);
    snprintf(where, sizeof where, "%s/options.yaml: --%s", run, row->name);
    for (uint32_t i = 0; i < stored->count; i++) {
        const char *word = stored->at[i];
        if (is_of_row(word, row))
            read_value(options, row, where, row->value ? word + 2 + length + 1 : NULL);
    }
}

void launch_options_resume(struct launch_options *options, struct task_record *record,
                           const char *run, bool is_successor)
{
    char number[NUMBER_BYTES];
    for (const struct option_row *row = rows; row < rows + ROW_COUNT; row++) {
        if (row->span != SPAN_TASK || given_value(options, row, 0, number))
            continue;
        if (row->key && is_successor)
            record_value(record, row, NULL);
        else if (!row->key && !is_successor)
            recall(options, row, &record->options, run);
    }
    for (uint32_t i = 0; !is_successor && i < record->options.count; i++)
        warn_if_unknown(record->options.at[i], run);
    launch_options_override(options, record);
}

void launch_options_fill(struct launch_options *options)
{
    char number[NUMBER_BYTES];
    for (const struct option_row *row = rows; row < rows + ROW_COUNT; row++) {
        if (row->key || !row->otherwise || given_value(options, row, 0, number))
            continue;
        const char *preset = row->preset ? getenv(row->preset + strlen("$")) : NULL;
        if (preset && *preset)
            read_value(options, row, row->preset, preset);
        else
            read_value(options, row, row->name, row->otherwise);
    }
}

struct texts launch_options_list(const struct launch_options *options,
                                 const struct task_record *record, enum option_span span)
{
    struct texts list = {.count = 0};
    char number[NUMBER_BYTES];
    const char *text;
    for (const struct option_row *row = rows; row < rows + ROW_COUNT; row++) {
        if (row->span < span || (row->key && span == SPAN_TASK))
            continue;
        for (uint32_t i = 0; (text = final_value(options, record, row, i, number)); i++)
            texts_add(&list, "--%s%s%s", row->name, row->value ? "=" : "", text);
    }
    if (list.lacks_memory)
        options_refuse("the options: out of memory");
    return list;
}

void launch_options_export(const struct launch_options *options, const struct task_record *record)
{
    char number[NUMBER_BYTES];
    for (const struct option_row *row = rows; row < rows + ROW_COUNT; row++) {
        const char *text = final_value(options, record, row, 0, number);
        if (row->variable && (is_off(row, text) || !*text))
            unsetenv(row->variable);
        else if (row->variable)
            setenv(row->variable, text + (row->type == TYPE_TIME), 1); /* A time loses its @. */
    }
}

void launch_options_from_variables(struct texts *words)
{
    for (const struct option_row *row = rows; row < rows + ROW_COUNT; row++) {
        const char *text = row->variable ? getenv(row->variable) : NULL;
        if (text && *text)
            texts_add(words, "--%s=%s%s", row->name, row->type == TYPE_TIME ? "@" : "", text);
    }
}

static void check_together(const struct launch_options *options)
{
    if (options->max_workers && options->min_workers > options->max_workers)
        options_refuse("--min %u: expected at most --max, which is %u", options->min_workers,
                       options->max_workers);
    if (options->workers && options->min_workers > options->workers)
        options_refuse("--min %u: expected at most -n, which is %u", options->min_workers,
                       options->workers);
    if (options->requeue && options->no_requeue)
        options_refuse("--requeue with --no-requeue: expected one of them");
    if (options->quiet && options->json)
        options_refuse("--quiet with --json: expected one of them");
}

static int key_of(const struct option_row *row)
{
    return row->letter ? row->letter : FIRST_KEY + (int)(row - rows);
}

static error_t parse_launch(int key, char *text, struct argp_state *state)
{
    char where[64];
    if (key == ARGP_KEY_SUCCESS)
        check_together(state->input);
    for (const struct option_row *row = rows; row < rows + ROW_COUNT; row++) {
        if (key != key_of(row))
            continue;
        if (row->letter)
            snprintf(where, sizeof where, "-%c", row->letter);
        else
            snprintf(where, sizeof where, "--%s", row->name);
        read_value(state->input, row, where, text);
        return 0;
    }
    return ARGP_ERR_UNKNOWN;
}

static struct argp_option argp_table[ROW_COUNT + 1];

/* Verbs name launch_argp in constant tables, and some read it before they parse. */
__attribute__((constructor)) static void make_argp_table(void)
{
    struct argp_option *next = argp_table;
    for (const struct option_row *row = rows; row < rows + ROW_COUNT; row++)
        *next++ =
            (struct argp_option){row->name, key_of(row), row->value, 0, row->help, (int)row->group};
}

const struct argp launch_argp = {.options = argp_table, .parser = parse_launch};
