/* verb_ask.c - onward stop and onward checkpoint. Both write a request to the run directory, and
 * wait a limited time for its effect. */
#include <stdio.h>
#include <string.h>

#include "base/say.h"
#include "cli/base/json_output.h"
#include "cli/base/options.h"
#include "cli/verbs/standing.h"
#include "cli/verbs/task_choice.h"
#include "cli/verbs/task_options.h"
#include "cli/verbs/verb.h"
#include "cli/view/answer.h"
#include "launch/follow/watch.h"
#include "store/rundir/rundir_request.h"

static const double default_wait_s = 120, look_s = 0.1;

struct ask_input {
    struct task_options task;
    struct wait_options wait;
    const char *verb;
};

static error_t parse_ask(int key, char *text, struct argp_state *state)
{
    struct ask_input *input = state->input;
    if (key == ARGP_KEY_INIT)
        state->child_inputs[1] = &input->wait;
    if (key == ARGP_KEY_SUCCESS)
        input->task.task = task_choice_complete(input->verb, &input->task, TASKS_RUNNING);
    return task_parse_one(input->verb, key, text, state, &input->task);
}

static const struct argp_child children[] = {
    {.argp = &task_argp}, {.argp = &wait_argp}, {.argp = NULL}};
static const struct argp stop_argp = {
    .parser = parse_ask,
    .args_doc = "[TASK]",
    .doc = "Asks TASK to stop after a checkpoint, and waits until it has (--wait, default 120 s). "
           "It can "
           "be resumed.",
    .children = children,
};
static const struct argp checkpoint_argp = {
    .parser = parse_ask,
    .args_doc = "[TASK]",
    .doc = "Asks TASK for a checkpoint now, and waits until it is committed (--wait, default 120 "
           "s).",
    .children = children,
};

static int tell(const struct ask_input *input, const struct standing *now, int exit_code,
                const char *text)
{
    if (input->task.json)
        return print_json(json_pack("{s:s, s:s, s:s, s:I, s:I}", "task", input->task.task, "state",
                                    now->state, "text", text, "step", (json_int_t)now->status.step,
                                    "checkpoint_step", (json_int_t)now->status.checkpoint_step)) ||
               exit_code;
    if (exit_code)
        say("task %s %s", input->task.task, text);
    else
        printf("task %s %s\n", input->task.task, text);
    return finish_output(exit_code);
}

static bool is_refused(const struct answer *answer)
{
    return answer->taken && !answer->accepted;
}

/* Returns true once the request is fulfilled or refused, or the task has ended. */
static bool is_answered(const struct ask_input *input, const struct answer *answer,
                        const struct standing *before, const struct standing *now)
{
    if (!now->owned || is_refused(answer))
        return true;
    return !strcmp(input->verb, "checkpoint") &&
           (now->status.checkpoint_step > before->status.checkpoint_step ||
            now->status.checkpoint_step >= now->status.step);
}

static int ask_and_wait(const struct ask_input *input, struct rundir *rundir,
                        const struct standing *before, struct answer *answer, struct standing *now,
                        struct error *error)
{
    struct run_request request = {.count = 0};
    struct watch watch;
    double deadline_s = clock_now_s() + input->wait.wait_s;
    snprintf(request.request, sizeof request.request, "%s", input->verb);
    answer_start(answer, &request);
    watch_start(&watch, rundir, before->status.incarnation);
    int code = rundir_put_request(rundir, &answer->request, error);
    bool answered = false;
    while (code == ONWARD_OK && !answered && clock_now_s() < deadline_s) {
        sleep_s(look_s);
        watch_look(&watch, answer_event, answer);
        code = standing_read(rundir, now, error);
        answered = code == ONWARD_OK && is_answered(input, answer, before, now);
    }
    watch_end(&watch);
    if (code == ONWARD_OK && !answered)
        code = error_set(error, ONWARD_ERR_TIMEOUT,
                         "task %s did not %s in %g s; it was asked and may do so later (--wait)",
                         input->task.task, input->verb, input->wait.wait_s);
    return code;
}

static int tell_answer(const struct ask_input *input, const struct answer *answer,
                       const struct standing *before, const struct standing *now)
{
    char text[256];
    bool stops = !strcmp(input->verb, "stop");
    if (now->complete && !now->owned)
        return tell(input, now, 0, "is complete");
    if (is_refused(answer)) {
        snprintf(text, sizeof text, "refuses to %s: %s", input->verb, answer->reason);
        return tell(input, now, 1, text);
    }
    /* A code with a recipe saves without steps. */
    bool has_no_step = now->status.step == 0 && now->status.checkpoint_step < 0;
    if (stops && (now->status.step_count >= RUNDIR_ENDLESS_STEPS || has_no_step))
        snprintf(text, sizeof text, "is %s", now->state);
    else if (stops && now->status.checkpoint_step < 0)
        snprintf(text, sizeof text, "%s at step %lld, without a checkpoint", now->state,
                 (long long)now->status.step);
    else if (stops)
        snprintf(text, sizeof text, "%s at step %lld, checkpoint of step %lld", now->state,
                 (long long)now->status.step, (long long)now->status.checkpoint_step);
    else if (now->owned || now->status.checkpoint_step > before->status.checkpoint_step)
        snprintf(text, sizeof text, "has a checkpoint of step %lld",
                 (long long)now->status.checkpoint_step);
    else
        return tell(input, now, 1, "ended before it took a checkpoint");
    return tell(input, now, stops && strcmp(now->state, "stopped") != 0, text);
}

static int ask(const struct ask_input *input)
{
    struct rundir *rundir;
    struct standing before = {0}, now = {0};
    struct answer answer;
    struct error error;
    int exit_code, code = standing_look(&input->task, &rundir, &before, &error);
    if (code == ONWARD_OK && !before.owned) {
        bool fine = before.complete || !strcmp(input->verb, "stop");
        exit_code =
            tell(input, &before, fine ? 0 : 1, before.complete ? "is complete" : "is not running");
        rundir_close(rundir);
        return exit_code;
    }
    if (code == ONWARD_OK)
        code = ask_and_wait(input, rundir, &before, &answer, &now, &error);
    exit_code = code == ONWARD_OK ? tell_answer(input, &answer, &before, &now) : say_error(&error);
    rundir_close(rundir);
    return exit_code;
}

static int stop_main(int argc, char **argv)
{
    struct ask_input input = {.verb = "stop", .wait = {default_wait_s}};
    options_parse(&stop_argp, "onward stop", argc, argv, &input);
    return ask(&input);
}

static int checkpoint_main(int argc, char **argv)
{
    struct ask_input input = {.verb = "checkpoint", .wait = {default_wait_s}};
    options_parse(&checkpoint_argp, "onward checkpoint", argc, argv, &input);
    return ask(&input);
}

const struct verb verb_stop = {"stop", "ask a task to stop, resumable", stop_main};
const struct verb verb_checkpoint = {"checkpoint", "ask a task for a checkpoint now",
                                     checkpoint_main};
