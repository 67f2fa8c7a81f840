/* file_system.c - see file_system.h. */
#include "store/io/file_system.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A file system may refuse a write only when the file is closed. */
static bool put(int fd, const char *text)
{
    if (fd < 0)
        return false;
    errno = ENOSPC; /* for a short write */
    bool is_written = write(fd, text, strlen(text)) == (ssize_t)strlen(text);
    int problem = errno;
    bool is_closed = close(fd) == 0;
    errno = is_written ? errno : problem;
    return is_written && is_closed;
}

static bool holds(const char *path, const char *expected)
{
    char text[8] = "";
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    ssize_t got = read(fd, text, sizeof text - 1);
    int problem = got < 0 ? errno : EINVAL;
    close(fd);
    errno = problem;
    return !strcmp(text, expected);
}

/* Returns the operation that failed, with errno set, or NULL. */
static const char *find_lack(const char *path, const char *other)
{
    int again = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (again >= 0 && close(again) == 0)
        errno = EINVAL;
    if (errno != EEXIST)
        return "create a file exclusively";
    if (!put(open(path, O_WRONLY | O_APPEND | O_CLOEXEC), "c") || !holds(path, "abc"))
        return "append to a file";
    if (!put(open(path, O_WRONLY | O_CLOEXEC), "x") || !holds(path, "xbc"))
        return "write within a file";
    if (rename(path, other) != 0 || !holds(other, "xbc"))
        return "rename a file over another";
    return NULL;
}

int file_system_check(const char *directory, struct error *error)
{
    char paths[2][PATH_MAX];
    bool are_made = true;
    int count = 0;
    while (count < 2 && are_made) {
        snprintf(paths[count], sizeof *paths, "%.4000s/.probe-XXXXXX", directory);
        int fd = mkostemp(paths[count], O_CLOEXEC);
        count += fd >= 0;
        are_made = put(fd, "ab");
    }
    const char *lack = are_made ? find_lack(paths[0], paths[1]) : NULL;
    int problem = errno;
    while (count > 0)
        unlink(paths[--count]);
    if (!lack ||
        (problem != EPERM && problem != ENOSYS && problem != EOPNOTSUPP && problem != EINVAL))
        return ONWARD_OK;
    error_set(error, ONWARD_ERR_INPUT,
              "%s: this file system cannot %s; expected a --dir on one that can, such as NFS, "
              "Lustre or a local disk",
              directory, lack);
    if (error)
        error->errno_value = problem;
    return ONWARD_ERR_INPUT;
}
