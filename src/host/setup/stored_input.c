/* stored_input.c - see stored_input.h. Both sides open the file anew after each pause, because a
 * file server shows other hosts only what was written before a close. */
#include "host/setup/stored_input.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/say.h"

enum { CHUNK_BYTES = 1 << 16, AHEAD_BYTES = 64 << 20, MARK_BYTES = 16 << 20 };
enum { FIRST_PAUSE_MS = 2, LAST_PAUSE_MS = 500, NAME_BYTES = PATH_MAX + 8 };

struct flow {
    int fd; /* the launcher's input, or the pipe to a program */
    off_t done;
    bool is_sparing;
    off_t start; /* where a file that is spared stood; -1 for any other input */
    char whole[NAME_BYTES], part[NAME_BYTES], wanted[NAME_BYTES];
    char bytes[CHUNK_BYTES];
};

static void name_files(struct flow *flow, const char *path)
{
    snprintf(flow->whole, sizeof flow->whole, "%s", path);
    snprintf(flow->part, sizeof flow->part, "%s.part", path);
    snprintf(flow->wanted, sizeof flow->wanted, "%s.wanted", path);
}

static int longer(int pause_ms)
{
    pause_ms += 1 + pause_ms / 8;
    return pause_ms < LAST_PAUSE_MS ? pause_ms : LAST_PAUSE_MS;
}

/* The thread takes no signals. So a closed pipe gives EPIPE, and a terminal gives EIO while the
 * launcher is in the background. Returns an errno value. */
static int start_thread(void *(*run)(void *), struct flow *flow)
{
    pthread_t thread;
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int failure = pthread_create(&thread, NULL, run, flow);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return failure ? failure : pthread_detach(thread);
}

/* ---- the launcher's side -------------------------------------------------------------------- */

/* Returns the number of bytes, or 0 at the end of the input. */
static size_t read_input(struct flow *flow)
{
    for (;;) {
        ssize_t got = flow->start < 0 ? read(flow->fd, flow->bytes, sizeof flow->bytes)
                                      : pread(flow->fd, flow->bytes, sizeof flow->bytes,
                                              flow->start + flow->done);
        if (got >= 0)
            return (size_t)got;
        int failure = errno;
        if (failure == EAGAIN || failure == EINTR) {
            poll(&(struct pollfd){flow->fd, POLLIN, 0}, 1, LAST_PAUSE_MS);
        } else if (failure == EIO && isatty(flow->fd)) {
            poll(NULL, 0, LAST_PAUSE_MS);
        } else {
            say("warning: standard input ends after %lld bytes: %s", (long long)flow->done,
                strerror(failure));
            return 0;
        }
    }
}

