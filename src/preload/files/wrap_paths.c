/* wrap_paths.c - wrappers of the functions that take a path, but neither open nor list it. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include "preload/files/call.h"
#include "preload/files/scratch.h"

/* The parameters include `path`, and the arguments have `call.path` in its place. */
#define ON_PATH(type, name, intent, directory, flags, parameters, arguments)                       \
    WRAPPER(type, name, LIST parameters)                                                           \
    {                                                                                              \
        struct call call;                                                                          \
        type result = call_begin(&call, intent, directory, path, flags) ? NEXT(name) arguments     \
                                                                        : call.result;             \
        call_end(&call, result);                                                                   \
        return result;                                                                             \
    }
#define LOOKS(name, flags, parameters, arguments)                                                  \
    ON_PATH(int, name, INTENT_LOOK, AT_FDCWD, flags, parameters, arguments)
#define ALTERS(name, flags, parameters, arguments)                                                 \
    ON_PATH(int, name, INTENT_ALTER, AT_FDCWD, flags, parameters, arguments)

enum { NO_LINK = AT_SYMLINK_NOFOLLOW };

/* The room calls stat itself, which a container's C library may lack (base/old_libc.h). A wheel is
 * built with a C library that lacks it, and runs with one that has it. */
#define STATS(name, parameters, at, flags)                                                         \
    WRAPPER(int, name, LIST parameters)                                                            \
    {                                                                                              \
        struct call call;                                                                          \
        int result = call_begin(&call, INTENT_LOOK, at, path, flags)                               \
                         ? (int)syscall(SYS_newfstatat, at, call.path, status, flags)              \
                         : call.result;                                                            \
        call_end(&call, result);                                                                   \
        return result;                                                                             \
    }

/* clang-format off */
#if defined OLD_LIBC_MAY_LACK_STAT || !__GLIBC_PREREQ(2, 33)
STATS(stat, (const char *path, void *status), AT_FDCWD, 0)
STATS(lstat, (const char *path, void *status), AT_FDCWD, NO_LINK)
STATS(fstatat, (int at, const char *path, void *status, int flags), at, flags)
#else
LOOKS(stat, 0, (const char *path, void *status), (call.path, status))
LOOKS(lstat, NO_LINK, (const char *path, void *status), (call.path, status))
ON_PATH(int, fstatat, INTENT_LOOK, at, flags, (int at, const char *path, void *status, int flags),
        (at, call.path, status, flags))
#endif
LOOKS(stat64, 0, (const char *path, void *status), (call.path, status))
LOOKS(lstat64, NO_LINK, (const char *path, void *status), (call.path, status))
ON_PATH(int, fstatat64, INTENT_LOOK, at, flags, (int at, const char *path, void *status, int flags),
        (at, call.path, status, flags))
LOOKS(statfs, 0, (const char *path, void *status), (call.path, status))
LOOKS(statfs64, 0, (const char *path, void *status), (call.path, status))
LOOKS(statvfs, 0, (const char *path, void *status), (call.path, status))
LOOKS(statvfs64, 0, (const char *path, void *status), (call.path, status))
LOOKS(access, 0, (const char *path, int mode), (call.path, mode))
LOOKS(eaccess, 0, (const char *path, int mode), (call.path, mode))
LOOKS(euidaccess, 0, (const char *path, int mode), (call.path, mode))
ON_PATH(long, pathconf, INTENT_LOOK, AT_FDCWD, 0, (const char *path, int name), (call.path, name))
LOOKS(chdir, 0, (const char *path), (call.path))
ON_PATH(int, statx, INTENT_LOOK, at, flags,
        (int at, const char *path, int flags, unsigned mask, void *status),
        (at, call.path, flags, mask, status))
ON_PATH(int, faccessat, INTENT_LOOK, at, flags, (int at, const char *path, int mode, int flags),
        (at, call.path, mode, flags))
ON_PATH(ssize_t, readlink, INTENT_LOOK, AT_FDCWD, NO_LINK,
        (const char *path, char *text, size_t size), (call.path, text, size))
ON_PATH(ssize_t, readlinkat, INTENT_LOOK, at, NO_LINK,
        (int at, const char *path, char *text, size_t size), (at, call.path, text, size))
ON_PATH(ssize_t, listxattr, INTENT_LOOK, AT_FDCWD, 0,
        (const char *path, char *list, size_t size), (call.path, list, size))
ON_PATH(ssize_t, llistxattr, INTENT_LOOK, AT_FDCWD, NO_LINK,
        (const char *path, char *list, size_t size), (call.path, list, size))
ON_PATH(ssize_t, getxattr, INTENT_LOOK, AT_FDCWD, 0,
        (const char *path, const char *key, void *value, size_t size), (call.path, key, value, size))
ON_PATH(ssize_t, lgetxattr, INTENT_LOOK, AT_FDCWD, NO_LINK,
        (const char *path, const char *key, void *value, size_t size), (call.path, key, value, size))

