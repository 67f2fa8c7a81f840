/* trace.c - see trace.h. */
#include "store/copies/trace.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "store/copies/local_internal.h"
#include "store/io/file.h"

#define TRACE_MAGIC "onwardT"

struct trace_file {
    char magic[8];
    _Atomic int64_t step, subtask, counted_limit;
};

struct trace {
    struct trace_file *file; /* mapped */
    char path[PATH_MAX];
};

static int trace_path(const struct local_id *id, bool make, int32_t pid, char *path,
                      struct error *error)
{
    char directory[PATH_MAX], name[64];
    int code = saved_directory(&id->place, make, directory, error);
    snprintf(name, sizeof name, "i%lld.%ld" TRACE_SUFFIX, (long long)id->incarnation, (long)pid);
    return code == ONWARD_OK ? file_join(path, PATH_MAX, directory, name, error) : code;
}

/* The space is reserved first, so that a full disk is an error here and not SIGBUS later. */
static int map(struct trace *trace, struct error *error)
{
    int fd = open(trace->path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", trace->path);
    int problem = posix_fallocate(fd, 0, sizeof *trace->file);
    void *base = problem
                     ? MAP_FAILED
                     : mmap(NULL, sizeof *trace->file, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    problem = problem ? problem : errno;
    close(fd);
    if (base != MAP_FAILED) {
        trace->file = base;
        return ONWARD_OK;
    }
    unlink(trace->path);
    return error_set_errno(error, ONWARD_ERR_IO, problem, "%s", trace->path);
}

static bool is_older(void *context, const struct saved_file *file)
{
    const struct local_id *id = context;
    return file->id.incarnation < id->incarnation;
}

int trace_open(const struct local_id *id, struct trace **result, struct error *error)
{
    *result = NULL;
    struct trace *trace = calloc(1, sizeof *trace);
    if (!trace)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory for a trace");
    int code = trace_path(id, true, (int32_t)getpid(), trace->path, error);
    if (code == ONWARD_OK)
        code = map(trace, error);
    if (code != ONWARD_OK) {
        free(trace);
        return code;
    }
    trace_subtask(trace, TRACE_NO_SUBTASK);
    trace_counted_limit(trace, -1);
    memcpy(trace->file->magic, TRACE_MAGIC, sizeof trace->file->magic);
    saved_prune(&id->place, SAVED_TRACE, is_older, (void *)id, NULL);
    *result = trace;
    return ONWARD_OK;
}

void trace_close(struct trace *trace)
{
    if (!trace)
        return;
    munmap(trace->file, sizeof *trace->file);
    unlink(trace->path);
    saved_remove_empty(trace->path);
    free(trace);
}

void trace_step(struct trace *trace, int64_t step)
{
    if (!trace)
        return;
    trace_subtask(trace, TRACE_NO_SUBTASK);
    atomic_store_explicit(&trace->file->step, step, memory_order_release);
}

void trace_subtask(struct trace *trace, int64_t subtask)
{
    if (trace)
        atomic_store_explicit(&trace->file->subtask, subtask, memory_order_release);
}

void trace_counted_limit(struct trace *trace, int64_t step)
{
    if (trace)
        atomic_store_explicit(&trace->file->counted_limit, step, memory_order_release);
}

static bool read_file(const struct local_id *id, int32_t pid, struct trace_file *file)
{
    char path[PATH_MAX];
    int fd, code = trace_path(id, false, pid, path, NULL);
    if (code == ONWARD_OK)
        code = file_open(path, &fd, NULL);
    if (code != ONWARD_OK)
        return false;
    code = file_read_at(fd, file, sizeof *file, 0, path, NULL);
    close(fd);
    return code == ONWARD_OK && memcmp(file->magic, TRACE_MAGIC, sizeof file->magic) == 0;
}

int trace_read(const struct local_id *id, int32_t pid, struct trace_point *point)
{
    struct trace_file file;
    if (!read_file(id, pid, &file))
        return ONWARD_ERR_NOT_FOUND;
    *point = (struct trace_point){atomic_load(&file.step), atomic_load(&file.subtask)};
    return ONWARD_OK;
}

int64_t trace_read_previous_step(const struct local_id *id)
{
    struct local_id previous = {.place = id->place, .incarnation = id->incarnation - 1};
    struct saved_list list = {0};
    struct trace_file file;
    int64_t step = -1;
    saved_list(&id->place, SAVED_TRACE, &list, NULL); /* Without a list, the step is unknown. */
    for (uint32_t i = 0; i < list.count; i++) {
        const char *pid = strchr(list.files[i].name, '.');
        if (!pid || list.files[i].id.incarnation != previous.incarnation ||
            !read_file(&previous, (int32_t)strtol(pid + 1, NULL, 10), &file))
            continue;
        int64_t done = atomic_load(&file.step), limit = atomic_load(&file.counted_limit);
        int64_t counted = limit >= 0 && limit < done ? limit : done;
        if (done > 0 && (step < 0 || counted < step)) /* A spare stays at 0. */
            step = counted;
    }
    free(list.files);
    return step;
}
