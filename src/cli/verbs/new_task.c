/* new_task.c - see new_task.h. */
#include "cli/verbs/new_task.h"

#include <ctype.h>
#include <dirent.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/say.h"
#include "cli/start/start.h"
#include "cli/verbs/standing.h"
#include "config.h"
#include "launch/batch/batch.h"

enum { NAME_BYTES = 32, MOST_EARLIER_TASKS = 16, ANSWER_LIMIT_S = 60 };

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

static bool has_same_command(const struct rundir *rundir, const struct task_record *record)
{
    struct task_record old = {.task = NULL};
    bool is_same = rundir_read_task(rundir, &old, NULL) == ONWARD_OK && record->directory &&
                   !strcmp(old.directory, record->directory) &&
                   old.argument_count == record->argument_count;
    for (uint32_t i = 0; is_same && i < old.argument_count; i++)
        is_same = !strcmp(old.arguments[i], record->arguments[i]);
    task_record_clear(&old);
    return is_same;
}

/* Finds the last task of the same command. Default names of one program sort by their time. A sweep
 * may have left thousands of them, so only the newest are read. */
static bool find_earlier(const char *base, const struct task_record *record,
                         char name[RUNDIR_TASK_BYTES], struct standing *standing)
{
    struct dirent **entries = NULL;
    size_t program_bytes =
        (size_t)(strrchr(record->task, '-') - record->task) - strlen("YYYYMMDD-HHMMSS");
    int count = scandir(base, &entries, NULL, alphasort), left = MOST_EARLIER_TASKS;
    bool is_found = false;
    while (count-- > 0) {
        const char *each = entries[count]->d_name;
        struct rundir *rundir = NULL;
        if (!is_found && !strncmp(each, record->task, program_bytes) &&
            isdigit((unsigned char)each[program_bytes]) && left-- > 0) {
            snprintf(name, RUNDIR_TASK_BYTES, "%.*s", RUNDIR_TASK_BYTES - 1, each);
            is_found = standing_look(&(struct task_options){.directory = base, .task = name},
                                     &rundir, standing, NULL) == ONWARD_OK &&
                       has_same_command(rundir, record);
        }
        rundir_close(rundir);
        free(entries[count]);
    }
    free(entries);
    return is_found;
}

/* Without a person's answer the command runs, as it would without onward. */
static bool is_declined(void)
{
    char answer[16] = "";
    if (!isatty(STDERR_FILENO) || tcgetpgrp(STDIN_FILENO) != getpgrp())
        return false;
    fprintf(stderr, "Start again from step 0? The program may overwrite that task's files. [y/N] ");
    if (poll(&(struct pollfd){STDIN_FILENO, POLLIN, 0}, 1, 1000 * ANSWER_LIMIT_S) > 0)
        return read(STDIN_FILENO, answer, sizeof answer) <= 0 ||
               tolower((unsigned char)*answer) != 'y';
    fprintf(stderr, "no answer in %d s, so it starts\n", ANSWER_LIMIT_S);
    return false;
}

int new_task_start(const struct launch_options *options, struct task_record *record)
{
    char base[PATH_MAX], name[RUNDIR_TASK_BYTES];
    struct standing earlier;
    if (!options->task && !batch_job() &&
        rundir_base(options->directory, base, sizeof base, NULL) == ONWARD_OK &&
        find_earlier(base, record, name, &earlier) && earlier.status.checkpoint_step > 0 &&
        (!strcmp(earlier.state, "stopped") || !strcmp(earlier.state, "interrupted"))) {
        say("this command was %s, and has saved step %lld: `onward resume %s%s%s' resumes it",
            earlier.state, (long long)earlier.status.checkpoint_step, name,
            options->directory ? " --dir " : "", options->directory ? options->directory : "");
        if (is_declined())
            return EXIT_USAGE;
    }
    return start_task(options, record, false);
}
