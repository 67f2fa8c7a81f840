/* settings.c - one table of all settings: name, environment variable, type, and the least value.
 *
 * A new field of struct onward_options gets one line here. It can then be set by onward_set, and
 * by the launcher where the line names a variable. */
#include "runtime/member/settings.h"

#include <errno.h>
#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/cadence.h"
#include "runtime/member/options.h"
#include "store/checkpoint/checkpoint.h"

enum setting_kind {
    KIND_TEXT,
    KIND_INT,
    KIND_UINT32,
    KIND_INT64,
    KIND_SECONDS,
    KIND_SWITCH,
    KIND_REPLACE,   /* a name of enum onward_replace */
    KIND_ADAPTS,    /* a switch, or "kept" */
    KIND_FAILURES,  /* a number of hosts, or "auto" */
    KIND_METRIC,    /* NAME:min or NAME:max */
    KIND_CHECKPOINT /* three fields in one text, as the launcher's --checkpoint */
};

/* settings_check() skips a setting whose minimum is ANY. */
#define ANY INT64_MIN

static const struct setting {
    const char *name, *variable;
    enum setting_kind kind;
    size_t offset;
    int64_t least;
} settings[] = {
#define FIELD(field) offsetof(struct onward_options, field)
    {"task", "ONWARD_TASK", KIND_TEXT, FIELD(task), ANY},
    {"directory", "ONWARD_DIR", KIND_TEXT, FIELD(directory), ANY},
    {"local_directory", "ONWARD_LOCAL_DIR", KIND_TEXT, FIELD(local_directory), ANY},
    {"subtask_count", NULL, KIND_UINT32, FIELD(subtask_count), 1},
    {"step_count", NULL, KIND_INT64, FIELD(step_count), 0},
    {"min_workers", "ONWARD_MIN_WORKERS", KIND_INT, FIELD(min_workers), 1},
    {"max_workers", "ONWARD_MAX_WORKERS", KIND_INT, FIELD(max_workers), ANY},
    {"spare_count", "ONWARD_SPARES", KIND_INT, FIELD(spare_count), 0},
    {"replace", "ONWARD_REPLACE", KIND_REPLACE, FIELD(replace), ANY},
    {"hosts", "ONWARD_HOSTS", KIND_TEXT, FIELD(hosts), ANY},
    {"checkpoint", "ONWARD_CHECKPOINT", KIND_CHECKPOINT, 0, ANY},
    {"checkpoint_steps", NULL, KIND_INT64, FIELD(checkpoint_steps), ANY},
    {"checkpoint_s", NULL, KIND_SECONDS, FIELD(checkpoint_s), ANY},
    {"checkpoint_auto", NULL, KIND_SWITCH, FIELD(checkpoint_auto), ANY},
    {"local_steps", "ONWARD_LOCAL_STEPS", KIND_INT64, FIELD(local_steps), ANY},
    {"checkpoint_keep", "ONWARD_CHECKPOINT_KEEP", KIND_INT, FIELD(checkpoint_keep), 1},
    {"checkpoint_keep_every", "ONWARD_CHECKPOINT_KEEP_EVERY", KIND_INT64,
     FIELD(checkpoint_keep_every), 0},
    {"checkpoint_keep_best", "ONWARD_CHECKPOINT_KEEP_BEST", KIND_METRIC,
     FIELD(checkpoint_keep_best), ANY},
    {"end_time_s", "ONWARD_END_TIME", KIND_SECONDS, FIELD(end_time_s), ANY},
    {"wants_finish", NULL, KIND_SWITCH, FIELD(wants_finish), ANY},
    {"wants_ft", NULL, KIND_SWITCH, FIELD(wants_ft), ANY},
    {"reform_limit_s", NULL, KIND_SECONDS, FIELD(reform_limit_s), ANY},
    {"inject", "ONWARD_INJECT", KIND_TEXT, FIELD(inject), ANY},
    {"program", NULL, KIND_TEXT, FIELD(program), ANY},
    {"adapts", NULL, KIND_ADAPTS, FIELD(adapts), ANY},
    {"host_failures", "ONWARD_HOST_FAILURES", KIND_FAILURES, FIELD(host_failures), ANY},
    {"fixed_ranks", "ONWARD_FIXED_RANKS", KIND_INT64, FIELD(fixed_ranks), 0},
#undef FIELD
};
enum { SETTING_COUNT = sizeof settings / sizeof *settings };

static const char *expected_of(const struct setting *setting)
{
    switch (setting->kind) {
    case KIND_TEXT:
        return "a text";
    case KIND_SECONDS:
        return setting->offset == offsetof(struct onward_options, end_time_s)
                   ? "seconds since 1970"
                   : "a number of seconds";
    case KIND_SWITCH:
        return "yes or no";
    case KIND_REPLACE:
        return "none, spare or spawn";
    case KIND_ADAPTS:
        return "yes, no or kept";
    case KIND_FAILURES:
        return CADENCE_FAILURES_EXPECTED;
    case KIND_METRIC:
        return "NAME:min or NAME:max";
    case KIND_CHECKPOINT:
        return "auto, a number of steps, or seconds as in 30s";
    default:
        return setting->least == 1 ? "a whole number, at least 1" : "a whole number";
    }
}

