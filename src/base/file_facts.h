/* file_facts.h - facts about a file that stat does not tell. */
#ifndef BASE_FILE_FACTS_H
#define BASE_FILE_FACTS_H

#include <dirent.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Returns whether the file system keeps writes in this host's memory until they are synced, where
 * other hosts would miss them. */
static inline bool is_network_file_system(long type)
{
    static const uint32_t local[] = {0xef53 /* ext4 */,
                                     0x58465342 /* XFS */,
                                     0x9123683e /* btrfs */,
                                     0x01021994 /* tmpfs */,
                                     0x794c7630 /* overlay */,
                                     0x2fc12fc1 /* ZFS */,
                                     0xf2f52010 /* F2FS */};
    for (size_t i = 0; i < sizeof local / sizeof *local; i++)
        if ((uint32_t)type == local[i])
            return false;
    return true;
}

/* Returns false if the file system does not note when a file was created. */
static inline bool file_read_birth(const char *path, struct timespec *birth)
{
    struct statx more;
    if (statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, STATX_BTIME, &more) != 0 ||
        !(more.stx_mask & STATX_BTIME))
        return false;
    *birth = (struct timespec){more.stx_btime.tv_sec, more.stx_btime.tv_nsec};
    return true;
}

/* Looks at the folder's own entries first, and at `*left` files in all. Closes fd. */
static inline bool folder_has_older_file(int fd, double time_s, int depth, int *left)
{
    struct stat status;
    DIR *folder = fd >= 0 ? fdopendir(fd) : NULL;
    bool is_found = false;
    const int passes = depth < 8 ? 2 : 1;
    for (int descends = 0; folder && descends < passes; descends++, rewinddir(folder))
        for (const struct dirent *entry; !is_found && *left > 0 && (entry = readdir(folder));) {
            if (!strcmp(entry->d_name, "..") ||
                fstatat(fd, entry->d_name, &status, AT_SYMLINK_NOFOLLOW) != 0)
                continue;
            --*left;
            is_found = (double)status.st_ctime < time_s;
            if (!is_found && descends && S_ISDIR(status.st_mode) && strcmp(entry->d_name, ".") != 0)
                is_found = folder_has_older_file(
                    openat(fd, entry->d_name, O_RDONLY | O_DIRECTORY | O_CLOEXEC), time_s,
                    depth + 1, left);
        }
    if (folder)
        closedir(folder);
    else if (fd >= 0)
        close(fd);
    return is_found;
}

/* Returns whether there is evidence that the folder has existed before that time.
 *
 * NFS tells no time of birth. The times of the inodes then serve, which no program can set back. An
 * older one of the folder or of a file in it is evidence. So is an older one of the parent, which
 * changes when the folder is made. NFS may show an outdated time until a folder is opened. */
static inline bool folder_is_older(const char *path, double time_s)
{
    struct timespec birth;
    struct stat own, above;
    if (file_read_birth(path, &birth))
        return (double)birth.tv_sec < time_s;
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int parent = fd >= 0 ? openat(fd, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    bool has_older_parent = parent >= 0 && fstat(fd, &own) == 0 && fstat(parent, &above) == 0 &&
                            own.st_dev == above.st_dev && (double)above.st_ctime < time_s;
    if (parent >= 0)
        close(parent);
    int files_left = has_older_parent ? 0 : 2000;
    return folder_has_older_file(fd, time_s, 0, &files_left) || has_older_parent;
}

#endif
