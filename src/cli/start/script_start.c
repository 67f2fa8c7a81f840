/* script_start.c - see script_start.h. */
#include "cli/start/script_start.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "apps/torchrun/protocol.h"
#include "launch/programs/find.h"
#include "launch/programs/python_use.h"

const char *script_start_python(const struct task_record *record)
{
    uint32_t at = strcmp(record->program, "torchrun") == 0 ? 0 : record->argument_count;
    while (at < record->argument_count && strcmp(record->arguments[at], "--") != 0)
        at++;
    bool has_form = at + 3 < record->argument_count && !strcmp(record->arguments[at + 2], "-u");
    return has_form && strstr(record->arguments[at + 1], "python") ? record->arguments[at + 1]
                                                                   : NULL;
}

int script_start_prepare(struct script_start *start, const struct task_record *record,
                         const char *run, struct error *error)
{
    char wait_s[32];
    bool is_script = !strcmp(record->program, "torchrun");
    const char *python = script_start_python(record);
    snprintf(wait_s, sizeof wait_s, "%g", record->lost_hosts.wait_s);
    unsetenv(SCRIPT_ENTRY_VARIABLE);
    if (is_script)
        setenv(SCRIPT_WAIT_VARIABLE, wait_s, 1);
    if (!python)
        return ONWARD_OK;
    int code = python_find_entry(start->entry, sizeof start->entry, error);
    if (code == ONWARD_OK)
        code = find_library("libonward-files.so.0", start->files_library,
                            sizeof start->files_library, error);
    if (code != ONWARD_OK)
        return code;
    if (strpbrk(start->files_library, " :"))
        return error_set(error, ONWARD_ERR_INPUT,
                         "%.400s: expected a path without blanks and colons, for LD_PRELOAD",
                         start->files_library);
    const char *const preloader[] = {python,      "-u", start->entry,
                                     "--preload", run,  start->files_library};
    memcpy(start->preloader, preloader, sizeof preloader);
    if (setenv(SCRIPT_ENTRY_VARIABLE, start->entry, 1) != 0 ||
        setenv(SCRIPT_FILES_VARIABLE, start->files_library, 1) != 0)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory for the ranks' environment");
    return ONWARD_OK;
}
