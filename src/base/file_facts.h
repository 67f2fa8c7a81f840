/* file_facts.h - facts about a file that stat does not tell. */
#ifndef BASE_FILE_FACTS_H
#define BASE_FILE_FACTS_H

#include <fcntl.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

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

#endif
