/* options.c - the options of a task. The launcher's environment overrides the defaults, and the
 * program overrides both, whichever onward.h it was compiled with. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/spawned.h"
#include "core/cadence.h"
#include "core/place.h"
#include "runtime/member/options.h"
#include "runtime/member/settings.h"

enum { STATE_BYTES_PER_S = 10 << 20 };
enum { DEFAULT_KEEP = 3, DEFAULT_REFORM_LIMIT_S = 30, DEFAULT_SPAWN_LIMIT_S = 30, DETECTIONS = 4 };

double options_detect_s(void)
{
    const char *text = getenv("ONWARD_DETECT_S");
    double detect_s = text ? strtod(text, NULL) : 0;
    return detect_s > 0 ? detect_s : 0;
}

double options_spawn_limit_s(void)
{
    const char *text = getenv("ONWARD_SPAWN_LIMIT_S");
    double limit_s = text ? strtod(text, NULL) : 0;
    return limit_s > 0 && limit_s < 1e6 ? limit_s : DEFAULT_SPAWN_LIMIT_S;
}

double options_change_limit_s(const struct onward_options *options, uint64_t state_bytes)
{
    return options->reform_limit_s + (double)state_bytes / STATE_BYTES_PER_S;
}

int64_t options_partner_hosts(const struct onward_options *options)
{
    return options->host_failures > 1 ? options->host_failures : 1;
}

const char *options_host_names(void)
{
    const char *names = getenv("ONWARD_HOST_NAMES");
    return names ? names : "";
}

bool options_is_host(const char *host, const char *name)
{
    return place_is_one(options_host_names(), host, name);
}

/* Returns the default time limit of a change. One MPI call may wait for several silent members in
 * turn, so the limit includes the launcher's time to detect DETECTIONS of them. */
static double default_reform_limit_s(void)
{
    return DEFAULT_REFORM_LIMIT_S + DETECTIONS * options_detect_s();
}

/* Fills in every setting of this library, including those that the program's header lacks. */
static void fill_in(struct onward_options *options)
{
    *options = (struct onward_options){.min_workers = 1,
                                       .checkpoint_auto = true,
                                       .checkpoint_keep = DEFAULT_KEEP,
                                       .wants_ft = true,
                                       .replace = ONWARD_REPLACE_SPARE,
                                       .reform_limit_s = default_reform_limit_s(),
                                       .program = "mpirun",
                                       .size = sizeof *options,
                                       .host_failures = CADENCE_AUTO};
    settings_read_environment(options, NULL); /* options_take reports invalid variables */
}

void onward_options_init_sized(struct onward_options *options, size_t size)
{
    struct onward_options all;
    size_t known = size < sizeof all ? size : sizeof all;
    spawned_read_settings();
    fill_in(&all);
    all.size = known;
    memset(options, 0, size); /* a newer header has settings that this library does not know */
    memcpy(options, &all, known);
}

struct onward_options *onward_options_create(void)
{
    struct onward_options *options = malloc(sizeof *options);
    if (options)
        onward_options_init_sized(options, sizeof *options);
    return options;
}

void onward_options_destroy(struct onward_options *options)
{
    free(options);
}

static bool is_zero(const char *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++)
        if (bytes[i] != 0)
            return false;
    return true;
}

/* ONWARD_STEPS overrides the program, so that the launcher can shorten or extend a task. */
static int take_steps(struct onward_options *options, struct error *error)
{
    const char *steps = getenv("ONWARD_STEPS");
    char *end;
    if (!steps || !*steps)
        return ONWARD_OK;
    long long count = strtoll(steps, &end, 10);
    if (*end != '\0' || count < 0 || count > INT32_MAX)
        return error_set(error, ONWARD_ERR_INPUT,
                         "environment variable ONWARD_STEPS is '%s', expected a whole number",
                         steps);
    options->step_count = count;
    return ONWARD_OK;
}

static int fix_ranks(struct onward_options *options, struct error *error)
{
    if (options->fixed_ranks > options->subtask_count || options->fixed_ranks > INT32_MAX)
        return error_set(error, ONWARD_ERR_ARGUMENT,
                         "options.fixed_ranks is %lld, expected at most subtask_count, %u",
                         (long long)options->fixed_ranks, options->subtask_count);
    options->min_workers = options->max_workers = (int)options->fixed_ranks;
    options->adapts = ONWARD_ADAPTS_NO;
    return ONWARD_OK;
}

