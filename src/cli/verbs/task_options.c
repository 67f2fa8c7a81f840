/* task_options.c - see task_options.h. The ID of a batch job is accepted in place of its task's
 * name. */
#include "cli/verbs/task_options.h"

#include "cli/base/options.h"
#include "launch/batch/batch.h"

#include <stdlib.h>

enum { KEY_WAIT = 1000 }; /* No verb may use this key. */

static const double max_wait_s = 86400;

static error_t parse_task(int key, char *text, struct argp_state *state)
{
    static char found[RUNDIR_TASK_BYTES];
    struct task_options *options = state->input;
    switch (key) {
    case 'd':
        options->directory = text;
        return 0;
    case 'j':
        options->json = true;
        return 0;
    case ARGP_KEY_ARG:
        if (options->task)
            return ARGP_ERR_UNKNOWN;
        options->task = text;
        return 0;
    case ARGP_KEY_SUCCESS:
        if (options->task && batch_find_task(options->directory, options->task, found))
            options->task = found;
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp_option task_option_table[] = {
    {"dir", 'd', "DIR", 0, "where run directories are (default $ONWARD_DIR or ./onward-runs)", 0},
    {"json", 'j', NULL, 0, "print JSON", 0},
    {NULL, 0, NULL, 0, NULL, 0}};

const struct argp task_argp = {.options = task_option_table, .parser = parse_task};

error_t task_parse_one(const char *verb, int key, const char *text, struct argp_state *state,
                       struct task_options *options)
{
    if (key == ARGP_KEY_INIT)
        state->child_inputs[0] = options;
    if (key == ARGP_KEY_ARG && options->task)
        options_refuse("%s: %s: expected one TASK, which is %s", verb, text, options->task);
    if (key == ARGP_KEY_SUCCESS && !options->task)
        options_refuse("%s: expected a TASK; `onward status' lists them", verb);
    return ARGP_ERR_UNKNOWN; /* argp then offers the first argument to task_argp */
}

error_t task_parse_many(const char *verb, int key, char *text, const struct argp_state *state,
                        struct task_names *names)
{
    if (key == ARGP_KEY_INIT && !(names->list = calloc((size_t)state->argc, sizeof *names->list)))
        options_refuse("%s: out of memory", verb);
    if (key == ARGP_KEY_SUCCESS && names->count == 0)
        options_refuse("%s: expected a TASK; `onward status' lists them", verb);
    if (key == 'd')
        names->directory = text;
    else if (key == ARGP_KEY_ARG)
        names->list[names->count++] = text;
    else
        return ARGP_ERR_UNKNOWN;
    return 0;
}

static error_t parse_wait(int key, char *text, struct argp_state *state)
{
    struct wait_options *options = state->input;
    if (key != KEY_WAIT)
        return ARGP_ERR_UNKNOWN;
    options->wait_s = options_seconds("--wait", text, max_wait_s);
    return 0;
}

static const struct argp_option wait_option_table[] = {
    {"wait", KEY_WAIT, "SECONDS", 0, "wait at most so long for the answer", 0},
    {NULL, 0, NULL, 0, NULL, 0}};

const struct argp wait_argp = {.options = wait_option_table, .parser = parse_wait};