ALTERS(chmod, 0, (const char *path, mode_t mode), (call.path, mode))
ALTERS(chown, 0, (const char *path, uid_t user, gid_t group), (call.path, user, group))
ALTERS(lchown, NO_LINK, (const char *path, uid_t user, gid_t group), (call.path, user, group))
ALTERS(utime, 0, (const char *path, const void *times), (call.path, times))
ALTERS(utimes, 0, (const char *path, const void *times), (call.path, times))
ALTERS(lchmod, NO_LINK, (const char *path, mode_t mode), (call.path, mode))
ALTERS(lutimes, NO_LINK, (const char *path, const void *times), (call.path, times))
ALTERS(removexattr, 0, (const char *path, const char *key), (call.path, key))
ALTERS(lremovexattr, NO_LINK, (const char *path, const char *key), (call.path, key))
ALTERS(setxattr, 0, (const char *path, const char *key, const void *value, size_t size, int how),
       (call.path, key, value, size, how))
ALTERS(lsetxattr, NO_LINK,
       (const char *path, const char *key, const void *value, size_t size, int how),
       (call.path, key, value, size, how))
ON_PATH(int, fchmodat, INTENT_ALTER, at, flags, (int at, const char *path, mode_t mode, int flags),
        (at, call.path, mode, flags))
ON_PATH(int, fchownat, INTENT_ALTER, at, flags,
        (int at, const char *path, uid_t user, gid_t group, int flags),
        (at, call.path, user, group, flags))
ON_PATH(int, utimensat, INTENT_ALTER, at, flags,
        (int at, const char *path, const void *times, int flags), (at, call.path, times, flags))

ON_PATH(int, mkdir, INTENT_MAKE, AT_FDCWD, MAKES_DIRECTORY | (int)(mode & 0777),
        (const char *path, mode_t mode), (call.path, mode))
ON_PATH(int, mkdirat, INTENT_MAKE, at, MAKES_DIRECTORY | (int)(mode & 0777),
        (int at, const char *path, mode_t mode), (at, call.path, mode))
ON_PATH(int, symlink, INTENT_MAKE, AT_FDCWD, 0, (const char *target, const char *path),
        (target, call.path))
ON_PATH(int, symlinkat, INTENT_MAKE, at, 0, (const char *target, int at, const char *path),
        (target, at, call.path))

ON_PATH(int, unlink, INTENT_REMOVE, AT_FDCWD, 0, (const char *path), (call.path))
ON_PATH(int, rmdir, INTENT_REMOVE, AT_FDCWD, AT_REMOVEDIR, (const char *path), (call.path))
ON_PATH(int, remove, INTENT_REMOVE, AT_FDCWD, REMOVES_ANY, (const char *path), (call.path))
ON_PATH(int, unlinkat, INTENT_REMOVE, at, flags, (int at, const char *path, int flags),
        (at, call.path, flags))
/* clang-format on */

/* Programs that were built for a C library before 2.33 call these, as most wheels do. A newer
 * library hides them from dlsym. */
WRAPPER(int, __fxstatat, int version, int at, const char *path, void *status, int flags)
{
    struct call call;
    if (!NEXT(__fxstatat))
        return wrap_fstatat(at, path, status, flags);
    return call_begin(&call, INTENT_LOOK, at, path, flags)
               ? NEXT(__fxstatat)(version, at, call.path, status, flags)
               : call.result;
}

#define OLD_STAT(name, flags)                                                                      \
    SAME_AS(int, name, (int version, const char *path, void *status),                              \
            wrap___fxstatat(version, AT_FDCWD, path, status, flags))

/* clang-format off */
OLD_STAT(__xstat, 0)
OLD_STAT(__xstat64, 0)
OLD_STAT(__lxstat, NO_LINK)
OLD_STAT(__lxstat64, NO_LINK)
SAME_AS(int, __fxstatat64, (int version, int at, const char *path, void *status, int flags),
        wrap___fxstatat(version, at, path, status, flags))
/* clang-format on */

/* A C library before 2.33 has no mknod, and a later one hides __xmknod. */
static int make_node(int at, const char *path, mode_t mode, dev_t device)
{
    struct call call;
    if (device > UINT_MAX) {
        errno = EINVAL;
        return -1;
    }
    int result = call_begin(&call, INTENT_MAKE, at, path, is_node(mode) ? MAKES_NODE : 0)
                     ? (int)syscall(SYS_mknodat, at, call.path, mode, (unsigned)device)
                     : call.result;
    call_end(&call, result);
    return result;
}

/* clang-format off */
SAME_AS(int, mkfifo, (const char *path, mode_t mode), make_node(AT_FDCWD, path, mode | S_IFIFO, 0))
SAME_AS(int, mkfifoat, (int at, const char *path, mode_t mode),
        make_node(at, path, mode | S_IFIFO, 0))
