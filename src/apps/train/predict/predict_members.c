/* predict_members.c - predictions by all workers of a task.
 *
 * The rows are cut into parts of one size. In each step, every subtask writes one part to a file of
 * its own. A part that is repeated after a loss therefore gives the same file. The first worker
 * joins the parts at the end. */
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "apps/train/base/step_error.h"
#include "apps/train/predict/predict.h"
#include "onward.h"
#include "store/io/file.h"

enum { PART_ROWS = 4096, SUBTASKS = 16, COPY_BYTES = 1 << 16 };

struct parts {
    struct onward *ow;
    struct model *model;
    struct reader *reader;
    const char *output;
    uint64_t count, missing;
};

static int part_path(const struct parts *parts, uint64_t part, char *path, struct error *error)
{
    char name[64];
    snprintf(name, sizeof name, "parts/%08" PRIu64 ".csv", part);
    return file_join(path, PATH_MAX, onward_run_directory(parts->ow), name, error);
}

static int write_part(struct parts *parts, uint64_t part, struct error *error)
{
    char path[PATH_MAX], *text = NULL;
    size_t size = 0;
    uint64_t first = part * PART_ROWS, left = reader_rows(parts->reader) - first;
    int code = part_path(parts, part, path, error);
    FILE *file = code == ONWARD_OK ? open_memstream(&text, &size) : NULL;
    if (!file)
        return code == ONWARD_OK ? error_set(error, ONWARD_ERR_MEMORY, "no memory for a part")
                                 : code;
    code = predict_write_rows(parts->model, parts->reader, first,
                              left < PART_ROWS ? left : PART_ROWS, file, &parts->missing, error);
    if (fclose(file) != 0 && code == ONWARD_OK)
        code = error_set(error, ONWARD_ERR_MEMORY, "no memory for a part");
    if (code == ONWARD_OK)
        code = file_replace_unsynced(path, text, size, NULL, error);
    free(text);
    return code;
}

static int do_step(struct parts *parts, const struct onward_role *role, struct error *error)
{
    uint64_t missing = parts->missing;
    for (uint32_t k = role->first; k < role->first + role->count; k++) {
        uint64_t part = (uint64_t)role->step * SUBTASKS + k;
        int code = part < parts->count ? write_part(parts, part, error) : ONWARD_OK;
        if (code != ONWARD_OK)
            return code;
    }
    if (missing == 0 && parts->missing > 0)
        onward_warn(parts->ow, "rows in which a value is missing have NA in place of a prediction");
    return ONWARD_OK;
}

static int append(const char *path, FILE *to, struct error *error)
{
    char bytes[COPY_BYTES];
    size_t size;
    FILE *from = fopen(path, "re");
    if (!from)
        return error_set(error, ONWARD_ERR_IO, "%s: cannot read it: %m", path);
    while ((size = fread(bytes, 1, sizeof bytes, from)) > 0)
        fwrite(bytes, 1, size, to);
    int code =
        ferror(from) ? error_set(error, ONWARD_ERR_IO, "%s: cannot read it", path) : ONWARD_OK;
    fclose(from);
    return code;
}

/* Joins the workers' parts into the output file. Only the first worker calls this. */
static int join_parts(const struct parts *parts, struct error *error)
{
    struct file_stream stream;
    int code = file_stream_open(&stream, parts->output, error);
    if (code != ONWARD_OK)
        return code;
    predict_write_head(parts->model, stream.file);
    for (uint64_t part = 0; part < parts->count && code == ONWARD_OK; part++) {
        char path[PATH_MAX];
        code = part_path(parts, part, path, error);
        if (code == ONWARD_OK)
            code = append(path, stream.file, error);
    }
    return file_stream_finish(code, &stream, error);
}

static int work(struct parts *parts, struct error *error)
{
    struct onward_role role;
    char directory[PATH_MAX];
    int verdict;
    int code =
        file_join(directory, sizeof directory, onward_run_directory(parts->ow), "parts", error);
    if (code == ONWARD_OK)
        code = file_make_directories(directory, error);
    while (code == ONWARD_OK && (verdict = onward_next(parts->ow, &role)) > 0) {
        if (verdict == ONWARD_STEP)
            code = do_step(parts, &role, error);
        else if (role.rank == 0)
            code = join_parts(parts, error);
        if (code != ONWARD_OK && ends_task(parts->ow, code, error))
            code = ONWARD_OK;
    }
    return code;
}

int predict_members(struct model *model, struct reader *reader, const char *output,
                    struct error *error)
{
    struct onward_options options;
    struct parts parts = {.model = model,
                          .reader = reader,
                          .output = output,
                          .count = (reader_rows(reader) + PART_ROWS - 1) / PART_ROWS};
    onward_options_init(&options);
    options.subtask_count = SUBTASKS;
    options.step_count = (int64_t)((parts.count + SUBTASKS - 1) / SUBTASKS);
    options.wants_finish = true;
    int code = onward_open(MPI_COMM_NULL, &options, &parts.ow);
    if (code != ONWARD_OK)
        return error_set(error, code, "%s", onward_text(NULL));
    code = onward_is_controller(parts.ow) ? onward_control(parts.ow) : work(&parts, error);
    if (code != ONWARD_OK && onward_is_controller(parts.ow))
        error_set(error, code, "%s", onward_text(parts.ow));
    int came_to = onward_close(parts.ow);
    return code != ONWARD_OK ? code : came_to;
}
