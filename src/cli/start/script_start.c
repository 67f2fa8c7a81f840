/* script_start.c - see script_start.h. */
#include "cli/start/script_start.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fixed_ranks/member/protocol.h"
#include "launch/batch/batch.h"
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

int script_start_plan(struct script_start *start, const struct launch_options *options,
                      const struct task_record *record, struct error *error)
{
    struct step_mpirun *mpirun = &start->mpirun;
    uint32_t at = find_command(record) + 1;
    bool has_mpirun = task_record_find_mpirun_program(record) > 0;
    start->job_step.keeps_stdout = options->json;
    if (!has_mpirun)
        return ONWARD_OK;
    start->job_step.mpirun = mpirun;
    mpirun->choice.given = options->mpirun;
    mpirun->command = (struct command_settings){
        .is_root = geteuid() == 0, .is_plain = true, .in_allocation = batch_now() != NULL};
    int code = mpirun_choose(&mpirun->choice, MPIRUN_FOR_USERS_PROGRAM, &mpirun->command, error);
    if (code == ONWARD_OK)
        code = find_own("onward-rank", "ONWARD_RANK_PROGRAM", mpirun->parent, sizeof mpirun->parent,
                        error);
    if (code == ONWARD_OK)
        code = line_read(&mpirun->line, record->arguments + at,
                         at < record->argument_count ? record->argument_count - at : 0, error);
    line_add_raw(&mpirun->line, &options->mpirun_arguments);
    return code == ONWARD_OK ? step_mpirun_plan(mpirun, record->hosts, error) : code;
}

static int prepare_job_step(struct script_start *start, const struct task_record *record,
                            bool is_resumed, struct error *error)
{
    const char *name = task_record_option(record, JOB_STEP_OPTION);
    uint32_t at = find_command(record);
    struct job_step_settings *step = &start->job_step;
    step->launcher = site_launcher_find(name);
    step->line = record->arguments + at;
    step->line_count = record->argument_count - at;
    step->is_resumed = is_resumed;
    step->entry = start->entry;
    step->entry_library = start->entry_library;
    step->files_library = start->files_library;
    if (!step->launcher)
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
