/* segments.c - asks the kernel whether a segment is in use, and removes it if not.
 *
 * The process table cannot answer that: it lacks the processes of other containers that share
 * /dev/shm. */
#include "host/segments.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/match.h"

#define RELOCATED "open_mpi_shmem_mmap." /* followed by the owner's PID */

static const char *const prefixes[] = {RELOCATED, "sm_segment.", NULL};

/* The kernel grants a read lease only while no process has the file open for writing, and a mapping
 * keeps its file open. An empty file is still being created. The holder of a lease gets a signal
 * when another process opens the file; the default action of SIGURG is to do nothing. */
static bool is_left_over(int fd)
{
    struct stat status;
    return fstat(fd, &status) == 0 && S_ISREG(status.st_mode) && status.st_uid == geteuid() &&
           status.st_size > 0 && fcntl(fd, F_SETSIG, SIGURG) == 0 &&
           fcntl(fd, F_SETLEASE, F_RDLCK) == 0;
}

void segments_remove(void)
{
    const struct dirent *entry;
    DIR *entries = opendir("/dev/shm");
    while (entries && (entry = readdir(entries)) != NULL) {
        if (!begins_with_any(entry->d_name, prefixes))
            continue;
        int fd =
            openat(dirfd(entries), entry->d_name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
        if (fd < 0)
            continue;
        if (is_left_over(fd))
            unlinkat(dirfd(entries), entry->d_name, 0); /* Another keeper may have been faster. */
        close(fd);
    }
    if (entries)
        closedir(entries);
}

/* The peers have mapped the segment in MPI_Init, and never open it again. */
void segments_remove_of(pid_t member)
{
    char prefix[sizeof RELOCATED + 24];
    const struct dirent *entry;
    DIR *entries = opendir("/dev/shm");
    snprintf(prefix, sizeof prefix, RELOCATED "%ld_", (long)member);
    while (entries && (entry = readdir(entries)) != NULL)
        if (begins_with(entry->d_name, prefix))
            unlinkat(dirfd(entries), entry->d_name, 0); /* A keeper may have been faster. */
    if (entries)
        closedir(entries);
}
