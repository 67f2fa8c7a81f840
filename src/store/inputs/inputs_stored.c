/* inputs_stored.c - reads and writes inputs.json, and notes the task's outputs in it. */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file_head.h"
#include "base/guess.h"
#include "base/say.h"
#include "store/inputs/content.h"
#include "store/inputs/inputs_internal.h"
#include "store/inputs/read_files.h"

enum { LOOK_EVERY_NS = 100000000, FILES_A_LOOK = 32, PAUSE_FOR_A_FILE_NS = 10000000 };

static const char file_name[] = "inputs.json";

/* Earlier releases kept the checksums of a trainer's data in data.sum. */
static void add_old_sums(struct inputs *old, const struct rundir *rundir)
{
    char path[PATH_MAX], train[33], test[33], lines[128];
    if (file_join(path, sizeof path, rundir_path(rundir), "data.sum", NULL) == ONWARD_OK &&
        file_head(path, lines, sizeof lines) > 0 &&
        sscanf(lines, "%32s train %32s test", train, test) == 2) {
        snprintf(lines, sizeof lines, "the training data=%s\nthe test data=%s\n", train, test);
        inputs_add_lines(old, lines);
    }
}

/* Takes the inputs of a task without inputs.json from task.yaml. An earlier release stored that
 * task, or it is new. Without a launcher, task.yaml has neither a directory nor the command. */
static int load_record(const struct rundir *rundir, bool has_launcher, json_t **root,
                       struct error *error)
{
    struct task_record record;
    int code = rundir_read_task(rundir, &record, error);
    if (code != ONWARD_OK)
        return code;
    if (has_launcher || *record.directory || task_kind_of(&record)->trains_model) {
        struct inputs *old = inputs_create(record.program, record.config);
        for (uint32_t i = task_record_find_mpirun_program(&record); i < record.argument_count; i++)
            inputs_add_text(old, record.arguments[i]);
        add_old_sums(old, rundir);
        if (old && !old->has_failed)
            *root = json_pack("{s:O}", "inputs", old->entries);
        inputs_destroy(old);
        if (!*root)
            code = error_set(error, ONWARD_ERR_MEMORY, "no memory for the task's inputs");
    }
    task_record_clear(&record);
    return code;
}

int inputs_load(const struct rundir *rundir, bool has_launcher, json_t **root, struct error *error)
{
    char path[PATH_MAX];
    json_error_t problem;
    uint64_t size;
    int fd;
    *root = NULL;
    int code = file_join(path, sizeof path, rundir_path(rundir), file_name, error);
    if (code == ONWARD_OK)
        code = file_open_plain(path, &fd, &size, error);
    if (code != ONWARD_OK)
        return code == ONWARD_ERR_NOT_FOUND ? load_record(rundir, has_launcher, root, error) : code;
    FILE *file = fdopen(fd, "r");
    if (!file) {
        close(fd);
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", path);
    }
    *root = json_loadf(file, 0, &problem);
    fclose(file);
    if (json_is_object(json_object_get(*root, "inputs")))
        return ONWARD_OK;
    json_decref(*root);
    *root = NULL;
    return error_set(error, ONWARD_ERR_CORRUPT,
                     "%s: expected the task's inputs in JSON; without this file the task goes on",
                     path);
}

int inputs_keep(struct inputs *inputs, const struct rundir *rundir, struct error *error)
{
    char path[PATH_MAX];
    if (inputs->has_other_reads)
        read_files_forget(rundir_path(rundir));
    inputs->has_other_reads = false;
    if (inputs->is_stored)
        return ONWARD_OK;
    int code = file_join(path, sizeof path, rundir_path(rundir), file_name, error);
    if (code != ONWARD_OK)
        return code;
    char *text = json_dumps(inputs->root, JSON_INDENT(1));
    struct fence fence = rundir_fence(rundir);
    code = text ? file_replace_fenced(path, text, strlen(text), &fence, error)
                : error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", path);
    free(text);
    inputs->is_stored = code == ONWARD_OK;
    return code;
}

/* The rename takes the whole task away at once, so a crash cannot leave a half of it to go on
 * from. No task ID begins with a dot. */
int inputs_start_afresh(struct rundir *rundir, const char *changes, struct error *error)
{
    char aside[PATH_MAX + 16];
    const char *path = rundir_path(rundir), *task = strrchr(path, '/') + 1;
    snprintf(aside, sizeof aside, "%.*s.%s.old", (int)(task - path), path, task);
    file_remove_tree(aside);
    if (rename(path, aside) != 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s cannot be removed", path);
    say("task %s starts afresh, and what it had stored is removed: %s", task, changes);
    file_remove_tree(aside);
    return ONWARD_OK;
}

/* A directory is looked at the more rarely the more files it has, which spares the file server. */
static void look_at(struct inputs *inputs, const json_t *file, bool is_last)
{
    json_t *entry = json_array_get(file, 0), *due_ns = json_array_get(file, 2);
    if (entry_has_role(entry, "output") || (!is_last && clock_ns() < json_integer_value(due_ns)))
        return;
    json_integer_set(due_ns, clock_ns() + content_watched_files(entry) * PAUSE_FOR_A_FILE_NS);
    const char *path = json_string_value(json_array_get(file, 1));
    if (!content_was_written(entry, path, is_last) ||
        (inputs->first.has && inputs->first.has(inputs->first.context, path)) ||
        (json_integer_value(json_object_get(entry, "size")) > 0 &&
         !guess(GUESS_ARGUMENT_IS_OUTPUT, path)))
        return;
    if (json_integer_value(json_object_get(entry, "size")) > 0)
        json_object_set_new(entry, "existed", json_true());
    content_forget(entry);
    json_object_set_new(entry, "role", json_string("output"));
    inputs->is_stored = false;
}

void inputs_watch(struct inputs *inputs, const struct rundir *rundir, bool is_last)
{
    if (!inputs || (!is_last && clock_ns() < inputs->next_look_ns))
        return;
    size_t count = json_array_size(inputs->files);
    inputs->next_look_ns = clock_ns() + LOOK_EVERY_NS;
    for (size_t i = 0; i < count && (is_last || i < FILES_A_LOOK); i++)
        look_at(inputs, json_array_get(inputs->files, inputs->next_file++ % count), is_last);
    inputs_keep(inputs, rundir, NULL); /* The next look tries again. */
}
