/* job_files.c - see job_files.h. The preloaded libraries contain this file too. */
#include "base/job_files.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/match.h"

/* An older C library has no fstatat. */
static bool read_status(int directory, const char *name, struct stat *status)
{
    int fd = openat(directory, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    bool is_read = fd >= 0 && fstat(fd, status) == 0;
    if (fd >= 0)
        close(fd);
    return is_read;
}

static DIR *open_folder(const char *run, const char *name)
{
    char path[PATH_MAX + 32];
    snprintf(path, sizeof path, "%s/" JOB_FILES_FOLDER "/%s", run, name);
    return opendir(path);
}

int64_t job_files_limit_bytes(void)
{
    const char *text = getenv("ONWARD_FILES_MB");
    double bytes = text ? atof(text) * 1e6 : 0;
    return !text || !*text ? -1 : bytes > 1e18 ? INT64_MAX / 2 : bytes > 0 ? (int64_t)bytes : 0;
}

int64_t job_files_used_bytes(const char *run)
{
    int64_t bytes = 0;
    struct stat status;
    DIR *folder = open_folder(run, JOB_FILES_COPIES);
    for (const struct dirent *entry; folder && (entry = readdir(folder));)
        if (read_status(dirfd(folder), entry->d_name, &status) && S_ISREG(status.st_mode))
            bytes += status.st_size;
    if (folder)
        closedir(folder);
    return bytes;
}

int64_t job_files_room_bytes(const char *run)
{
    struct statvfs system;
    int64_t limit = job_files_limit_bytes(), used = job_files_used_bytes(run);
    if (limit < 0 && statvfs(run, &system) == 0)
        limit = ((int64_t)(system.f_bavail * system.f_frsize) + used) / 2;
    return limit > used ? limit - used : 0;
}

void job_files_visit_links(const char *run, void (*visit)(void *context, const char *folder),
                           void *context)
{
    char path[PATH_MAX + NAME_MAX + 32], real[PATH_MAX];
    DIR *folder = open_folder(run, "");
    for (const struct dirent *entry; folder && (entry = readdir(folder));) {
        snprintf(path, sizeof path, "%s/" JOB_FILES_FOLDER "/%s", run, entry->d_name);
        if (begins_with(entry->d_name, JOB_FILES_LINKS) && realpath(path, real))
            visit(context, real);
    }
    if (folder)
        closedir(folder);
}

static void unlink_arguments(void *argv, const char *folder)
{
    char link[PATH_MAX + 32];
    struct stat file, linked;
    for (char **word = argv; *++word;) {
        if (!read_status(AT_FDCWD, *word, &file))
            continue;
        snprintf(link, sizeof link, "%s/%llu", folder, (unsigned long long)file.st_ino);
        if (read_status(AT_FDCWD, link, &linked) && linked.st_dev == file.st_dev)
            unlink(link);
    }
}

void job_files_allow_compression(const char *run, int argc, char **argv)
{
    static const char *const names[] = {"gzip", "bzip2", "bunzip2", "xz", "unxz", "lzma", NULL};
    const char *slash = argc > 1 ? strrchr(argv[0], '/') : NULL;
    if (argc > 1 && is_one_of(slash ? slash + 1 : argv[0], names))
        job_files_visit_links(run, unlink_arguments, argv);
}
