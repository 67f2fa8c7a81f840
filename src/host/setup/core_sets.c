/* core_sets.c - see core_sets.h. A set is held by binding a socket to an abstract name, which the
 * kernel frees however the holder ends. Nothing listens at that socket. */
#include "host/setup/core_sets.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/file_head.h"
#include "base/process/descendants.h"

/* Reads the list of CPUs behind the next semicolon. Returns its end, or NULL if there is none. */
static const char *read_list(const char *text, cpu_set_t *cpus)
{
    char *end = strchr(text, ';');
    CPU_ZERO(cpus);
    while (end) {
        unsigned long low = strtoul(end + 1, &end, 10);
        unsigned long high = *end == '-' ? strtoul(end + 1, &end, 10) : low;
        for (; low <= high && low < CPU_SETSIZE; low++)
            CPU_SET(low, cpus);
        if (*end != ',')
            break;
    }
    return end;
}

/* Finds the CPUs of this process whose positions are those of `set` within `all`. */
static bool translate(const cpu_set_t *set, const cpu_set_t *all, cpu_set_t *cpus)
{
    cpu_set_t own;
    CPU_ZERO(cpus);
    if (sched_getaffinity(0, sizeof own, &own) != 0)
        return false;
    for (size_t there = 0, here = 0; there < CPU_SETSIZE; there++) {
        if (!CPU_ISSET(there, all))
            continue;
        while (here < CPU_SETSIZE && !CPU_ISSET(here, &own))
            here++;
        if (here < CPU_SETSIZE && CPU_ISSET(there, set))
            CPU_SET(here, cpus);
        here++;
    }
    return CPU_COUNT(cpus) > 0;
}

static int hold(const char *sets, int index)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "onward-cores/%d/%.*s", index,
             (int)strcspn(sets, ";"), sets);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || bind(fd, (struct sockaddr *)&address, sizeof address) == 0)
        return fd;
    close(fd);
    return -1;
}

int core_sets_take(const char *sets, int index, cpu_set_t *cpus)
{
    cpu_set_t all, set;
    int fd = -1;
    const char *next = sets ? read_list(sets, &all) : NULL;
    for (int i = 0; fd < 0 && next && (next = read_list(next, &set)); i++)
        if ((index == i || index == CORE_SETS_ANY) && translate(&set, &all, cpus))
            fd = hold(sets, i);
    return fd;
}

/* A thread that ends meanwhile needs no cores, so failures are ignored. */
void core_sets_bind_descendants(const cpu_set_t *cpus)
{
    char path[64];
    struct process *list = NULL;
    for (int i = processes_below(&list) - 1; i >= 0; i--) {
        snprintf(path, sizeof path, "/proc/%ld/task", (long)list[i].pid);
        DIR *threads = opendir(path);
        for (const struct dirent *entry; threads && (entry = readdir(threads));)
            if (entry->d_name[0] != '.')
                sched_setaffinity((pid_t)strtol(entry->d_name, NULL, 10), sizeof *cpus, cpus);
        if (threads)
            closedir(threads);
    }
    free(list);
}

uint32_t core_sets_count_cores(void)
{
    cpu_set_t usable, cores;
    char path[96], siblings[32];
    CPU_ZERO(&cores);
    if (sched_getaffinity(0, sizeof usable, &usable) != 0)
        return (uint32_t)sysconf(_SC_NPROCESSORS_ONLN);
    for (size_t i = 0; i < CPU_SETSIZE; i++) {
        size_t first = i;
        if (!CPU_ISSET(i, &usable))
            continue;
        snprintf(path, sizeof path, "/sys/devices/system/cpu/cpu%zu/topology/thread_siblings_list",
                 i);
        file_head(path, siblings, sizeof siblings);
        if (sscanf(siblings, "%zu", &first) != 1 || first >= CPU_SETSIZE)
            first = i;
        CPU_SET(first, &cores);
    }
    return (uint32_t)CPU_COUNT(&cores);
}
