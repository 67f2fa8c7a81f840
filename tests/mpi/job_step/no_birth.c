/* no_birth.c - preloaded, this hides the times of birth, as Linux's client of NFS does. */
#define _GNU_SOURCE
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

int statx(int at, const char *path, int flags, unsigned mask, struct statx *status)
{
    int result = (int)syscall(SYS_statx, at, path, flags, mask, status);
    if (result == 0)
        status->stx_mask &= ~STATX_BTIME;
    return result;
}
