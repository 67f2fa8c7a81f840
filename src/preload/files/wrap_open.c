/* wrap_open.c - wrappers of the functions that open a file, or write to an open one.
 *
 * A write to a descriptor that no wrapper has opened costs one load from a table. */
#include <aio.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/uio.h>
#include <unistd.h>

#include "preload/files/call.h"
#include "preload/files/locks.h"

enum { TEMPLATE_LETTERS = 6, MOST_NAME_TRIES = 100 };

#define READ_MODE(mode, flags)                                                                     \
    mode_t mode = 0;                                                                               \
    if (((flags)&O_CREAT) || ((flags)&O_TMPFILE) == O_TMPFILE) {                                   \
        va_list arguments;                                                                         \
        va_start(arguments, flags);                                                                \
        mode = va_arg(arguments, mode_t);                                                          \
        va_end(arguments);                                                                         \
    }

/* The parameters end with `path` and `flags`, and the arguments begin as they do. */
#define OPENS(name, directory, parameters, ...)                                                    \
    WRAPPER(int, name, LIST parameters, ...)                                                       \
    {                                                                                              \
        struct call call;                                                                          \
        READ_MODE(mode, flags)                                                                     \
        bool goes_on = call_begin(&call, INTENT_OPEN, directory, path, flags);                     \
        int fd = call.result;                                                                      \
        while (goes_on)                                                                            \
            goes_on = call_frees_room(&call, fd = NEXT(name)(__VA_ARGS__, flags, mode));           \
        call_end(&call, fd);                                                                       \
        return fd;                                                                                 \
    }

/* clang-format off */
OPENS(open, AT_FDCWD, (const char *path, int flags), call.path)
OPENS(open64, AT_FDCWD, (const char *path, int flags), call.path)
OPENS(openat, at, (int at, const char *path, int flags), at, call.path)
OPENS(openat64, at, (int at, const char *path, int flags), at, call.path)
SAME_AS(int, __open_2, (const char *path, int flags), wrap_open(path, flags, 0))
SAME_AS(int, __open64_2, (const char *path, int flags), wrap_open(path, flags, 0))
SAME_AS(int, __openat_2, (int at, const char *path, int flags), wrap_openat(at, path, flags, 0))
SAME_AS(int, __openat64_2, (int at, const char *path, int flags), wrap_openat(at, path, flags, 0))
SAME_AS(int, creat, (const char *path, mode_t mode),
        wrap_open(path, O_WRONLY | O_CREAT | O_TRUNC, mode))
SAME_AS(int, creat64, (const char *path, mode_t mode), wrap_creat(path, mode))
/* clang-format on */

/* The C library copies the path, and opens it without a call of a wrapper. */
WRAPPER(int, posix_spawn_file_actions_addopen, void *actions, int fd, const char *path, int flags,
        mode_t mode)
{
    struct call call;
    int reason = call_begin(&call, INTENT_OPEN, AT_FDCWD, path, flags | OPENS_LATER)
                     ? NEXT(posix_spawn_file_actions_addopen)(actions, fd, call.path, flags, mode)
                     : errno;
    call_end(&call, reason ? -1 : 0);
    return reason;
}

static int flags_of(const char *mode)
{
    size_t length = strcspn(mode, ",");
    int flags = *mode == 'w' ? O_CREAT | O_TRUNC : *mode == 'a' ? O_CREAT | O_APPEND : 0;
    int access = memchr(mode, '+', length) ? O_RDWR : flags ? O_WRONLY : O_RDONLY;
    return OPENS_STREAM | flags | access | (memchr(mode, 'x', length) ? O_EXCL : 0);
}

static FILE *end_stream(struct call *call, FILE *stream)
{
    call->stream = stream;
    call_end(call, stream ? fileno(stream) : -1);
    return stream;
}

WRAPPER(FILE *, fopen, const char *path, const char *mode)
{
    struct call call;
    bool goes_on = call_begin(&call, INTENT_OPEN, AT_FDCWD, path, flags_of(mode));
    FILE *stream = NULL;
    while (goes_on)
        goes_on = call_frees_room(&call, (stream = NEXT(fopen)(call.path, mode)) ? 0 : -1);
    return end_stream(&call, stream);
}

WRAPPER(FILE *, freopen, const char *path, const char *mode, FILE *stream)
{
    struct call call;
    call_stream_closes(stream);
    bool goes_on = call_begin(&call, INTENT_OPEN, AT_FDCWD, path, flags_of(mode));
    return end_stream(&call, goes_on ? NEXT(freopen)(call.path, mode, stream) : NULL);
}

WRAPPER(FILE *, fdopen, int fd, const char *mode)
{
    bool writes = (flags_of(mode) & O_ACCMODE) != O_RDONLY;
    return !writes || call_write(fd, -1, BY_STREAM) ? NEXT(fdopen)(fd, mode) : NULL;
}

