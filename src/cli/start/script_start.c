/* script_start.c - see script_start.h. */
#include "cli/start/script_start.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fixed_ranks/member/protocol.h"
#include "launch/programs/find.h"
#include "launch/programs/python_use.h"

/* Returns the index of the command among the arguments, or their count. */
static uint32_t find_command(const struct task_record *record)
{
    uint32_t at = task_kind_of(record)->saves_ranks ? 0 : record->argument_count;
    while (at < record->argument_count && strcmp(record->arguments[at++], "--") != 0)
        ;
    return at;
}

const char *script_start_python(const struct task_record *record)
{
    uint32_t at = find_command(record);
    bool has_form = at + 2 < record->argument_count && !strcmp(record->arguments[at + 1], "-u") &&
                    !task_record_has_job_step(record);
    return has_form && strstr(record->arguments[at], "python") ? record->arguments[at] : NULL;
}

static int find_preloaded(const char *name, char path[PATH_MAX], struct error *error)
{
    int code = find_library(name, path, PATH_MAX, error);
    return code == ONWARD_OK && strpbrk(path, " :")
               ? error_set(error, ONWARD_ERR_INPUT,
                           "%.400s: expected a path without blanks and colons, for LD_PRELOAD",
                           path)
               : code;
}

static int prepare_job_step(struct script_start *start, const struct task_record *record,
                            bool is_resumed, struct error *error)
{
    const char *name = task_record_option(record, JOB_STEP_OPTION);
    uint32_t at = find_command(record);
    start->job_step = (struct job_step_settings){.launcher = site_launcher_find(name),
                                                 .line = record->arguments + at,
                                                 .line_count = record->argument_count - at,
                                                 .is_resumed = is_resumed,
                                                 .entry = start->entry,
                                                 .entry_library = start->entry_library,
                                                 .files_library = start->files_library};
    if (!start->job_step.launcher)
        return error_set(error, ONWARD_ERR_INPUT,
                         "task %s has the launcher %.40s: expected one that this release knows",
                         record->task, name);
    return find_preloaded("libonward-entry.so.0", start->entry_library, error);
}

int script_start_prepare(struct script_start *start, const struct task_record *record,
                         const char *run, bool is_resumed, struct error *error)
{
    char wait_s[32];
    bool is_script = task_kind_of(record)->saves_ranks;
    const char *python = script_start_python(record);
    snprintf(wait_s, sizeof wait_s, "%g", record->lost_hosts.wait_s);
    unsetenv(SCRIPT_ENTRY_VARIABLE); /* An enclosing task may have set these. */
    unsetenv(JOB_STEP_NUMBER_VARIABLE);
    if (is_script)
        setenv(SCRIPT_WAIT_VARIABLE, wait_s, 1);
    if (!python && !task_record_has_job_step(record))
        return ONWARD_OK;
    int code = python_find_entry(start->entry, sizeof start->entry, error);
    if (code == ONWARD_OK)
        code = find_preloaded("libonward-files.so.0", start->files_library, error);
    if (code != ONWARD_OK || !python)
        return code == ONWARD_OK ? prepare_job_step(start, record, is_resumed, error) : code;
    const char *const preloader[] = {python,      "-u", start->entry,
                                     "--preload", run,  start->files_library};
    memcpy(start->preloader, preloader, sizeof preloader);
    if (setenv(SCRIPT_ENTRY_VARIABLE, start->entry, 1) != 0 ||
        setenv(SCRIPT_FILES_VARIABLE, start->files_library, 1) != 0)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory for the ranks' environment");
    return ONWARD_OK;
}
