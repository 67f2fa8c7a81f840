/* facts.c - see facts.h. */
#include "host/keeper/facts.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <limits.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "host/setup/core_sets.h"

enum { ADDRESSES_BYTES = 512 };

uint32_t facts_core_count(void)
{
    cpu_set_t cores;
    if (sched_getaffinity(0, sizeof cores, &cores) == 0 && CPU_COUNT(&cores) > 0)
        return (uint32_t)CPU_COUNT(&cores);
    long count = sysconf(_SC_NPROCESSORS_ONLN);
    return count > 0 ? (uint32_t)count : 1;
}

/* Tries to create a file, because access() does not know what a file server allows. */
static bool is_writable(const char *directory)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%.3900s/.probe-XXXXXX", directory);
    int fd = mkostemp(path, O_CLOEXEC);
    if (fd < 0)
        return false;
    close(fd);
    return unlink(path) == 0;
}

/* Returns true if this host sees the lock that the launcher holds on the directory. */
static bool sees_lock(const char *directory)
{
    char path[PATH_MAX];
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    snprintf(path, sizeof path, "%.4000s/lock", directory);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool sees = fd >= 0 && fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    if (fd >= 0)
        close(fd);
    return sees;
}

/* IPv4 addresses of this host as "ADDRESS/BITS ADDRESS/BITS ...", without loopback. */
static void list_addresses(char *text, size_t text_bytes)
{
    struct ifaddrs *all = NULL;
    size_t used = 0;
    text[0] = '\0';
    if (getifaddrs(&all) != 0)
        return;
    for (const struct ifaddrs *each = all; each; each = each->ifa_next) {
        char name[INET_ADDRSTRLEN];
        if (!each->ifa_addr || !each->ifa_netmask || each->ifa_addr->sa_family != AF_INET ||
            (each->ifa_flags & IFF_LOOPBACK) || !(each->ifa_flags & IFF_UP) ||
            used + sizeof name + 4 >= text_bytes)
            continue;
        const struct sockaddr_in *address = (const void *)each->ifa_addr;
        const struct sockaddr_in *mask = (const void *)each->ifa_netmask;
        inet_ntop(AF_INET, &address->sin_addr, name, sizeof name);
        used += (size_t)snprintf(text + used, text_bytes - used, "%s%s/%d", used ? " " : "", name,
                                 __builtin_popcount((unsigned)mask->sin_addr.s_addr));
    }
    freeifaddrs(all);
}

json_t *facts_gather(const char *run_directory)
{
    char host[256] = "", addresses[ADDRESSES_BYTES];
    gethostname(host, sizeof host - 1);
    list_addresses(addresses, sizeof addresses);
    const char *gpus = getenv("SLURM_STEP_GPUS"); /* by the numbers of the host, not of the job */
    bool visible = access(run_directory, R_OK | X_OK) == 0;
    return json_pack("{s:s, s:i, s:s, s:b, s:b, s:b, s:s*}", "host", host, "cores",
                     (int)core_sets_count_cores(), "addresses", addresses, "visible", visible,
                     "writable", visible && is_writable(run_directory), "locked",
                     sees_lock(run_directory), "gpus", gpus ? gpus : getenv("SLURM_JOB_GPUS"));
}
