/* outputs.c - see outputs.h. */
#include "world/outputs.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "files/files.h"
#include "files/first_inputs.h"
#include "files/process.h"
#include "mpi/world_calls.h"
#include "runtime/state/own_state.h"
#include "store/inputs/inputs.h"
#include "world/libraries.h"
#include "world/units.h"

enum { EARLY_DESCRIPTORS = 256 };

static struct {
    bool is_on, restores;
    bool is_inherited[EARLY_DESCRIPTORS];
    struct world_pointers pointers;
} outputs;

static int check(struct onward *ow, int code)
{
    return code == ONWARD_OK ? code : error_set(&ow->error, code, "%s", onward_files_text());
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

void outputs_warn(struct onward *ow)
{
    char text[ERROR_TEXT_BYTES];
    for (const char *warning; outputs.is_on && (warning = onward_files_warning());) {
        /* A warning is short, and begins with its file. */
        const char *rest = path_below(warning, files.first_directory);
        snprintf(text, sizeof text, "%s", rest && *rest ? rest + 1 : warning);
        worker_warn(ow, text);
    }
}

/* A user who resumes a task may have changed an input on purpose. Without a state nothing can mix.
 */
static bool takes_new_inputs(void)
{
    const char *start = getenv("ONWARD_START"), *rule = getenv(INPUTS_RULE_VARIABLE);
    return start && !strcmp(start, "1") && (!outputs.restores || (rule && !strcmp(rule, "go-on")));
}

int outputs_open(struct onward *ow, const struct items *items)
{
    const char *wanted = getenv("ONWARD_FILES");
    uint64_t size;
    const char *record = items_find_rest(items, &size);
    if (wanted && strcmp(wanted, "off") == 0)
        return ONWARD_OK;
    if (wanted && *wanted && strcmp(wanted, "on") != 0)
        return error_set(&ow->error, ONWARD_ERR_INPUT, "ONWARD_FILES=%.40s: expected on or off",
                         wanted);
    outputs.is_on = true;
    outputs.restores = size > sizeof outputs.pointers;
    if (outputs.restores) {
        memcpy(&outputs.pointers, record, sizeof outputs.pointers);
        record += sizeof outputs.pointers;
        size -= sizeof outputs.pointers;
    }
    /* After a task's first start, the other ranks wait for rank 0 in onward_files_begin. */
    first_inputs_begin(ow->run.path,
                       ow->role.rank == 0 && ow->run.incarnation > 1 && takes_new_inputs());
    int code =
        check(ow, onward_files_begin(ow->run.path, ow->role.rank, ow->role.size,
                                     ow->run.incarnation, outputs.restores ? record : NULL, size));
    if (code == ONWARD_OK)
        name_early_files();
    outputs_warn(ow);
    return code;
}

void outputs_show(void)
{
    if (outputs.restores)
        (void)onward_files_end_setup(); /* It fails only before onward_files_begin. */
}

int outputs_end_setup(struct onward *ow)
{
    int code = outputs.is_on ? check(ow, onward_files_end_setup()) : ONWARD_OK;
    if (code != ONWARD_OK || !outputs.restores)
        return code;
    libraries_flush();
    code = check(ow, onward_files_arrive());
    units_arrive();
    if (code == ONWARD_OK && !world_calls_set_pointers(&outputs.pointers))
        code = error_set(&ow->error, ONWARD_ERR_MPI,
                         "an MPI file cannot be set to its position at the copy");
    outputs_warn(ow);
    return code;
}

int outputs_save(struct onward *ow)
{
    const void *record;
    size_t size;
    libraries_flush();
    if (!outputs.is_on)
        return ONWARD_OK;
    world_calls_get_pointers(&outputs.pointers);
    units_show_positions();
    int code = check(ow, onward_files_note(ow->complete_step, &record, &size));
    units_put_back();
    if (code == ONWARD_OK)
        code = own_state_add(ow, &outputs.pointers, sizeof outputs.pointers);
    if (code == ONWARD_OK)
        code = own_state_add(ow, record, size);
    outputs_warn(ow);
    return code;
}
