/* runner_output.c - stores a command's output.
 *
 * A command writes into a pipe, and the runner moves that into a file. So the runner, and not the
 * command, meets a full disk. The runner holds the bytes until there is room, and a command that
 * wants to write more waits. Most commands of a large farm write nothing: their pipe serves the
 * next one, and there is no file. Appended output, such as that of a long-running gang, goes
 * straight to its file. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/private_mode.h"
#include "host/runner/runner_output.h"

enum { PIECE_BYTES = 1 << 18 };

struct runner_output {
    int fd;      /* the output file; -1 until opened */
    int ends[2]; /* the pipe's read and write ends; -1 until created */
    bool appends;
    const char *scratch, *place;  /* the scratch prefix and final path from struct runner_launch */
    char path[RUNNER_PATH_BYTES]; /* the file's temporary path */
    uint64_t size;                /* the bytes written to the file */
    /* how many bytes are buffered, and how many of them are in the file */
    size_t held, written;
    unsigned char bytes[PIECE_BYTES];
};

struct runner_output *runner_output_create(void)
{
    struct runner_output *output = calloc(1, sizeof *output);
    if (output)
        output->fd = output->ends[0] = output->ends[1] = -1;
    return output;
}

static void close_file(struct runner_output *output)
{
    if (output->fd >= 0)
        close(output->fd);
    output->fd = -1;
}

static void close_pipe(struct runner_output *output)
{
    for (int i = 0; i < 2; i++) {
        if (output->ends[i] >= 0)
            close(output->ends[i]);
        output->ends[i] = -1;
    }
}

void runner_output_drop(struct runner_output *output)
{
    bool has_file = !output->appends && (output->fd >= 0 || output->size > 0);
    close_file(output);
    if (has_file)
        unlink(output->path);
    close_pipe(output); /* this discards unread output */
    output->size = output->held = output->written = 0;
}

void runner_output_destroy(struct runner_output *output)
{
    if (!output)
        return;
    runner_output_drop(output);
    free(output);
}

/* Creates the parent directory of path if it is missing. Returns 0 or an errno. */
static int make_parent(const char *path)
{
    char directory[RUNNER_PATH_BYTES];
    snprintf(directory, sizeof directory, "%s", path);
    char *slash = strrchr(directory, '/');
    if (!slash)
        return 0;
    *slash = '\0';
    return mkdir(directory, private_mode(directory, 0755)) == 0 || errno == EEXIST ? 0 : errno;
}

static int open_file(struct runner_output *output, const char *path, int flags)
{
    mode_t mode = output->appends ? 0666 : 0644; /* A resume takes a farm's outputs as results. */
    flags |= O_WRONLY | O_CREAT | O_CLOEXEC;
    output->fd = open(path, flags, mode);
    if (output->fd < 0 && errno == ENOENT) {
        int problem = make_parent(path);
        if (problem)
            return problem;
        output->fd = open(path, flags, mode);
    }
    return output->fd >= 0 ? 0 : errno;
}

static int name_scratch(struct runner_output *output)
{
    static int number;
    const char *scratch = output->scratch, *path = output->place;
    char host[64] = "";
    gethostname(host, sizeof host - 1);
    const char *slash = strrchr(path, '/');
    int length = slash ? (int)(slash - path) + 1 : 0;
    length = scratch ? snprintf(output->path, sizeof output->path, "%s%s-%ld-%d", scratch, host,
                                (long)getpid(), number++)
                     : snprintf(output->path, sizeof output->path, "%.*s.output-%s-%ld-%d", length,
                                path, host, (long)getpid(), number++);
    return length >= 0 && (size_t)length < sizeof output->path ? 0 : ENAMETOOLONG;
}

int runner_output_open(struct runner_output *output, const struct runner_launch *launch,
                       const char *path)
{
    output->appends = launch->appends;
    if (launch->appends)
        return output->fd >= 0 ? 0 : open_file(output, path, O_APPEND);
    output->scratch = launch->scratch;
    output->place = path;
    if (output->ends[0] >= 0)
        return 0;
    if (pipe2(output->ends, O_CLOEXEC) != 0)
        return errno;
    fcntl(output->ends[1], F_SETPIPE_SZ, PIECE_BYTES); /* on failure, the smaller pipe works too */
    return fcntl(output->ends[0], F_SETFL, O_NONBLOCK) == 0 ? 0 : errno;
}

int runner_output_for_command(const struct runner_output *output)
{
    return output->appends ? output->fd : output->ends[1];
}

int runner_output_fd(const struct runner_output *output)
{
    return output->held > output->written ? -1 : output->ends[0];
}

/* Writes the bytes buffered from the pipe to the output file. */
static int write_held(struct runner_output *output)
{
    while (output->written < output->held) {
        int problem = output->fd < 0 ? name_scratch(output) : 0;
        if (problem == 0 && output->fd < 0)
            problem = open_file(output, output->path, O_TRUNC);
        if (problem)
            return problem;
        ssize_t written = pwrite(output->fd, output->bytes + output->written,
                                 output->held - output->written, (off_t)output->size);
        if (written < 0 && errno != EINTR)
            return errno;
        output->written += written > 0 ? (size_t)written : 0;
        output->size += written > 0 ? (size_t)written : 0;
    }
    return 0;
}

int runner_output_store(struct runner_output *output)
{
    for (;;) {
        int problem = write_held(output);
        if (problem || output->ends[0] < 0)
            return problem;
        ssize_t got = read(output->ends[0], output->bytes, sizeof output->bytes);
        if (got < 0 && errno == EINTR)
            continue;
        if (got <= 0) /* EAGAIN: the pipe is empty; the runner's own write end rules out EOF */
            return 0;
        output->held = (size_t)got;
        output->written = 0;
    }
}

static int put_at(const char *from, const char *path)
{
    if (rename(from, path) == 0)
        return 0;
    if (errno != ENOENT)
        return errno;
    int problem = make_parent(path);
    return problem ? problem : rename(from, path) == 0 ? 0 : errno;
}

int runner_output_keep(struct runner_output *output, const char *path, bool replaces,
                       uint64_t *size)
{
    *size = output->appends ? 0 : output->size;
    if (output->appends) {
        close_file(output);
        return 0;
    }
    if (output->size == 0) {
        if (replaces)
            unlink(path);
        return 0;
    }
    /* A file server may report a full disk only when the file is closed. */
    if (output->fd >= 0 && close(output->fd) != 0 && errno != EINTR) {
        output->fd = -1;
        return RUNNER_OUTPUT_LOST;
    }
    output->fd = -1;
    int problem = put_at(output->path, path);
    if (problem == 0)
        output->size = 0;
    return problem;
}