int options_take(struct onward_options *options, const struct onward_options *given, size_t size,
                 struct error *error)
{
    struct onward_options scratch;
    size_t known = size < sizeof *options ? size : sizeof *options;
    fill_in(options);
    if (given->size == 0)
        return error_set(error, ONWARD_ERR_ARGUMENT,
                         "onward_open: expected options of onward_options_init");
    if (size > sizeof *options && !is_zero((const char *)given + known, size - known))
        return error_set(error, ONWARD_ERR_ARGUMENT,
                         "the program was compiled with a newer onward.h, and sets an option that "
                         "libonward " ONWARD_VERSION " does not know");
    memcpy(options, given, known);
    options->size = sizeof *options;
    scratch = *options;
    int code = settings_read_environment(&scratch, error);
    if (getenv("ONWARD_INCARNATION")) { /* The launcher waits in the run directory of its choice. */
        options->task = scratch.task;
        options->directory = scratch.directory;
    }
    if (code == ONWARD_OK)
        code = take_steps(options, error);
    if (code == ONWARD_OK)
        code = settings_check(options, error);
    if (code == ONWARD_OK && options->fixed_ranks > 0)
        code = fix_ranks(options, error);
    if (code == ONWARD_OK && options->max_workers > 0 &&
        options->max_workers < options->min_workers)
        code = error_set(error, ONWARD_ERR_INPUT, "at most %d workers but at least %d were asked",
                         options->max_workers, options->min_workers);
    return code;
}

static char *copy(const char *text)
{
    return strdup(text ? text : "");
}

int options_own(struct onward_options *options, struct error *error)
{
    options->task = copy(options->task);
    options->directory = copy(options->directory);
    options->local_directory =
        copy(options->local_directory && *options->local_directory ? options->local_directory
                                                                   : "/dev/shm");
    options->inject = copy(options->inject);
    options->program = copy(options->program);
    options->hosts = copy(options->hosts);
    options->checkpoint_keep_best = copy(options->checkpoint_keep_best);
    if (!options->hosts || !options->checkpoint_keep_best || !options->task ||
        !options->directory || !options->local_directory || !options->inject || !options->program) {
        options_release(options);
        return error_set(error, ONWARD_ERR_MEMORY, "no memory for the options");
    }
    return ONWARD_OK;
}

int options_name_task(struct onward_options *options, const char *name, struct error *error)
{
    char *task = copy(name);
    if (!task)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory for the task's name");
    free((char *)options->task);
    options->task = task;
    return ONWARD_OK;
}

void options_release(struct onward_options *options)
{
    free((char *)options->task);
    free((char *)options->directory);
    free((char *)options->local_directory);
    free((char *)options->inject);
    free((char *)options->program);
    free((char *)options->hosts);
    free((char *)options->checkpoint_keep_best);
    options->task = options->directory = options->local_directory = NULL;
    options->inject = options->program = options->hosts = options->checkpoint_keep_best = NULL;
}

/* This wait does not see whether a program works, so a short --start-limit does not shorten it. */
uint32_t options_start_limit_s(void)
{
    const char *text = getenv("ONWARD_START_LIMIT_S");
    double limit_s = text ? strtod(text, NULL) : 0;
    return limit_s > CONTROLLER_WAIT_S && limit_s < 1e9 ? (uint32_t)limit_s : CONTROLLER_WAIT_S;
}

struct controller_policy options_policy(const struct onward_options *options)
{
    uint32_t max =
        options->max_workers > 0 ? (uint32_t)options->max_workers : options->subtask_count;
    if (max < (uint32_t)options->min_workers)
        max = (uint32_t)options->min_workers;
    bool has_state = !options->service; /* a service has no state to checkpoint */
    int64_t checkpoint_us = (int64_t)(options->checkpoint_s * 1e6);
    return (struct controller_policy){.subtask_count = options->subtask_count,
                                      .step_count = options->step_count,
                                      .min_workers = (uint32_t)options->min_workers,
                                      .max_workers = max,
                                      .spare_count = (uint32_t)options->spare_count,
                                      .program_wait_s = options_start_limit_s(),
                                      .replace = (uint8_t)options->replace,
                                      .can_spawn = getenv("ONWARD_NO_SPAWN") == NULL,
                                      .only_saves = getenv("ONWARD_ONLY_SAVES") != NULL,
                                      .finish_checkpoint = has_state,
                                      .checkpoint_steps = has_state ? options->checkpoint_steps : 0,
                                      .checkpoint_us = has_state ? checkpoint_us : 0,
                                      .checkpoint_auto = has_state && options->checkpoint_auto,
                                      .checkpoint_min_us = 10000000,
                                      .checkpoint_max_us = 3600000000,
                                      .restart_budget = 1000,
                                      .backoff_us = 1000000,
                                      .no_progress_limit = 32,
                                      .seed = 1};
}