SAME_AS(int, mknod, (const char *path, mode_t mode, dev_t device),
        make_node(AT_FDCWD, path, mode, device))
SAME_AS(int, mknodat, (int at, const char *path, mode_t mode, dev_t device),
        make_node(at, path, mode, device))
SAME_AS(int, __xmknod, (int version, const char *path, mode_t mode, const dev_t *device),
        ((void)version, make_node(AT_FDCWD, path, mode, *device)))
SAME_AS(int, __xmknodat, (int version, int at, const char *path, mode_t mode, const dev_t *device),
        ((void)version, make_node(at, path, mode, *device)))
/* clang-format on */

/* The address stays as it is, since the socket tells it to the program and to its peers. */
WRAPPER(int, bind, int fd, const struct sockaddr_un *address, socklen_t size)
{
    const size_t offset = offsetof(struct sockaddr_un, sun_path);
    char path[sizeof *address] = "";
    struct call call;
    if (address && size > offset && size <= sizeof *address && address->sun_family == AF_UNIX)
        memcpy(path, address->sun_path, size - offset);
    int result = call_begin(&call, INTENT_MAKE, AT_FDCWD, path, MAKES_NODE)
                     ? NEXT(bind)(fd, address, size)
                     : call.result;
    call_end(&call, result);
    errno = result < 0 && errno == EEXIST ? EADDRINUSE : errno;
    return result;
}

WRAPPER(int, truncate, const char *path, off_t length)
{
    struct call call;
    if (length < 0)
        return NEXT(truncate)(path, length);
    call.length = length;
    int result = call_begin(&call, INTENT_TRUNCATE, AT_FDCWD, path, 0)
                     ? NEXT(truncate)(call.path, length)
                     : call.result;
    call_end(&call, result);
    return result;
}

WRAPPER(int, renameat2, int from_at, const char *from, int to_at, const char *to, unsigned flags)
{
    return call_rename(from_at, from, to_at, to, flags, NEXT(renameat2));
}

static int rename_plainly(int from_at, const char *from, int to_at, const char *to, unsigned flags);

WRAPPER(int, renameat, int from_at, const char *from, int to_at, const char *to)
{
    return call_rename(from_at, from, to_at, to, 0, rename_plainly);
}

static int rename_plainly(int from_at, const char *from, int to_at, const char *to, unsigned flags)
{
    (void)flags;
    return NEXT(renameat)(from_at, from, to_at, to);
}

WRAPPER(int, rename, const char *from, const char *to)
{
    return call_is_watched() ? wrap_renameat(AT_FDCWD, from, AT_FDCWD, to) : NEXT(rename)(from, to);
}

/* In the scratch tree a link to a real file is a copy, so that no write can reach that file. */
WRAPPER(int, linkat, int from_at, const char *from, int to_at, const char *to, int flags)
{
    struct call source, call;
    if (!call_begin(&source, INTENT_LOOK, from_at, from, flags & AT_SYMLINK_FOLLOW ? 0 : NO_LINK))
        return source.result;
    int result = !call_begin(&call, INTENT_MAKE, to_at, to, 0) ? call.result
                 : call.is_followed && files_are_repeated() && source.is_followed &&
                         !path_below(source.path, files.scratch) && !path_exists(call.path)
                     ? (path_copy(source.path, call.path) ? 0 : -1)
                     : NEXT(linkat)(from_at, source.path, to_at, call.path, flags);
    call_end(&call, result);
    return result;
}

/* clang-format off */
SAME_AS(int, link, (const char *from, const char *to), wrap_linkat(AT_FDCWD, from, AT_FDCWD, to, 0))
SAME_AS(int, truncate64, (const char *path, off_t length), wrap_truncate(path, length))
/* clang-format on */

WRAPPER(char *, getcwd, char *path, size_t size)
{
    char *result = NEXT(getcwd)(path, size);
    const char *rest = result && call_is_watched() ? scratch_path_of(result) : NULL;
    if (rest && *rest)
        memmove(result, rest, strlen(rest) + 1);
    return result;
}

/* dlsym may find the oldest version of realpath, which needs a buffer. */
WRAPPER(char *, realpath, const char *path, char *resolved)
{
    struct call call;
    char buffer[PATH_MAX];
    if (!call_begin(&call, INTENT_LOOK, AT_FDCWD, path, 0))
        return NULL;
    char *result = NEXT(realpath)(call.path, resolved ? resolved : buffer);
    if (result && call.is_followed)
        strcpy(result, call.canonical);
    return result == buffer ? strdup(buffer) : result;
}

WRAPPER(char *, __realpath_chk, const char *path, char *resolved, size_t size)
{
    return size < PATH_MAX ? NEXT(__realpath_chk)(path, resolved, size)
                           : wrap_realpath(path, resolved);
}
