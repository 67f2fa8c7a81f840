/* mirror_links.c - see mirror_links.h. */
#include "files/mirror_links.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "files/job.h"

enum { SWEEP_PAUSE_FACTOR = 200 }; /* A sweep takes at most this share of the time. */

#define FOREIGN_FOLDER ".onward-links-"

static struct table foreign; /* the names of the folders on other file systems, by their parents */

/* Finds the highest directory of this user above the path, on the path's file system. */
static bool find_top(const char *path, dev_t device, char *top)
{
    char above[PATH_MAX];
    struct stat status;
    *top = '\0';
    for (path_join(above, path, "");
         path_go_up(above) && stat(above, &status) == 0 && status.st_dev == device;)
        if (status.st_uid == geteuid())
            path_join(top, above, "");
    return *top != '\0';
}

/* Outputs often lie on a scratch file system, while the run directory is in the user's home. */
static const char *make_foreign_folder(const char *path, dev_t device)
{
    char top[PATH_MAX], folder[PATH_MAX], pointer[PATH_MAX], name[MIRROR_NAME_BYTES];
    struct stat status;
    if (!find_top(path, device, top))
        return NULL;
    snprintf(name, sizeof name, JOB_FILES_LINKS ".%016" PRIx64, table_hash(top));
    bool is_made =
        table_find(&foreign, top) ||
        (path_format(folder, "%s/" FOREIGN_FOLDER "%016" PRIx64, top, table_hash(files.run)) &&
         (mkdir(folder, 0700) == 0 || errno == EEXIST) && lstat(folder, &status) == 0 &&
         status.st_uid == geteuid() && job_path(pointer, "%s", name) &&
         (symlink(folder, pointer) == 0 || errno == EEXIST) && table_add_text(&foreign, top, name));
    return is_made ? table_find(&foreign, top)->value : NULL;
}

bool mirror_links_add(const char *path, const struct stat *status, char name[MIRROR_NAME_BYTES])
{
    char place[PATH_MAX];
    const char *folder = status->st_dev == files.run_device
                             ? JOB_FILES_LINKS
                             : make_foreign_folder(path, status->st_dev);
    snprintf(name, MIRROR_NAME_BYTES, "%.32s/%" PRIu64, folder ? folder : "",
             (uint64_t)status->st_ino);
    if (folder && job_path(place, "%s", name) && (link(path, place) == 0 || errno == EEXIST))
        return true;
    strcpy(name, "-");
    return false;
}

static void release(int directory, const char *name)
{
    struct stat status;
    if (fstatat(directory, name, &status, AT_SYMLINK_NOFOLLOW) == 0 && status.st_nlink == 1)
        unlinkat(directory, name, 0);
}

void mirror_links_release(const char *name)
{
    char place[PATH_MAX];
    if (files.job.is_on && strchr(name, '/') && job_path(place, "%s", name))
        release(AT_FDCWD, place);
}

static void sweep(void *context, const char *path)
{
    DIR *folder = opendir(path);
    (void)context;
    for (const struct dirent *entry; folder && (entry = readdir(folder));)
        release(dirfd(folder), entry->d_name);
    if (folder)
        closedir(folder);
}

void mirror_links_sweep(void)
{
    static int64_t due_ns;
    int64_t begin_ns = read_clock_ns(CLOCK_MONOTONIC);
    if (begin_ns < due_ns)
        return;
    job_files_visit_links(files.run, sweep, NULL);
    due_ns = begin_ns + SWEEP_PAUSE_FACTOR * (read_clock_ns(CLOCK_MONOTONIC) - begin_ns);
}

nlink_t mirror_links_count(const struct stat *status)
{
    char path[PATH_MAX];
    nlink_t count = 0;
    DIR *tasks = status->st_nlink > 1 && path_join(path, files.run, "/..") ? opendir(path) : NULL;
    for (const struct dirent *task;
         tasks && count + 1 < status->st_nlink && (task = readdir(tasks));)
        count += path_format(path, "%s/../%s/" JOB_FILES_FOLDER "/" JOB_FILES_LINKS "/%" PRIu64,
                             files.run, task->d_name, (uint64_t)status->st_ino) &&
                 path_exists(path);
    if (tasks)
        closedir(tasks);
    return count;
}

static void discard(void *context, const char *folder)
{
    (void)context;
    if (path_below(folder, files.run) ||
        !strncmp(path_name(folder), FOREIGN_FOLDER, strlen(FOREIGN_FOLDER)))
        path_remove_tree(folder);
}

void mirror_links_discard(void)
{
    job_files_visit_links(files.run, discard, NULL);
}

void mirror_links_close(void)
{
    table_clear(&foreign);
}
