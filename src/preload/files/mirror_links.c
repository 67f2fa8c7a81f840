/* mirror_links.c - see mirror_links.h. */
#include "preload/files/mirror_links.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "preload/files/job.h"

enum { SWEEP_PAUSE_FACTOR = 200 }; /* A sweep takes at most this share of the time. */
enum { CLOCK_SKEW_S = 5 };

#define FOREIGN_FOLDER ".onward-links-"

static struct table chosen;  /* for each directory of outputs, the name of its folder of links */
static struct table lasting; /* of bool: the answers of outlasts_job */

/* A site may make a folder for the job, or a whole file system, and remove it with the allocation.
 * A script may remove a folder that it has made. */
static bool outlasts_job(const char *directory)
{
    const struct row *row = table_find(&lasting, directory);
    if (row && row->value)
        return *(const bool *)row->value;
    double begin_s = (double)(files.job.begin_ns + files.job.skew_ns) / 1e9 - CLOCK_SKEW_S;
    bool is_lasting = access(directory, W_OK) == 0 && folder_is_older(directory, begin_s);
    bool *known = table_make(&lasting, directory, sizeof *known);
    if (known)
        *known = is_lasting;
    return is_lasting;
}

/* Moves `directory`, which begins as "", down to the next one above the path on that device. */
static bool go_down(char *directory, const char *path, dev_t device, struct stat *status)
{
    for (const char *end; (end = strchr(path + strlen(directory) + 1, '/'));)
        if (!path_format(directory, "%.*s", (int)(end - path), path))
            return false;
        else if (stat(directory, status) == 0 && status->st_dev == device)
            return true;
    return false;
}

bool mirror_links_can_last(const char *path)
{
    char directory[PATH_MAX] = "";
    struct stat file, status;
    if (lstat(path, &file) != 0 || file.st_dev == files.run_device)
        return true;
    while (go_down(directory, path, file.st_dev, &status))
        if (outlasts_job(directory))
            return true;
    return false;
}

static bool link_into(const char *folder, const char *path, ino_t inode, char *name)
{
    char place[PATH_MAX];
    snprintf(name, MIRROR_NAME_BYTES, "%.32s/%" PRIu64, folder, (uint64_t)inode);
    return job_path(place, "%s", name) && (link(path, place) == 0 || errno == EEXIST);
}

/* Outputs often lie on a scratch file system, while the run directory is in the user's home. Lustre
 * and GPFS also refuse a link from one project's quota or fileset to another.
 *
 * The highest directory that takes the link gets the folder. One that has it already comes first,
 * since a file with two links of the mirror would never be released. The user's own come next. */
static bool link_above(const char *path, const struct stat *file, char *name)
{
    enum { HAS_FOLDER, IS_OWN, IS_OTHERS, ROUNDS };
    char directory[PATH_MAX], folder[PATH_MAX], pointer[PATH_MAX], known[MIRROR_NAME_BYTES];
    struct stat status;
    for (int round = HAS_FOLDER; round < ROUNDS; round++)
        for (*directory = '\0'; go_down(directory, path, file->st_dev, &status);) {
            snprintf(known, sizeof known, JOB_FILES_LINKS ".%016" PRIx64, table_hash(directory));
            if (!job_path(pointer, "%s", known) ||
                !path_format(folder, "%s/" FOREIGN_FOLDER "%016" PRIx64, directory,
                             table_hash(files.run)) ||
                (round != HAS_FOLDER &&
                 ((status.st_uid == geteuid()) != (round == IS_OWN) || !outlasts_job(directory))))
                continue;
            bool is_made = round != HAS_FOLDER && mkdir(folder, 0700) == 0;
            if (lstat(folder, &status) == 0 && status.st_uid == geteuid() &&
                (symlink(folder, pointer) == 0 || errno == EEXIST) &&
                link_into(known, path, file->st_ino, name))
                return true;
            if (is_made)
                (void)rmdir(folder); /* Another rank may use it by now. */
        }
    return false;
}

/* The kernel compares the mounts first, and then refuses to rename a dot. */
static bool is_on_other_mount(const char *directory)
{
    char one[PATH_MAX], other[PATH_MAX];
    return path_join(one, directory, "/.") && path_join(other, files.run, "/.") &&
           rename(one, other) != 0 && errno == EXDEV;
}

bool mirror_links_add(const char *path, const struct stat *status, char name[MIRROR_NAME_BYTES])
{
    char directory[PATH_MAX], folder[PATH_MAX];
    bool is_near = status->st_dev == files.run_device;
    path_join(directory, path, "");
    path_go_up(directory);
    const struct row *row = table_find(&chosen, directory);
    const char *known = row && row->value ? row->value : is_near ? JOB_FILES_LINKS : NULL;
    if (known && link_into(known, path, status->st_ino, name))
        return true;
    bool may_lie_above = !known || errno == EXDEV || errno == ENOENT;
    /* A container has the run directory on another mount. */
    bool is_left =
        may_lie_above && is_near && files.rank != LAUNCHER_RANK && is_on_other_mount(directory);
    if (!may_lie_above || is_left || !link_above(path, status, name)) {
        strcpy(name, "-");
        return is_left;
    }
    if (path_join(folder, name, "") && path_go_up(folder))
        table_add_text(&chosen, directory, folder);
    return true;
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
    table_clear(&chosen);
    table_clear(&lasting);
}
