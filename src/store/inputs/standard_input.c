/* standard_input.c - see standard_input.h. */
#include "store/inputs/standard_input.h"

#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/io/file.h"

enum { BEGINNING_BYTES = 65536, WRITER_LIMIT_MS = 1000 };

struct beginning {
    char bytes[BEGINNING_BYTES];
    ssize_t count; /* below 0 if nothing can be read */
    off_t size;    /* of the whole input; -1 if its end has not come */
};

static void read_file(int fd, struct beginning *beginning)
{
    struct stat status;
    bool is_file = fstat(fd, &status) == 0 && S_ISREG(status.st_mode);
    beginning->count = is_file ? pread(fd, beginning->bytes, BEGINNING_BYTES, 0) : -1;
    beginning->size = is_file ? status.st_size : -1;
}

/* tee copies what is in a pipe, and leaves it there. */
static void read_pipe(struct beginning *beginning, bool waits)
{
    int copy[2];
    struct pollfd end = {.fd = STDIN_FILENO};
    bool has_ended = poll(&end, 1, waits ? WRITER_LIMIT_MS : 0) > 0;
    if (pipe2(copy, O_CLOEXEC | O_NONBLOCK) != 0)
        return;
    fcntl(copy[1], F_SETPIPE_SZ, fcntl(STDIN_FILENO, F_GETPIPE_SZ));
    if (tee(STDIN_FILENO, copy[1], BEGINNING_BYTES, SPLICE_F_NONBLOCK) > 0)
        beginning->count = read(copy[0], beginning->bytes, BEGINNING_BYTES);
    if (has_ended && beginning->count < BEGINNING_BYTES)
        beginning->size = beginning->count;
    close(copy[0]);
    close(copy[1]);
}

/* The names are those of host/setup/stored_input.h. */
static void read_stored(const char *run_directory, struct beginning *beginning)
{
    static const char *const names[] = {"stdin", "stdin.part"};
    char path[PATH_MAX];
    uint64_t size;
    int fd;
    beginning->count = -1;
    for (int is_part = 0; is_part < 2 && beginning->count < 0; is_part++) {
        if (file_join(path, sizeof path, run_directory, names[is_part], NULL) != ONWARD_OK ||
            file_open_plain(path, &fd, &size, NULL) != ONWARD_OK)
            continue;
        read_file(fd, beginning);
        close(fd);
        if (is_part)
            beginning->size = -1;
    }
}

static bool ends_before(const struct beginning *one, const struct beginning *other)
{
    return one->size >= 0 && (one->size < other->size || one->size < other->count);
}

bool standard_input_differs(const char *run_directory)
{
    struct stat status;
    struct beginning *was = malloc(2 * sizeof *was);
    if (!was)
        return false;
    struct beginning *is = was + 1;
    is->count = is->size = -1;
    read_stored(run_directory, was);
    if (was->count >= 0 && fstat(STDIN_FILENO, &status) == 0 && S_ISFIFO(status.st_mode))
        read_pipe(is, was->count > 0);
    else if (was->count >= 0 && lseek(STDIN_FILENO, 0, SEEK_CUR) == 0)
        read_file(STDIN_FILENO, is);
    bool differs =
        is->count > 0 && (ends_before(was, is) || ends_before(is, was) ||
                          memcmp(was->bytes, is->bytes,
                                 (size_t)(was->count < is->count ? was->count : is->count)) != 0);
    free(was);
    return differs;
}
