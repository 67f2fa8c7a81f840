/* step_task.h - the options and the record of a new task that is a job step. */
#ifndef CLI_STEP_TASK_H
#define CLI_STEP_TASK_H

#include "cli/options/launch_options.h"

/* --recipe and --no-recipe */
extern const struct argp recipe_argp;

/* `row` names the launcher in site_launcher.c, and `line` begins with the launcher's program. The
 * record lasts until the next call. */
struct task_record step_task(const struct launch_options *options, const char *row,
                             const struct texts *line);

#endif
