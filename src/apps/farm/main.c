/* main.c - onward-farm: runs the commands of a task, as one member of it. Started by onward farm,
 * which puts the commands into the run directory. */
#include <argp.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "apps/farm/commands/commands.h"
#include "apps/farm/farm.h"
#include "apps/farm/farm_command.h"
#include "apps/farm/farm_kind.h"
#include "apps/farm/farm_worker.h"
#include "apps/frame/member.h"
#include "base/option_count.h"
#include "store/rundir/rundir.h"

enum {
    KEY_RETRIES = 256,
    KEY_TIMEOUT,
    KEY_GRACE,
    KEY_MAX_FAILS,
    KEY_MAX_LOSSES,
    KEY_SHELL,
    KEY_JOBLOG,
    KEY_TAG,
    KEY_HALT,
    KEY_DELAY,
    KEY_MEMFREE,
    KEY_LOAD
};

static const struct argp_option option_table[] = {
    {"retries", KEY_RETRIES, "N", 0, "run a subtask that failed again, N times", 0},
    {"timeout", KEY_TIMEOUT, "SECONDS", 0, "end an attempt after so long", 0},
    {"grace", KEY_GRACE, "SECONDS", 0, "between SIGTERM and SIGKILL", 0},
    {"max-fails", KEY_MAX_FAILS, "N", 0, "give up after so many subtasks that failed", 0},
    {"max-losses", KEY_MAX_LOSSES, "N", 0, "set a subtask aside that took down N workers", 0},
    {"halt", KEY_HALT, "WHEN", 0, "end before all have run", 0},
    {"delay", KEY_DELAY, "SECONDS", 0, "between the starts of two subtasks", 0},
    {"memfree", KEY_MEMFREE, "BYTES", 0, "start none with less free memory", 0},
    {"load", KEY_LOAD, "N", 0, "start none with more processes that want a core", 0},
    {"keep-order", 'k', NULL, 0, "join the outputs in the order of the subtasks", 0},
    {"shell", KEY_SHELL, "SHELL", 0, "what runs the commands", 0},
    {"joblog", KEY_JOBLOG, "LOG", 0, "for the launcher", 0},
    {"tag", KEY_TAG, NULL, 0, "for the launcher", 0},
    {NULL, 0, NULL, 0, NULL, 0}};

static double seconds_of(struct argp_state *state, const char *text)
{
    char *end;
    double value = strtod(text, &end);
    if (end == text || *end || !(value >= 0 && value <= 1e9))
        argp_error(state, "%s: expected a number of seconds", text);
    return value;
}

static error_t parse_option(int key, char *value, struct argp_state *state)
{
    struct farm_settings *settings = state->input;
    switch (key) {
    case KEY_RETRIES:
        settings->retries = option_count(state, value, 0, 100);
        return 0;
    case KEY_TIMEOUT:
        settings->timeout_s = seconds_of(state, value);
        return 0;
    case KEY_GRACE:
        settings->grace_s = seconds_of(state, value);
        return 0;
    case KEY_MAX_FAILS:
        settings->max_fails = option_count(state, value, 0, INT_MAX);
        return 0;
    case KEY_MAX_LOSSES:
        settings->max_losses = option_count(state, value, 1, 15);
        return 0;
    case KEY_HALT:
        if (!halt_read(value, &settings->halt))
            argp_error(state, "%s: expected as soon,fail=1", value);
        return 0;
    case KEY_DELAY:
        settings->delay_s = seconds_of(state, value);
        return 0;
    case KEY_MEMFREE:
        settings->limits.free_bytes = strtoull(value, NULL, 10);
        return 0;
    case KEY_LOAD:
        settings->limits.load = strtod(value, &value);
        settings->limits.load_is_share = *value == '%';
        settings->limits.load /= *value == '%' ? 100 : 1;
        return 0;
    case KEY_SHELL:
        settings->shell = value;
        return 0;
    case KEY_JOBLOG:
    case KEY_TAG:
        return 0;
    case 'k':
        settings->keep_order = true;
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct onward_service service = {NULL,         farm_lead,  farm_members,
                                              farm_request, farm_serve, farm_take_answer,
                                              farm_changed, farm_idle};

/* The number of commands, which every member has to know before it opens the task. */
static int count_commands(const struct onward_options *options, uint32_t *count,
                          struct error *error)
{
    char base[PATH_MAX], path[2 * PATH_MAX];
    struct commands *commands = NULL;
    int code = rundir_base(options->directory, base, sizeof base, error);
    if (code != ONWARD_OK)
        return code;
    snprintf(path, sizeof path, "%s/%s/commands", base, options->task ? options->task : "task");
    code = commands_open(path, false, &commands, error);
    if (code == ONWARD_OK)
        *count = commands_count(commands);
    commands_close(commands);
    return code;
}

static void open_parts(struct member *member, struct onward *ow)
{
    farm_control_open(member->control, ow);
    farm_worker_open(member->worker, ow);
}

static int work(struct member *member, struct onward *ow)
{
    return farm_work(member->worker, ow, member->settings);
}

static int start(const struct farm_settings *settings, const struct onward_options *options,
                 struct runner *runner)
{
    static const struct member_program program = {"onward-farm", &service, open_parts, work};
    struct member member = {farm_control_create(settings, options->subtask_count),
                            farm_worker_create(runner), settings};
    int code = member_take_part(&program, &member, options);
    farm_control_destroy(member.control);
    free(member.worker);
    return code;
}

static void print_version(FILE *stream, struct argp_state *state)
{
    (void)state;
    fprintf(stream, "onward-farm %s\n", onward_version());
}

int main(int argc, char **argv)
{
    static const struct argp parser = {.options = option_table,
                                       .parser = parse_option,
                                       .doc = "Runs the commands of a task of onward farm, as one "
                                              "member of it."};
    struct farm_settings settings = {.grace_s = 5, .max_losses = 3};
    struct onward_options options;
    struct runner *runner = NULL;
    struct error error = {0};
    uint32_t count = 0;
    argp_err_exit_status = 2;
    argp_program_version_hook = print_version;
    argp_parse(&parser, argc, argv, 0, NULL, &settings);
    onward_options_init(&options);
    int code = count_commands(&options, &count, &error);
    struct farm_commands *commands = farm_commands_create(settings.shell);
    if (code == ONWARD_OK && !commands)
        code = error_set(&error, ONWARD_ERR_MEMORY, "no memory to start");
    const struct runner_settings runner_settings = {.limits = settings.limits,
                                                    .order_bytes = sizeof(struct farm_item),
                                                    .timeout_s = settings.timeout_s,
                                                    .grace_s = settings.grace_s,
                                                    .context = commands,
                                                    .setup = farm_commands_setup,
                                                    .prepare = farm_commands_prepare};
    if (code == ONWARD_OK)
        code = runner_start(&runner_settings, &runner, &error);
    farm_commands_destroy(commands);
    if (code != ONWARD_OK) {
        fprintf(stderr, "onward-farm: %s\n", error.text);
        return onward_exit_code(code);
    }
    options.subtask_count = count;
    options.step_count = count;
    options.wants_finish = true;
    task_kind_add(&farm_kind);
    options.program = farm_kind.name;
    code = start(&settings, &options, runner);
    runner_stop(runner, true);
    return onward_exit_code(code);
}
