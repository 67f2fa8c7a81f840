/* new_task.c - see new_task.h. */
#include "cli/verbs/new_task.h"

#include <ctype.h>
#include <limits.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "config.h"
#include "launch/batch/batch.h"

enum { NAME_BYTES = 32 };

void new_task_name(const char *program, char *task, size_t task_bytes)
{
    const char *slash = strrchr(program, '/');
    char name[NAME_BYTES], moment[32];
    struct tm parts;
    time_t now = time(NULL);
    snprintf(name, sizeof name, "%.31s", slash ? slash + 1 : program);
    name[strcspn(name, ".")] = '\0';
    for (char *c = name; *c; c++)
        if (!isalnum((unsigned char)*c) && *c != '_')
            *c = '-';
    if (!isalnum((unsigned char)name[0]))
        snprintf(name, sizeof name, "task");
    localtime_r(&now, &parts);
    strftime(moment, sizeof moment, "%Y%m%d-%H%M%S", &parts);
    const char *job = batch_job();
    if (job) /* launch/job/job_line.h tells the lines of one job apart. */
        snprintf(task, task_bytes, "%s-%s", name, job);
    else
        snprintf(task, task_bytes, "%s-%s-%ld", name, moment, (long)getpid());
}

struct task_record new_task(const struct launch_options *options, const char *program,
                            const char *name)
{
    static char task[RUNDIR_TASK_BYTES], here[PATH_MAX];
    new_task_name(name, task, sizeof task);
    struct task_record record = {.task = options->task ? (char *)options->task : task,
                                 .program = (char *)program,
                                 .config = (char *)"",
                                 .directory = getcwd(here, sizeof here),
                                 .step_count = -1,
                                 .version = (char *)PACKAGE_VERSION};
    launch_options_override(options, &record);
    return record;
}