/* How many bytes of the struct a setting of this kind needs from its offset on. */
static size_t size_of(const struct setting *setting)
{
    switch (setting->kind) {
    case KIND_SWITCH:
        return sizeof(bool);
    case KIND_INT:
    case KIND_UINT32:
    case KIND_REPLACE:
        return sizeof(int32_t);
    default:
        return sizeof(int64_t);
    }
}

static bool parse_whole(const struct setting *setting, const char *text, void *field)
{
    char *end;
    errno = 0;
    long long number = strtoll(text, &end, 10);
    long long most = setting->kind == KIND_INT64    ? INT64_MAX
                     : setting->kind == KIND_UINT32 ? UINT32_MAX
                                                    : INT32_MAX;
    if (end == text || *end != '\0' || errno != 0 || number > most || number < 0 ||
        number < setting->least)
        return false;
    if (setting->kind == KIND_INT64)
        *(int64_t *)field = number;
    else if (setting->kind == KIND_UINT32)
        *(uint32_t *)field = (uint32_t)number;
    else
        *(int *)field = (int)number;
    return true;
}

static bool parse_seconds(const char *text, double *field)
{
    char *end;
    double seconds = strtod(text, &end);
    if (end == text || *end != '\0' || !(seconds >= 0) || seconds > DBL_MAX)
        return false;
    *field = seconds;
    return true;
}

static int find_word(const char *text, const char *const *words, int count)
{
    for (int i = 0; i < count; i++)
        if (strcmp(text, words[i]) == 0)
            return i;
    return -1;
}

static bool parse_switch(const char *text, bool *field)
{
    static const char *const words[] = {"no", "yes", "false", "true", "off", "on", "0", "1"};
    int found = find_word(text, words, sizeof words / sizeof *words);
    if (found < 0)
        return false;
    *field = found % 2 == 1;
    return true;
}

static bool parse_replace(const char *text, enum onward_replace *field)
{
    static const char *const words[] = {
        [ONWARD_REPLACE_NONE] = "none",
        [ONWARD_REPLACE_SPARE] = "spare",
        [ONWARD_REPLACE_SPAWN] = "spawn",
    };
    int found = find_word(text, words, sizeof words / sizeof *words);
    if (found < 0)
        return false;
    *field = (enum onward_replace)found;
    return true;
}

static bool parse_adapts(const char *text, int64_t *field)
{
    bool is_kept = strcmp(text, "kept") == 0, is_on = false;
    if (!is_kept && !parse_switch(text, &is_on))
        return false;
    *field = is_kept ? ONWARD_ADAPTS_IF_KEPT : is_on ? ONWARD_ADAPTS_YES : ONWARD_ADAPTS_NO;
    return true;
}

static bool parse_checkpoint(const char *text, struct onward_options *options)
{
    char *end;
    bool is_auto = strcmp(text, "auto") == 0;
    double number = is_auto ? 0 : strtod(text, &end);
    bool is_time = !is_auto && strcmp(end, "s") == 0;
    if (!is_auto && (end == text || !(number > 0) || number > 1e9 ||
                     (!is_time && (*end != '\0' || number != floor(number)))))
        return false;
    options->checkpoint_auto = is_auto;
    options->checkpoint_s = is_time ? number : 0;
    options->checkpoint_steps = is_time ? 0 : (int64_t)number;
    return true;
}

static bool is_metric(const char *text)
{
    struct checkpoint_best best;
    return !text || !*text || checkpoint_parse_best(text, &best);
}

/* text is borrowed. Returns false and leaves the setting unchanged if text is invalid. */
static bool parse(struct onward_options *options, const struct setting *setting, const char *text)
{
    void *field = (char *)options + setting->offset;
    switch (setting->kind) {
    case KIND_METRIC:
        if (!is_metric(text))
            return false;
        *(const char **)field = text;
        return true;
    case KIND_TEXT:
        *(const char **)field = text;
        return true;
    case KIND_SECONDS:
        return parse_seconds(text, field);
    case KIND_SWITCH:
        return parse_switch(text, field);
    case KIND_REPLACE:
        return parse_replace(text, field);
    case KIND_ADAPTS:
        return parse_adapts(text, field);
    case KIND_FAILURES:
        return cadence_parse_failures(text, field);
    case KIND_CHECKPOINT:
        return parse_checkpoint(text, options);
    default:
        return parse_whole(setting, text, field);
    }
}

