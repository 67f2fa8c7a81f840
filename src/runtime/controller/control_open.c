/* control_open.c - how a member becomes the controller: as the first one, which opens the run
 * directory, or in place of one that is gone. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/process/own_job.h"
#include "base/say.h"
#include "runtime/controller/control.h"
#include "runtime/member/handle.h"
#include "runtime/member/opened_files.h"
#include "runtime/member/options.h"
#include "store/inputs/unnamed_task.h"
#include "store/rundir/rundir_completion.h"

enum { CLAIM_POLL_NS = 1000000 };

/* ---- inputs ----
 * Without a launcher, the first controller compares the task's inputs with the
 * stored ones (store/inputs/inputs.h). It takes them from its own command line. */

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

static struct inputs *collect(const void *context)
{
    const struct onward *ow = context;
    const struct task_kind *kind = task_kind_named(ow->options.program);
    const char *lines = getenv(INPUTS_LINES_VARIABLE);
    struct inputs *inputs = inputs_create(kind->member ? kind->name : "run", NULL);
    if (lines && kind->trains_model)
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

/* Collects the inputs, and applies ONWARD_IF_CHANGED to a stored task. Call it before the run
 * directory is opened. The caller destroys *inputs, also after a failure. */
static int control_admit_inputs(struct onward *ow, struct inputs **inputs)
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

static void control_keep_inputs(struct onward *ow)
{
    struct control *control = ow->control;
    struct error error;
    if (!control->inputs)
        return;
    if (inputs_keep(control->inputs, control->rundir, &error) != ONWARD_OK)
        control_warn(ow, "%s", error.text);
}

void control_tell_origin(struct onward *ow)
{
    struct control *control = ow->control;
    if (!control->inputs || ow->run.incarnation == 1 || control->has_told_origin)
        return;
    control->has_told_origin = true;
    if (control->opened.source != SOURCE_FRESH || ow->options.service)
        say("task %s goes on from what its earlier run has stored in %s", ow->options.task,
            ow->run.path);
    else
        say("task %s begins at step 0: its earlier run has left no checkpoint in %s, and these "
            "hosts have no copy of its state",
            ow->options.task, ow->run.path);
}

/* ---- opening ---- */

static int open_run_directory(struct onward *ow, bool create, struct rundir **rundir)
{
    char base[4096];
    struct task_record record = {.task = (char *)ow->options.task,
                                 .program = (char *)ow->options.program,
                                 .config = "",
                                 .directory = "",
                                 .checkpoint = "auto",
                                 .created = "",
                                 .version = ONWARD_VERSION,
                                 .workers = (uint32_t)transport_size(ow->transport) - 1,
                                 .min_workers = (uint32_t)ow->options.min_workers,
                                 .max_workers = (uint32_t)ow->options.max_workers,
                                 .spares = (uint32_t)ow->options.spare_count,
                                 .subtask_count = ow->options.subtask_count,
                                 .step_count = -1, /* --steps may differ from run to run */
                                 .keep.newest = (uint32_t)ow->options.checkpoint_keep};
    int code = rundir_base(ow->options.directory, base, sizeof base, &ow->error);
    if (code == ONWARD_OK)
        code = rundir_open(base, ow->options.task, create ? &record : NULL, rundir, &ow->error);
    return code;
}

/* Waits for the launcher to claim this incarnation, and joins it. The launcher starts mpirun early,
 * but claims only once the previous incarnation has ended. */
static int join_task(struct onward *ow, struct rundir *rundir)
{
    const char *start = getenv("ONWARD_START");
    int64_t newest, deadline_ns = clock_ns() + duration_ns(CLAIM_LIMIT_S);
    while (rundir_newest_incarnation(rundir, &newest, &ow->error) == ONWARD_OK &&
           newest < ow->run.incarnation && clock_ns() < deadline_ns)
        sleep_ns(CLAIM_POLL_NS);
    return rundir_join(rundir, ow->run.incarnation, start ? strtoll(start, NULL, 10) : 0,
                       &ow->error);
}

/* Joins the launcher's incarnation, since the launcher holds the lock. Without a launcher, this
 * process claims the task itself. */
static int take_task(struct onward *ow, struct rundir *rundir)
{
    const char *incarnation = getenv("ONWARD_INCARNATION");
    if (ow->run.incarnation == 0 && incarnation && *incarnation)
        ow->run.incarnation = strtoll(incarnation, NULL, 10);
    if (ow->run.incarnation > 0)
        return join_task(ow, rundir);
    int code = rundir_update_task(
        rundir, ow->options.subtask_count,
        ow->options.step_count == ONWARD_UNTIL_FINISH ? -1 : ow->options.step_count, &ow->error);
    return code == ONWARD_OK ? rundir_claim(rundir, &ow->run.incarnation, &ow->error) : code;
}

static int install_control(struct onward *ow, struct controller *core, bool create)
{
    struct control *control = calloc(1, sizeof *control);
    if (!core || !control) {
        controller_destroy(core);
        free(control);
        return error_set(&ow->error, core ? ONWARD_ERR_MEMORY : ONWARD_ERR_ARGUMENT,
                         "the controller could not be made: its settings are out of range");
    }
    control->core = core;
    int code = open_run_directory(ow, create, &control->rundir);
    if (code == ONWARD_OK)
        code = take_task(ow, control->rundir);
    if (code != ONWARD_OK) {
        rundir_close(control->rundir);
        controller_destroy(core);
        free(control);
        return code;
    }
    ow->control = control;
    control->host_index = control_index_hosts();
    control_begin_status(ow);
    control_begin_saved(ow);
    control_begin_calls(ow);
    if (!create)
        control_await_log(ow);
    rundir_read_told(control->rundir, &control->told, NULL);
    return ONWARD_OK;
}

static int create_named(struct onward *ow)
{
    const char *incarnation = getenv("ONWARD_INCARNATION"); /* set by the launcher */
    struct controller_policy policy = options_policy(&ow->options);
    policy.can_relaunch = incarnation && *incarnation;
    struct inputs *inputs = NULL;
    int code = policy.can_relaunch ? ONWARD_OK : control_admit_inputs(ow, &inputs);
    if (code == ONWARD_OK)
        code = install_control(ow, controller_create(&policy), true);
    if (code != ONWARD_OK) {
        inputs_destroy(inputs);
        return code;
    }
    ow->control->inputs = inputs;
    snprintf(ow->run.path, sizeof ow->run.path, "%s", rundir_path(ow->control->rundir));
    code = rundir_number(ow->control->rundir, &ow->run.number, &ow->error);
    if (code != ONWARD_OK)
        return code;
    if (policy.can_relaunch) /* the launcher decides the number of steps */
        rundir_update_task(ow->control->rundir, ow->options.subtask_count, -1, NULL);
    if (rundir_read_status(ow->control->rundir, &ow->control->before, NULL) != ONWARD_OK)
        ow->control->before = (struct run_status){.task = ""};
    control_event(ow, "start",
                  json_pack("{s:s, s:i, s:s}", "program", ow->options.program, "members",
                            transport_size(ow->transport), "inject", ow->options.inject));
    control_keep_inputs(ow);
    return ONWARD_OK;
}

/* Members that start commands have found their files by the plain name already. */
int control_create(struct onward *ow)
{
    struct unnamed_task task = {ow->options.directory, collect, ow, true, "task", -1};
    bool is_named = *ow->options.task != '\0';
    if (!getenv("ONWARD_INCARNATION") && !(ow->options.end_time_s > 0))
        ow->options.end_time_s = ow->run.job_end_s = own_job_end_time_s();
    opened_files_ignore(true);
    int code = is_named || task_kind_named(ow->options.program)->starts_commands
                   ? ONWARD_OK
                   : unnamed_task_choose(&task, &ow->error);
    if (code == ONWARD_OK && !is_named)
        code = options_name_task(&ow->options, task.name, &ow->error);
    if (code == ONWARD_OK)
        code = create_named(ow);
    opened_files_ignore(false);
    if (task.reservation >= 0)
        close(task.reservation);
    return code;
}

int control_take_over(struct onward *ow)
{
    control_confirm_takeover(ow);
    struct controller *core = controller_load(ow->heritage.core, ow->heritage.core_size);
    int code = install_control(ow, core, false);
    if (code != ONWARD_OK)
        return code;
    struct control *control = ow->control;
    if ((code = control_load_hosts(ow)) != ONWARD_OK) {
        control_destroy(ow);
        return code;
    }
    control->started = true;
    control_inherit_spawn(ow);
    memcpy(control->arrays, ow->arrays, ow->array_count * sizeof *ow->arrays);
    control->array_count = ow->array_count;
    /* The core was serialized before the members agreed to the opening. They did agree, or this
     * member would not have the bytes. */
    control_feed(ow, (struct controller_event){.type = EVENT_OPENED, .epoch = ow->role.epoch});
    control_tell_epoch(ow);
    struct controller_event start = {.type = EVENT_START, .member = ow->member};
    control_fill_start(ow, &start);
    control_feed(ow, start);
    control_inherit_end(ow);
    if (!control_ends(ow))
        control_inherit_requests(ow);
    return ONWARD_OK;
}

void control_destroy(struct onward *ow)
{
    if (!ow->control)
        return;
    control_release_signal(ow);
    control_release_commit(ow);
    control_forget_waits(ow);
    inputs_watch(ow->control->inputs, ow->control->rundir, true);
    inputs_destroy(ow->control->inputs);
    control_end_calls(ow);
    rundir_close(ow->control->rundir);
    controller_destroy(ow->control->core);
    control_release_copies(ow);
    control_release_members(ow);
    control_release_pace(ow);
    json_decref(ow->control->host_index);
    free(ow->control);
    ow->control = NULL;
}
