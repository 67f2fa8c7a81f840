/* outputs.c - see outputs.h. */
#include "fixed_ranks/world/outputs.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/job_step.h"
#include "fixed_ranks/world/libraries.h"
#include "fixed_ranks/world/units.h"
#include "preload/files/files.h"
#include "preload/files/first_versions.h"
#include "preload/files/process.h"

enum { EARLY_DESCRIPTORS = 256 };

static struct {
    bool is_on, restores;
    bool is_inherited[EARLY_DESCRIPTORS];
    void (*warn)(const char *text);
} outputs;

static int check(int code, struct error *error)
{
    return code == ONWARD_OK ? code : error_set(error, code, "%s", onward_files_text());
}

void outputs_note_inherited(void)
{
    for (int fd = 0; fd < EARLY_DESCRIPTORS; fd++)
        outputs.is_inherited[fd] = fcntl(fd, F_GETFD) >= 0;
}

/* Before MPI_Init a process has no rank, and cannot know whether it restores. */
static void name_early_files(void)
{
    char path[PATH_MAX];
    struct stat status;
    files_lock();
    for (int fd = 0; fd < EARLY_DESCRIPTORS; fd++)
        if (!outputs.is_inherited[fd] && fstat(fd, &status) == 0 && S_ISREG(status.st_mode) &&
            status.st_nlink > 0 && (fcntl(fd, F_GETFL) & O_ACCMODE) != O_RDONLY &&
            path_of_descriptor(fd, path) && files_follow(path))
            files_warn(path,
                       "is open for writing before MPI_Init, so a restart cannot put it back");
    files_unlock();
}

void outputs_warn(void)
{
    char text[ERROR_TEXT_BYTES];
    for (const char *warning; outputs.is_on && (warning = onward_files_warning());) {
        /* A warning is short, and begins with its file. */
        const char *rest = path_below(warning, files.first_directory);
        snprintf(text, sizeof text, "%s", rest && *rest ? rest + 1 : warning);
        outputs.warn(text);
    }
}

/* Under a plain mpirun no launcher does this. Each start counts as a restart, so a user takes an
 * edit by ONWARD_IF_CHANGED=go-on. The other ranks wait for rank 0 in onward_files_begin. */
static void begin_first_versions(const struct outputs_start *start)
{
    char folder[PATH_MAX];
    const char *rule = getenv("ONWARD_IF_CHANGED");
    if (start->rank == 0 && (!start->record || (rule && !strcmp(rule, "go-on"))) &&
        first_versions_path(folder, start->run_directory, "", ""))
        path_remove_tree(folder);
    else if (start->rank == 0)
        first_versions_mark(start->run_directory, FIRST_VERSIONS_RESTARTED);
    first_versions_mark(start->run_directory, FIRST_VERSIONS_BEGUN);
}

static void name_edit(void *context, const char *path)
{
    (void)context;
    files_warn(path, "has changed since the task began, and the setup reads its first version; "
                     "ONWARD_IF_CHANGED=go-on takes the new one");
}

int outputs_open(const struct outputs_start *start, struct error *error)
{
    const char *wanted = getenv("ONWARD_FILES");
    if (wanted && strcmp(wanted, "off") == 0)
        return ONWARD_OK;
    if (wanted && *wanted && strcmp(wanted, "on") != 0)
        return error_set(error, ONWARD_ERR_INPUT, "ONWARD_FILES=%.40s: expected on or off", wanted);
    outputs.is_on = true;
    outputs.restores = start->record != NULL;
    outputs.warn = start->warn;
    bool has_launcher = getenv("ONWARD_START") || getenv(JOB_STEP_VARIABLE);
    if (!has_launcher)
        begin_first_versions(start);
    int code = check(onward_files_begin(start->run_directory, start->rank, start->ranks,
                                        start->number, start->record, start->record_bytes),
                     error);
    if (code == ONWARD_OK)
        name_early_files();
    files_lock();
    if (code == ONWARD_OK && !has_launcher && start->rank == 0)
        first_versions_visit_changed(files.run, name_edit, NULL);
    files_unlock();
    outputs_warn();
    return code;
}

bool outputs_are_restored(void)
{
    return outputs.restores;
}

void outputs_show(void)
{
    if (outputs.restores)
        (void)onward_files_end_setup(); /* outputs_end_setup reports a failure. */
}

int outputs_end_setup(struct error *error)
{
    int code = outputs.is_on ? check(onward_files_end_setup(), error) : ONWARD_OK;
    if (code != ONWARD_OK || !outputs.restores)
        return code;
    libraries_flush();
    code = check(onward_files_arrive(), error);
    units_arrive();
    outputs_warn();
    return code;
}

int outputs_note(int64_t step, const void **record, size_t *size, struct error *error)
{
    *record = NULL;
    *size = 0;
    libraries_flush();
    if (!outputs.is_on)
        return ONWARD_OK;
    units_show_positions();
    int code = check(onward_files_note(step, record, size), error);
    units_put_back();
    return code;
}

void outputs_end(void)
{
    if (outputs.is_on)
        onward_files_end();
}