int settings_read_environment(struct onward_options *options, struct error *error)
{
    int code = ONWARD_OK;
    for (int i = 0; i < SETTING_COUNT; i++) {
        const struct setting *setting = &settings[i];
        const char *text = setting->variable ? getenv(setting->variable) : NULL;
        if (text && *text && !parse(options, setting, text) && code == ONWARD_OK)
            code =
                error_set(error, ONWARD_ERR_INPUT, "environment variable %s is '%s', expected %s",
                          setting->variable, text, expected_of(setting));
    }
    return code;
}

static int64_t whole_value(const struct onward_options *options, const struct setting *setting)
{
    const void *field = (const char *)options + setting->offset;
    if (setting->kind == KIND_INT64)
        return *(const int64_t *)field;
    if (setting->kind == KIND_UINT32)
        return *(const uint32_t *)field;
    return *(const int *)field;
}

int settings_check(const struct onward_options *options, struct error *error)
{
    for (int i = 0; i < SETTING_COUNT; i++) {
        const struct setting *setting = &settings[i];
        if (setting->least != ANY && whole_value(options, setting) < setting->least)
            return error_set(error, ONWARD_ERR_ARGUMENT,
                             "options.%s is %lld, expected at least %lld", setting->name,
                             (long long)whole_value(options, setting), (long long)setting->least);
    }
    if (!(options->reform_limit_s > 0))
        return error_set(error, ONWARD_ERR_ARGUMENT,
                         "options.reform_limit_s is %g, expected more than 0",
                         options->reform_limit_s);
    if (options->adapts < ONWARD_ADAPTS_NO || options->adapts > ONWARD_ADAPTS_IF_KEPT)
        return error_set(error, ONWARD_ERR_ARGUMENT,
                         "options.adapts is %lld, expected an enum onward_adapts",
                         (long long)options->adapts);
    if (options->host_failures < CADENCE_AUTO || options->host_failures > CADENCE_MAX_FAILURES)
        return error_set(error, ONWARD_ERR_ARGUMENT,
                         "options.host_failures is %lld, expected -1 to %d",
                         (long long)options->host_failures, CADENCE_MAX_FAILURES);
    if (!is_metric(options->checkpoint_keep_best))
        return error_set(error, ONWARD_ERR_ARGUMENT,
                         "options.checkpoint_keep_best is %s, expected NAME:min or NAME:max",
                         options->checkpoint_keep_best);
    return ONWARD_OK;
}

/* Returns a copy that lives as long as the process, because the caller may free its text before
 * onward_open. Equal texts share one copy, so repeated calls use no more memory. */
static const char *keep_text(const char *text)
{
    static struct kept {
        struct kept *next;
        char text[];
    } * all;
    for (const struct kept *kept = all; kept; kept = kept->next)
        if (strcmp(kept->text, text) == 0)
            return kept->text;
    size_t bytes = strlen(text) + 1;
    struct kept *kept = malloc(sizeof *kept + bytes);
    if (!kept)
        return NULL;
    memcpy(kept->text, text, bytes);
    kept->next = all;
    all = kept;
    return kept->text;
}

static const struct setting *find_setting(const char *name)
{
    for (int i = 0; i < SETTING_COUNT; i++)
        if (strcmp(settings[i].name, name) == 0)
            return &settings[i];
    return NULL;
}

static int refuse_name(const char *name)
{
    char names[ERROR_TEXT_BYTES] = "";
    size_t used = 0;
    for (int i = 0; i < SETTING_COUNT && used < sizeof names; i++)
        used += (size_t)snprintf(names + used, sizeof names - used, "%s%s", i > 0 ? ", " : "",
                                 settings[i].name);
    return error_set(open_error(), ONWARD_ERR_ARGUMENT,
                     "onward_set: no setting is called '%.60s'; there are %s", name, names);
}

int onward_set(struct onward_options *options, const char *name, const char *value)
{
    if (!options || !name || !value)
        return error_set(open_error(), ONWARD_ERR_ARGUMENT,
                         "onward_set: expected options, a name and a value, got NULL");
    const struct setting *setting = find_setting(name);
    if (!setting)
        return refuse_name(name);
    if (setting->offset + size_of(setting) > options->size)
        return error_set(open_error(), ONWARD_ERR_ORDER,
                         "onward_set: '%s' cannot be set: the options did not come from "
                         "onward_options_init, or the program was compiled with an onward.h that "
                         "does not have it",
                         name);
    const char *text = keep_text(value);
    if (!text)
        return error_set(open_error(), ONWARD_ERR_MEMORY, "onward_set: no memory for '%s'", name);
    return parse(options, setting, text) ? ONWARD_OK
                                         : error_set(open_error(), ONWARD_ERR_ARGUMENT,
                                                     "onward_set: %s is '%.200s', expected %s",
                                                     name, value, expected_of(setting));
}