WRAPPER(int, fclose, FILE *stream)
{
    int failure = call_stream_closes(stream);
    int result = NEXT(fclose)(stream);
    errno = failure ? failure : errno;
    return (int)call_note_result(failure ? EOF : result);
}

WRAPPER(int, close, int fd)
{
    call_releases(fd, true);
    return NEXT(close)(fd);
}

/* Another job may write the file as soon as it gets the lock. */
WRAPPER(int, flock, int fd, int operation)
{
    if (operation & LOCK_UN)
        call_releases(fd, false);
    else if (operation & LOCK_EX)
        locks_remember(fd, LOCK_OF_FLOCK);
    return NEXT(flock)(fd, operation);
}

WRAPPER(int, lockf, int fd, int command, off_t length)
{
    if (command == F_ULOCK)
        call_releases(fd, false);
    else if (command != F_TEST)
        locks_remember(fd, LOCK_OF_FCNTL);
    return NEXT(lockf)(fd, command, length);
}

/* The C library reads the third argument as a pointer for all commands, too. */
#define CONTROLS(name)                                                                             \
    WRAPPER(int, name, int fd, int command, ...)                                                   \
    {                                                                                              \
        va_list arguments;                                                                         \
        va_start(arguments, command);                                                              \
        struct flock *argument = va_arg(arguments, struct flock *);                                \
        va_end(arguments);                                                                         \
        if (sets_lock(command, argument, F_UNLCK))                                                 \
            call_releases(fd, false);                                                              \
        else if (sets_lock(command, argument, F_WRLCK))                                            \
            locks_remember(fd, LOCK_OF_FCNTL);                                                     \
        return NEXT(name)(fd, command, argument);                                                  \
    }

static bool sets_lock(int command, const struct flock *lock, int type)
{
    return (command == F_SETLK || command == F_SETLKW || command == F_OFD_SETLK ||
            command == F_OFD_SETLKW) &&
           lock && lock->l_type == type;
}

/* clang-format off */
CONTROLS(fcntl)
CONTROLS(fcntl64)
SAME_AS(int, lockf64, (int fd, int command, off_t length), wrap_lockf(fd, command, length))
/* clang-format on */

WRAPPER(int, fseeko, FILE *stream, off_t offset, int whence)
{
    return NEXT(fseeko)(stream, offset, whence) == 0 && call_stream_moved(stream) ? 0 : -1;
}

WRAPPER(int, fsetpos, FILE *stream, const void *position)
{
    return NEXT(fsetpos)(stream, position) == 0 && call_stream_moved(stream) ? 0 : -1;
}

WRAPPER(void, rewind, FILE *stream)
{
    NEXT(rewind)(stream);
    (void)call_stream_moved(stream); /* rewind has no result. */
}

/* The C library makes the file of a template without a call of a wrapper. Returns the result of
 * open, or of mkdir. */
static int make_unique(char *template, int suffix_length, int flags, bool is_directory)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
    long at = (long)strlen(template) - TEMPLATE_LETTERS - suffix_length;
    unsigned char chance[TEMPLATE_LETTERS];
    int result = -1;
    if (suffix_length < 0 || at < 0 || strncmp(template + at, "XXXXXX", TEMPLATE_LETTERS) != 0) {
        errno = EINVAL;
        return -1;
    }
    for (int i = 0; i < MOST_NAME_TRIES && result < 0 && (i == 0 || errno == EEXIST); i++) {
        if (getrandom(chance, sizeof chance, 0) != sizeof chance)
            return -1;
        for (int k = 0; k < TEMPLATE_LETTERS; k++)
            template[at + k] = letters[chance[k] % (sizeof letters - 1)];
        result = is_directory
                     ? mkdir(template, 0700)
                     : wrap_open(template, (flags & ~O_ACCMODE) | O_RDWR | O_CREAT | O_EXCL, 0600);
    }
    return result;
}

WRAPPER(int, mkostemps, char *template, int suffix_length, int flags)
{
    return call_is_watched() ? make_unique(template, suffix_length, flags, false)
                             : NEXT(mkostemps)(template, suffix_length, flags);
}

WRAPPER(char *, mkdtemp, char *template)
{
    if (!call_is_watched())
        return NEXT(mkdtemp)(template);
    return make_unique(template, 0, 0, true) == 0 ? template : NULL;
}

/* clang-format off */
SAME_AS(FILE *, fopen64, (const char *path, const char *mode), wrap_fopen(path, mode))
SAME_AS(FILE *, freopen64, (const char *path, const char *mode, FILE *stream),
        wrap_freopen(path, mode, stream))
