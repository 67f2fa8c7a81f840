/* control_inputs.c - see control_inputs.h. */
#include "runtime/controller/control_inputs.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/match.h"
#include "base/say.h"
#include "runtime/controller/control.h"
#include "store/rundir/rundir_completion.h"

static void add_command_line(struct inputs *inputs)
{
    char *word = NULL;
    size_t room = 0;
    FILE *file = fopen("/proc/self/cmdline", "re");
    if (!file)
        return;
    if (getdelim(&word, &room, '\0', file) > 0)
        inputs_add_program(inputs, word, "/proc/self/exe");
    while (getdelim(&word, &room, '\0', file) > 0)
        inputs_add_argument(inputs, word);
    free(word);
    fclose(file);
}

static struct inputs *collect(const struct onward *ow)
{
    static const char *const verbs[] = {"train", "farm", "gang", "torchrun", NULL};
    const char *program = ow->options.program, *lines = getenv(INPUTS_LINES_VARIABLE);
    struct inputs *inputs = inputs_create(is_one_of(program, verbs) ? program : "run", NULL);
    if (lines && strcmp(program, "train") == 0)
        inputs_add_lines(inputs, lines);
    else
        add_command_line(inputs);
    return inputs;
}

static int admit(struct onward *ow, struct inputs **inputs, struct rundir *rundir,
                 enum inputs_rule rule)
{
    struct run_completion completion;
    struct inputs_verdict verdict;
    bool is_complete = false;
    rundir_read_completion(rundir, &completion, &is_complete, NULL);
    int code = inputs_admit(*inputs, rundir, rule,
                            is_complete && completion.step >= ow->options.step_count,
                            INPUTS_RULE_VARIABLE "=", &verdict, &ow->error);
    if (code == ONWARD_OK || !verdict.is_changed || rule != INPUTS_AFRESH)
        return code;
    inputs_destroy(*inputs); /* The comparison has copied what is known of the old task's files. */
    *inputs = collect(ow);
    return inputs_start_afresh(rundir, verdict.changes, &ow->error);
}

int control_admit_inputs(struct onward *ow, struct inputs **inputs)
{
    struct rundir *rundir;
    enum inputs_rule rule;
    *inputs = collect(ow);
    if (!*inputs)
        return error_set(&ow->error, ONWARD_ERR_MEMORY, "no memory for the task's inputs");
    int code = inputs_default_rule(&rule, &ow->error);
    if (code != ONWARD_OK)
        return code;
    code = rundir_open_owned(ow->options.directory, ow->options.task, NULL, &rundir, &ow->error);
    if (code != ONWARD_OK)
        return code == ONWARD_ERR_NOT_FOUND ? ONWARD_OK : code;
    code = admit(ow, inputs, rundir, rule);
    rundir_close(rundir);
    return code;
}

void control_keep_inputs(struct onward *ow)
{
    struct control *control = ow->control;
    struct error error;
    if (!control->inputs)
        return;
    if (inputs_keep(control->inputs, control->rundir, &error) != ONWARD_OK)
        control_warn(ow, "%s", error.text);
    if (ow->run.incarnation > 1)
        say("task %s goes on from what its earlier run has stored in %s", ow->options.task,
            ow->run.path);
}
