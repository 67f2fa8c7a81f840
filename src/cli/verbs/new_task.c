/* new_task.c - see new_task.h. */
#include "cli/verbs/new_task.h"

#include <limits.h>
#include <unistd.h>

#include "cli/start/start.h"
#include "config.h"

struct task_record new_task(const struct launch_options *options, const char *program,
                            const char *name)
{
    static char task[RUNDIR_TASK_BYTES], here[PATH_MAX];
    start_make_task(name, task, sizeof task);
    struct task_record record = {.task = options->task ? (char *)options->task : task,
                                 .program = (char *)program,
                                 .config = (char *)"",
                                 .directory = getcwd(here, sizeof here),
                                 .min_workers = 1,
                                 .step_count = -1,
                                 .checkpoint = (char *)"auto",
                                 .keep.newest = 3,
                                 .version = (char *)PACKAGE_VERSION};
    start_override(options, &record);
    return record;
}