SAME_AS(int, fseek, (FILE *stream, long offset, int whence), wrap_fseeko(stream, offset, whence))
SAME_AS(int, fseeko64, (FILE *stream, off_t offset, int whence), wrap_fseeko(stream, offset, whence))
SAME_AS(int, fsetpos64, (FILE *stream, const void *position), wrap_fsetpos(stream, position))
SAME_AS(int, mkstemp, (char *name), wrap_mkostemps(name, 0, 0))
SAME_AS(int, mkstemp64, (char *name), wrap_mkostemps(name, 0, 0))
SAME_AS(int, mkostemp, (char *name, int flags), wrap_mkostemps(name, 0, flags))
SAME_AS(int, mkostemp64, (char *name, int flags), wrap_mkostemps(name, 0, flags))
SAME_AS(int, mkstemps, (char *name, int suffix), wrap_mkostemps(name, suffix, 0))
SAME_AS(int, mkstemps64, (char *name, int suffix), wrap_mkostemps(name, suffix, 0))
/* clang-format on */

static int64_t total_length(const struct iovec *pieces, int count)
{
    int64_t length = 0;
    for (int i = 0; pieces && i < count; i++)
        length += (int64_t)pieces[i].iov_len;
    return length;
}

/* Defines `result`, which gets that of the wrapped function. */
#define WRITE(type, fd, offset, length, operation)                                                 \
    type result = -1;                                                                              \
    for (bool goes_on = call_write(fd, offset, length); goes_on;)                                  \
    goes_on = call_write_frees_room(fd, result = (operation), length)

WRAPPER(ssize_t, write, int fd, const void *bytes, size_t size)
{
    WRITE(ssize_t, fd, -1, (int64_t)size, NEXT(write)(fd, bytes, size));
    call_written(fd, result, bytes, size);
    return call_note_result(result);
}

WRAPPER(ssize_t, writev, int fd, const struct iovec *pieces, int count)
{
    WRITE(ssize_t, fd, -1, total_length(pieces, count), NEXT(writev)(fd, pieces, count));
    if (result > 0)
        call_written(fd, result, pieces->iov_base, pieces->iov_len);
    return call_note_result(result);
}

#define WRITES(type, name, fd, offset, length, parameters, arguments)                              \
    WRAPPER(type, name, LIST parameters)                                                           \
    {                                                                                              \
        WRITE(type, fd, offset, (int64_t)(length), NEXT(name) arguments);                          \
        return (type)call_note_result(result);                                                     \
    }
#define AT_MOST(size) ((size) < INT64_MAX ? (size) : INT64_MAX)
#define DUPLICATES(name, closed, parameters, arguments)                                            \
    WRAPPER(int, name, LIST parameters)                                                            \
    {                                                                                              \
        if ((closed) != fd)                                                                        \
            call_releases(closed, true);                                                           \
        int result = NEXT(name) arguments;                                                         \
        call_duplicated(fd, result);                                                               \
        return result;                                                                             \
    }

/* clang-format off */
WRITES(ssize_t, pwrite, fd, offset, size, (int fd, const void *bytes, size_t size, off_t offset),
       (fd, bytes, size, offset))
WRITES(ssize_t, pwrite64, fd, offset, size, (int fd, const void *bytes, size_t size, off_t offset),
       (fd, bytes, size, offset))
WRITES(ssize_t, pwritev, fd, offset, total_length(pieces, count),
       (int fd, const struct iovec *pieces, int count, off_t offset), (fd, pieces, count, offset))
WRITES(ssize_t, pwritev64, fd, offset, total_length(pieces, count),
       (int fd, const struct iovec *pieces, int count, off_t offset), (fd, pieces, count, offset))
WRITES(ssize_t, pwritev2, fd, offset, total_length(pieces, count),
       (int fd, const struct iovec *pieces, int count, off_t offset, int how),
       (fd, pieces, count, offset, how))
SAME_AS(ssize_t, pwritev64v2, (int fd, const struct iovec *pieces, int count, off_t offset, int how),
        wrap_pwritev2(fd, pieces, count, offset, how))
WRITES(ssize_t, sendfile, fd, -1, AT_MOST(size), (int fd, int from, off_t *offset, size_t size),
       (fd, from, offset, size))
SAME_AS(ssize_t, sendfile64, (int fd, int from, off_t *offset, size_t size),
        wrap_sendfile(fd, from, offset, size))
WRITES(ssize_t, copy_file_range, fd, offset ? *offset : -1, AT_MOST(size),
       (int from, off_t *from_offset, int fd, off_t *offset, size_t size, unsigned how),
       (from, from_offset, fd, offset, size, how))
WRITES(int, aio_write, job->aio_fildes, job->aio_offset, job->aio_nbytes, (struct aiocb *job), (job))
WRITES(int, aio_write64, job->aio_fildes, job->aio_offset, job->aio_nbytes, (struct aiocb *job),
       (job))
WRITES(int, ftruncate, fd, length, INT64_MAX, (int fd, off_t length), (fd, length))
WRITES(int, ftruncate64, fd, length, INT64_MAX, (int fd, off_t length), (fd, length))
DUPLICATES(dup, -1, (int fd), (fd))
DUPLICATES(dup2, to, (int fd, int to), (fd, to))
DUPLICATES(dup3, to, (int fd, int to, int flags), (fd, to, flags))
/* clang-format on */
