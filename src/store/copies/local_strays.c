/* local_strays.c - see local_strays.h. In case of doubt, a directory is kept. */
#include "store/copies/local_strays.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/match.h"
#include "base/process.h"
#include "store/copies/local_disk.h"
#include "store/copies/local_internal.h"
#include "store/io/file.h"
#include "store/rundir/rundir.h"
#include "store/rundir/rundir_completion.h"

enum { MAX_STRAYS = 65536 };

void local_note_home(const struct saved_place *place, const char *home)
{
    char link[PATH_MAX], text[PATH_MAX];
    struct stat status;
    if (saved_directory(place, false, link, NULL) != ONWARD_OK || stat(home, &status) != 0)
        return;
    strcat(link, SAVED_HOME_SUFFIX);
    int length = snprintf(text, sizeof text, "%llx:%s", (unsigned long long)status.st_dev, home);
    if (length > 0 && (size_t)length < sizeof text && symlink(text, link) != 0)
        return; /* another member on this host made the link first */
}

/* Returns whether `path` was removed from file system `device`. An unmounted file system does not
 * count as a removal. */
static bool is_removed(const char *path, unsigned long long device)
{
    char above[PATH_MAX];
    struct stat status;
    if (stat(path, &status) == 0 || (errno != ENOENT && errno != ENOTDIR))
        return false;
    snprintf(above, sizeof above, "%s", path);
    for (char *slash; (slash = strrchr(above, '/')) != NULL;) {
        slash[slash == above] = '\0';
        if (stat(above, &status) == 0)
            return status.st_dev == device;
        if (errno != ENOENT || above[1] == '\0')
            return false;
    }
    return false;
}

/* Returns whether the run directory still belongs to run `number', and its task is running or can
 * be resumed. An unreadable run directory counts as wanted. */
static bool is_wanted(char *path, const char *task, uint64_t number)
{
    struct rundir *rundir = NULL;
    struct run_completion completion;
    uint64_t there = number;
    bool complete = false, owned = true;
    char *slash = strrchr(path, '/');
    *slash = '\0';
    int code = rundir_open(path, task, NULL, &rundir, NULL);
    *slash = '/';
    if (code != ONWARD_OK)
        return true;
    if (rundir_number(rundir, &there, NULL) == ONWARD_OK && there == number &&
        rundir_is_owned(rundir, &owned, NULL) == ONWARD_OK && !owned)
        rundir_read_completion(rundir, &completion, &complete, NULL);
    rundir_close(rundir);
    return there == number && !complete;
}

/* A living member shows in two ways: it locks its state file, and its trace's name holds its
 * process ID. */
static bool is_in_use(const char *directory)
{
    const struct dirent *entry;
    bool used = false;
    DIR *list = opendir(directory);
    while (list && !used && (entry = readdir(list)) != NULL) {
        long long incarnation, pid;
        int suffix = 0;
        struct process process;
        int fd = openat(dirfd(list), entry->d_name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
        if (entry->d_name[0] != '.' && fd >= 0)
            used = flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
        if (sscanf(entry->d_name, "i%lld.%lld%n", &incarnation, &pid, &suffix) == 2 && pid > 0 &&
            !strcmp(entry->d_name + suffix, TRACE_SUFFIX))
            used |= process_read((pid_t)pid, &process);
        if (fd >= 0)
            close(fd);
    }
    if (list)
        closedir(list);
    return used || !list;
}

/* The task ID and the directory's name both come from the link's name, TASK.RUN.home. */
static bool is_stray(const char *user, const char *name, char *directory)
{
    char link[PATH_MAX], home[PATH_MAX], task[LOCAL_TASK_BYTES], *end;
    size_t suffix = strlen(SAVED_HOME_SUFFIX);
    if (!ends_with(name, SAVED_HOME_SUFFIX) ||
        file_join(link, sizeof link, user, name, NULL) != ONWARD_OK)
        return false;
    snprintf(directory, PATH_MAX, "%.*s", (int)(strlen(link) - suffix), link);
    ssize_t size = readlink(link, home, sizeof home - 1);
    const char *dot = strrchr(directory, '.');
    size_t length = dot ? (size_t)(dot - strrchr(directory, '/')) - 1 : 0;
    if (size <= 0 || length == 0 || length >= sizeof task)
        return false;
    home[size] = '\0';
    snprintf(task, sizeof task, "%.*s", (int)length, strrchr(directory, '/') + 1);
    unsigned long long device = strtoull(home, &end, 16), number = strtoull(dot + 1, NULL, 16);
    if (end[0] != ':' || end[1] != '/')
        return false;
    return (is_removed(end + 1, device) || !is_wanted(end + 1, task, number)) &&
           !is_in_use(directory);
}

static bool remove_stray(char *directory)
{
    file_remove_tree(directory);
    strcat(directory, SAVED_HOME_SUFFIX);
    return unlink(directory) == 0;
}

uint32_t local_remove_strays(const char *directory)
{
    uint64_t bytes;
    return local_find_strays(directory, true, &bytes);
}

static uint32_t find_in(const char *directory, bool removes, uint64_t *bytes)
{
    char user[PATH_MAX], path[PATH_MAX];
    struct stat status;
    const struct dirent *entry;
    uint32_t found = 0;
    snprintf(path, sizeof path, "onward-%lu", (unsigned long)geteuid());
    if (file_join(user, sizeof user, directory, path, NULL) != ONWARD_OK ||
        lstat(user, &status) != 0 || !S_ISDIR(status.st_mode) || status.st_uid != geteuid())
        return 0;
    DIR *list = opendir(user);
    for (int i = 0; list && i < MAX_STRAYS && (entry = readdir(list)) != NULL; i++) {
        if (!is_stray(user, entry->d_name, path))
            continue;
        *bytes += file_tree_bytes(path);
        found += !removes || remove_stray(path);
    }
    if (list)
        closedir(list);
    if (removes)
        rmdir(user); /* succeeds only if the directory is empty */
    return found;
}

uint32_t local_find_strays(const char *directory, bool removes, uint64_t *bytes)
{
    const char *disk = local_disk_find();
    *bytes = 0;
    return find_in(directory, removes, bytes) +
           (disk && strcmp(disk, directory) != 0 ? find_in(disk, removes, bytes) : 0);
}
