/* verb_stacks.c - onward stacks. The launcher answers, since the controller may hang too. */
#include <unistd.h>

#include "base/clock.h"
#include "base/say.h"
#include "cli/base/json_output.h"
#include "cli/base/options.h"
#include "cli/verbs/standing.h"
#include "cli/verbs/verb.h"
#include "launch/detect/stacks.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"

static const double default_wait_s = 120, look_s = 0.1;

struct stacks_input {
    struct task_options task;
    struct wait_options wait;
};

static error_t parse_stacks(int key, char *text, struct argp_state *state)
{
    struct stacks_input *input = state->input;
    if (key == ARGP_KEY_INIT)
        state->child_inputs[1] = &input->wait;
    return task_parse_one("stacks", key, text, state, &input->task);
}

static const struct argp_child children[] = {
    {.argp = &task_argp}, {.argp = &wait_argp}, {.argp = NULL}};
static const struct argp stacks_argp = {
    .parser = parse_stacks,
    .args_doc = "TASK",
    .doc = "Shows where each worker of TASK is in its program. Workers with equal stacks are "
           "grouped.",
    .children = children,
};

static int ask(const struct stacks_input *input, const struct rundir *rundir,
               struct standing *standing, struct error *error)
{
    char path[PATH_MAX];
    double end_s = clock_now_s() + input->wait.wait_s;
    int code = file_join(path, sizeof path, rundir_path(rundir), STACKS_QUESTION, error);
    if (code == ONWARD_OK && standing->owned)
        code = file_replace_unsynced(path, "", 0, NULL, error);
    while (code == ONWARD_OK && standing->owned && clock_now_s() < end_s) {
        sleep_s(look_s);
        if (access(path, F_OK) != 0)
            return ONWARD_OK;
        code = standing_read(rundir, standing, error);
    }
    if (code != ONWARD_OK)
        return code;
    unlink(path);
    if (!standing->owned)
        return error_set(error, ONWARD_ERR_ORDER, "task %s is not running", input->task.task);
    return error_set(error, ONWARD_ERR_TIMEOUT,
                     "the launcher of task %s did not answer in %g s (--wait)", input->task.task,
                     input->wait.wait_s);
}

static int show(const struct stacks_input *input, const struct rundir *rundir, json_t *answer)
{
    const json_t *groups = json_object_get(answer, "groups");
    bool has_workers = json_array_size(groups) > 0;
    const char *noun = rundir_has_fixed_ranks(rundir) ? "rank" : "worker";
    if (has_workers && input->task.json)
        return print_json(answer);
    if (!has_workers)
        say("task %s has no %s that has begun its steps", input->task.task, noun);
    stacks_print(groups, noun, stdout);
    json_decref(answer);
    return finish_output(!has_workers);
}

static int stacks_main(int argc, char **argv)
{
    struct stacks_input input = {.wait = {default_wait_s}};
    struct standing standing = {0};
    struct rundir *rundir;
    struct error error;
    options_parse(&stacks_argp, "onward stacks", argc, argv, &input);
    int code = standing_look(&input.task, &rundir, &standing, &error);
    if (code == ONWARD_OK)
        code = ask(&input, rundir, &standing, &error);
    int exit_code = code == ONWARD_OK
                        ? show(&input, rundir, run_file_load(rundir_path(rundir), STACKS_ANSWER))
                        : say_error(&error);
    rundir_close(rundir);
    return exit_code;
}

const struct verb verb_stacks = {"stacks", "show where each worker is in its program", stacks_main};