/* A size of 0 ends the input. A second call after a failure writes the same bytes again. */
static bool store(const struct flow *flow, size_t size)
{
    int fd = open(flow->part, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return false;
    errno = ENOSPC; /* the reason for a short write */
    bool is_written = pwrite(fd, flow->bytes, size, flow->done) == (ssize_t)size;
    return close(fd) == 0 && is_written && (size > 0 || rename(flow->part, flow->whole) == 0);
}

static off_t wanted_bytes(const struct flow *flow)
{
    struct stat status;
    int fd = open(flow->wanted, O_RDONLY | O_CLOEXEC);
    off_t size = fd >= 0 && fstat(fd, &status) == 0 ? status.st_size : 0;
    if (fd >= 0)
        close(fd);
    return size;
}

/* Stores what a pipe holds and takes nothing out of it, until a program has begun to read. Returns
 * true if the input has ended before that, and is stored whole. */
static bool store_copy_of_pipe(struct flow *flow)
{
    struct stat status;
    int copy[2];
    ssize_t stored = 0;
    bool is_whole = false;
    if (fstat(flow->fd, &status) != 0 || !S_ISFIFO(status.st_mode) || pipe2(copy, O_CLOEXEC) != 0)
        return false;
    for (int pause_ms = 0; !is_whole && wanted_bytes(flow) == 0;) {
        struct pollfd end = {.fd = flow->fd};
        int held = 0;
        poll(NULL, 0, pause_ms);
        poll(&end, 1, 0);
        ioctl(flow->fd, FIONREAD, &held);
        if (held > stored && tee(flow->fd, copy[1], sizeof flow->bytes, SPLICE_F_NONBLOCK) > 0) {
            ssize_t size = read(copy[0], flow->bytes, sizeof flow->bytes);
            stored = size > stored && store(flow, (size_t)size) ? size : stored;
        }
        is_whole = (end.revents & POLLHUP) && held <= stored && store(flow, 0);
        pause_ms = longer(pause_ms);
    }
    close(copy[0]);
    close(copy[1]);
    return is_whole;
}

/* The programs wait while the disk is full, since they must not take a part for the whole. */
static void *keep(void *context)
{
    struct flow *flow = context;
    size_t size;
    bool has_warned = false;
    if (flow->is_sparing && store_copy_of_pipe(flow))
        return NULL;
    do {
        while (flow->done > AHEAD_BYTES && flow->done > AHEAD_BYTES + wanted_bytes(flow))
            poll(NULL, 0, LAST_PAUSE_MS / 10);
        size = read_input(flow);
        while (!store(flow, size)) {
            if (!has_warned && size > 0)
                say("warning: standard input waits until %s can be written: %m", flow->part);
            has_warned = true;
            poll(NULL, 0, LAST_PAUSE_MS);
        }
        flow->done += (off_t)size;
    } while (size > 0);
    unlink(flow->wanted);
    return NULL;
}

int stored_input_forget(const char *path, struct error *error)
{
    static struct flow flow;
    name_files(&flow, path);
    const char *const files[] = {flow.whole, flow.part, flow.wanted};
    for (size_t i = 0; i < sizeof files / sizeof *files; i++)
        if (unlink(files[i]) != 0 && errno != ENOENT)
            return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", files[i]);
    return ONWARD_OK;
}

int stored_input_keep(int fd, bool is_sparing, const char *path, struct error *error)
{
    static struct flow flow;
    flow.fd = fd;
    flow.is_sparing = is_sparing;
    flow.start = is_sparing && !isatty(fd) ? lseek(fd, 0, SEEK_CUR) : -1;
    name_files(&flow, path);
    int code = stored_input_forget(path, error);
    if (code != ONWARD_OK)
        return code;
    int failure = start_thread(keep, &flow);
    return failure ? error_set_errno(error, ONWARD_ERR_IO, failure, "no thread for standard input")
                   : ONWARD_OK;
}

bool stored_input_settle(const char *path)
{
    char part[NAME_BYTES];
    snprintf(part, sizeof part, "%s.part", path);
    return rename(part, path) == 0;
}

/* ---- the side of a program ------------------------------------------------------------------ */

/* Writing one byte can only lengthen the file, however many programs do so. */
static void ask_for_more(const struct flow *flow)
{
    int fd = open(flow->wanted, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return;
    ssize_t written = pwrite(fd, "", 1, flow->done);
    (void)written; /* The next pause asks again. */
    close(fd);
}

/* Copies what the file has beyond flow->done. Returns false if the program reads no more. */
static bool pass_on(struct flow *flow, int file)
{
    for (ssize_t got; (got = pread(file, flow->bytes, sizeof flow->bytes, flow->done)) > 0;) {
        ssize_t written = write(flow->fd, flow->bytes, (size_t)got);
        if (written < 0)
            return false;
        flow->done += written;
    }
    return true;
}

static void *follow(void *context)
{
    struct flow *flow = context;
    bool goes_on = true, has_begun = false;
    for (int pause_ms = FIRST_PAUSE_MS; goes_on;) {
        off_t before = flow->done;
        int whole = open(flow->whole, O_RDONLY | O_CLOEXEC);
        int file = whole >= 0 ? whole : open(flow->part, O_RDONLY | O_CLOEXEC);
        goes_on = file < 0 || (pass_on(flow, file) && whole < 0);
        if (file >= 0)
            close(file);
        int unread = 0;
        bool begins = !has_begun && ioctl(flow->fd, FIONREAD, &unread) == 0 && unread < flow->done;
        if (goes_on && (begins || flow->done > MARK_BYTES))
            ask_for_more(flow);
        has_begun |= begins;
        pause_ms = flow->done > before ? FIRST_PAUSE_MS : longer(pause_ms);
        goes_on = goes_on && poll(&(struct pollfd){flow->fd, 0, 0}, 1, pause_ms) <= 0;
    }
    close(flow->fd);
    free(flow);
    return NULL;
}

int stored_input_open(const char *path)
{
    int ends[2], whole = open(path, O_RDONLY | O_CLOEXEC);
    if (whole >= 0 || errno != ENOENT)
        return whole;
    struct flow *flow = calloc(1, sizeof *flow);
    if (!flow || pipe2(ends, O_CLOEXEC) != 0) {
        free(flow);
        return -1;
    }
    flow->fd = ends[1];
    name_files(flow, path);
    int failure = start_thread(follow, flow);
    if (!failure)
        return ends[0];
    close(ends[0]);
    close(ends[1]);
    free(flow);
    errno = failure;
    return -1;
}

int stored_input_launch(struct child *child, struct child_plan plan, const char *path,
                        struct error *error)
{
    *child = (struct child){.input = -1, .output = -1, .error_output = -1};
    if (path && (plan.input = stored_input_open(path)) < 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    int code = child_launch(child, &plan, error);
    if (path)
        close(plan.input);
    return code;
}
