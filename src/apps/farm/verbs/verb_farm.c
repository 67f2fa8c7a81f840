/* verb_farm.c - onward farm: independent commands on all workers. The input is read whole before
 * anything is started or written. A copy goes into the run directory, so the task continues even if
 * the original changes or disappears. */
#include <limits.h>
#include <stdio.h>

#include "apps/farm/farm_kind.h"
#include "apps/farm/verbs/farm_conclude.h"
#include "apps/farm/verbs/farm_options.h"
#include "apps/farm/verbs/farm_report.h"
#include "base/say.h"
#include "cli/verbs/app.h"
#include "cli/verbs/new_task.h"
#include "cli/verbs/verb.h"
#include "launch/job/job_line.h"

static int publish(void *farm_options, const char *run, struct error *error)
{
    const struct farm_options *options = farm_options;
    char path[PATH_MAX];
    int code = file_join(path, sizeof path, run, "commands", error);
    if (code == ONWARD_OK)
        code = commands_publish(options->commands, path, error);
    if (code != ONWARD_OK || !options->input.tags)
        return code;
    code = file_join(path, sizeof path, run, "tags", error);
    return code == ONWARD_OK ? commands_publish(options->tags, path, error) : code;
}

static int start_farm(struct farm_options *options)
{
    static char beginning[1 << 16];
    commands_beginning(options->commands, beginning, sizeof beginning);
    options->launch.inputs.commands = beginning;
    struct task_record record = new_task(&options->launch, farm_kind.name, "farm");
    record.arguments = options->passed.words;
    record.argument_count = options->passed.count;
    record.step_count = record.subtask_count = commands_added(options->commands);
    options->launch.hooks.prepare = publish;
    options->launch.hooks.prepare_context = options;
    job_line_find(&options->launch, &record, false);
    return farm_start(&options->launch, &record, false);
}

static int farm_main(int argc, char **argv)
{
    struct farm_options options = {.passed.verb = "farm"};
    struct error error;
    int code = commands_begin(&options.commands, &error);
    if (code == ONWARD_OK)
        code = commands_begin(&options.tags, &error);
    farm_options_parse(&options, argc, argv);
    if (code == ONWARD_OK)
        code = farm_input_read(&options.input, options.commands, &error);
    if (code == ONWARD_OK && options.is_rehearsal)
        code = commands_print(options.commands, stdout, &error);
    int exit_code = code != ONWARD_OK      ? say_error(&error)
                    : options.is_rehearsal ? finish_output(0)
                                           : start_farm(&options);
    commands_discard(options.commands);
    commands_discard(options.tags);
    farm_options_clear(&options);
    return exit_code;
}

static int resume_farm(struct launch_options *options, struct task_record *record)
{
    return farm_start(options, record, true);
}

const struct app app_farm = {.kind = &farm_kind, .resume = resume_farm, .report = farm_report};

const struct verb verb_farm = {
    "farm", "run independent commands, each exactly once, on all workers", farm_main};
