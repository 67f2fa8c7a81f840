/* verb_attach.c - onward attach: follows a task from any host, and ends with its exit status. */
#include "base/say.h"
#include "cli/base/option_list.h"
#include "cli/base/options.h"
#include "cli/start/follower.h"
#include "cli/verbs/standing.h"
#include "cli/verbs/task_options.h"
#include "cli/verbs/verb.h"

static error_t parse_attach(int key, char *text, struct argp_state *state)
{
    return task_parse_one("attach", key, text, state, state->input);
}

static const struct argp_child children[] = {{.argp = &task_argp}, {.argp = NULL}};

static const struct argp_option option_table[] = {
    OPTIONS_INSTEAD("json", "`onward status --json' for that"), {NULL, 0, NULL, 0, NULL, 0}};

static const struct argp attach_argp = {
    .options = option_table,
    .parser = parse_attach,
    .args_doc = "TASK",
    .doc = "Shows the output of TASK until it ends, and exits with its status. Ctrl-C leaves the "
           "task running.",
    .children = children,
};

static int attach_main(int argc, char **argv)
{
    struct task_options options = {.task = NULL};
    struct rundir *rundir = NULL;
    struct error error;
    options_parse(&attach_argp, "onward attach", argc, argv, &options);
    if (standing_open(&options, &rundir, &error) != ONWARD_OK)
        return say_error(&error);
    int exit_code = follower_run(rundir, (struct follower_settings){.has_led = false});
    rundir_close(rundir);
    return exit_code;
}

const struct verb verb_attach = {"attach", "follow the output of a task, and end with its status",
                                 attach_main};
