/* local_disk.c - see local_disk.h. */
#include "store/copies/local_disk.h"

#include <stdlib.h>
#include <sys/statfs.h>
#include <unistd.h>

/* Older kernels' headers lack some of these numbers. */
static const uint32_t disks[] = {0xef53 /* ext4 */, 0x58465342 /* XFS */, 0x9123683e /* Btrfs */,
                                 0xf2f52010 /* F2FS */, 0x2fc12fc1 /* ZFS */},
                      memories[] = {0x01021994 /* tmpfs */, 0x858458f6 /* ramfs */};

static bool has_type(const char *directory, const uint32_t *types, size_t count)
{
    struct statfs status;
    if (statfs(directory, &status) != 0)
        return false;
    while (count > 0 && types[count - 1] != (uint32_t)status.f_type)
        count--;
    return count > 0;
}

const char *local_disk_find(void)
{
    const char *given = getenv(LOCAL_DISK_VARIABLE);
    const char *usual[] = {getenv("SLURM_TMPDIR"), getenv("TMPDIR"), "/tmp", "/var/tmp"};
    if (given && *given)
        return *given == '/' ? given : NULL;
    for (size_t i = 0; i < sizeof usual / sizeof *usual; i++)
        if (usual[i] && *usual[i] == '/' && access(usual[i], W_OK | X_OK) == 0 &&
            has_type(usual[i], disks, sizeof disks / sizeof *disks))
            return usual[i];
    return NULL;
}

bool local_is_in_memory(const char *directory)
{
    return has_type(directory, memories, sizeof memories / sizeof *memories);
}

int64_t local_free_bytes(const char *directory)
{
    struct statfs status;
    if (statfs(directory, &status) != 0)
        return 0;
    return status.f_blocks == 0 ? INT64_MAX / 4 : (int64_t)status.f_bavail * status.f_frsize;
}
