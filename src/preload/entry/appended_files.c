/* appended_files.c - see appended_files.h. System calls are made directly, since the C library's
 * functions lead back to the wrappers. */
#include "preload/entry/appended_files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/append_list.h"
#include "base/path_traits.h"

enum { SEEN_SLOTS = 1024, MOST_SEEN = 2 }; /* A second opening is news, and a third is not. */

static char list_path[PATH_MAX];
static long long since_ns;
static atomic_ullong seen[SEEN_SLOTS][MOST_SEEN];

static bool is_news(const struct stat *status, bool appends)
{
    unsigned long long key = 2 * (status->st_ino + 1) + appends;
    for (int i = 0; i < MOST_SEEN; i++)
        if (atomic_exchange(&seen[key % SEEN_SLOTS][i], key) != key)
            return true;
    return false;
}

static void add_entry(int fd, bool appends)
{
    char link[32], path[PATH_MAX], entry[PATH_MAX + 64];
    struct stat status;
    if (fstat(fd, &status) != 0 || !S_ISREG(status.st_mode))
        return;
    struct timespec time = status.st_mtim;
    if (appends || (syscall(SYS_fcntl, fd, F_GETFL) & O_ACCMODE) == O_WRONLY)
        syscall(SYS_clock_gettime, CLOCK_REALTIME_COARSE, &time); /* the clock of files */
    long long time_ns = time.tv_sec * 1000000000LL + time.tv_nsec;
    if ((!appends && time_ns < since_ns) || !is_news(&status, appends))
        return;
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    long length = syscall(SYS_readlinkat, AT_FDCWD, link, path, sizeof path - 1);
    path[length > 0 ? length : 0] = '\0';
    if (!*path || path_is(path, PATH_OF_KERNEL | PATH_BYTECODE | PATH_OF_LIBRARY | PATH_OF_ONWARD))
        return;
    length =
        snprintf(entry, sizeof entry, APPEND_LIST_FORMAT, appends ? LISTED_APPENDED : LISTED_OPENED,
                 (long long)status.st_size, time_ns, path);
    long list =
        syscall(SYS_openat, AT_FDCWD, list_path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (list < 0)
        return;
    syscall(SYS_write, list, entry, length + 1);
    syscall(SYS_close, list);
}

void appended_files_add(int fd, bool appends)
{
    int reason = errno;
    if (fd >= 0 && *list_path && (appends || since_ns > 0))
        add_entry(fd, appends);
    errno = reason;
}

__attribute__((constructor)) static void find_append_list(void)
{
    char *rest = getenv(APPEND_LIST_VARIABLE);
    since_ns = rest ? strtoll(rest, &rest, 10) : 0;
    if (rest && *rest == ':' && strlen(rest) <= sizeof list_path)
        strcpy(list_path, rest + 1);
}
