/* task_choice.h - finds the tasks that a person means without typing their whole names. */
#ifndef CLI_TASK_CHOICE_H
#define CLI_TASK_CHOICE_H

#include <jansson.h>

#include "cli/verbs/task_options.h"

enum task_filter { TASKS_ANY, TASKS_RUNNING, TASKS_RESUMABLE, TASKS_COMPLETE };

/* Returns the sorted names of the tasks in `directory` that pass the filter, and begin with
 * `prefix`. A prefix never ends within a number, since run1 is another task than run10. */
json_t *task_choice_list(const char *directory, const char *prefix, enum task_filter filter);

/* Returns the name of the one task that passes the filter and begins with options->task, which may
 * be NULL. A whole name is returned as it is, and so is a word that fits no task. Ends the process
 * with a usage error if several tasks fit, or if there is neither a word nor a task. */
const char *task_choice_complete(const char *verb, const struct task_options *options,
                                 enum task_filter filter);

#endif
