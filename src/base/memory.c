/* memory.c - reads /proc/meminfo, and the limits of the control groups that hold this process. */
#include "base/memory.h"

#include <inttypes.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

/* The files of the two versions of control groups. The kernel can drop the pages of files that it
 * has read, so they do not count as taken. */
struct version {
    /* The group's line in /proc/self/cgroup has this text after the hierarchy number. */
    const char *line;
    const char *mount, *limit;
    const char *throttle; /* Above this lower limit the kernel kills nothing, but the job crawls. */
    const char *usage, *inactive, *active, *private, *shared, *events;
};
static const struct version versions[] = {
    {":memory:", "/sys/fs/cgroup/memory", "memory.limit_in_bytes", NULL, "memory.usage_in_bytes",
     "total_inactive_file", "total_active_file", "total_rss", "total_shmem", "memory.oom_control"},
    {"::", "/sys/fs/cgroup", "memory.max", "memory.high", "memory.current", "inactive_file",
     "active_file", "anon", "shmem", "memory.events"},
};

/* Reads the number after `name` at the start of a line; "" reads the file's first number. Returns
 * false if there is none, as for an unlimited group, whose file says "max". */
static bool read_number(const char *path, const char *name, uint64_t *number)
{
    char line[256];
    size_t length = strlen(name);
    bool is_found = false;
    FILE *file = fopen(path, "re");
    while (file && !is_found && fgets(line, sizeof line, file))
        is_found = strncmp(line, name, length) == 0 &&
                   (length == 0 || strchr(" :", line[length])) &&
                   sscanf(line + length + (length > 0), "%" SCNu64, number) == 1;
    if (file)
        fclose(file);
    return is_found;
}

static bool read_of_group(const char *group, const char *file, const char *name, uint64_t *number)
{
    char path[PATH_MAX + 64];
    snprintf(path, sizeof path, "%s/%s", group, file);
    return read_number(path, name, number);
}

static uint64_t count_in_group(const char *group, const char *file, const char *name)
{
    uint64_t count;
    return read_of_group(group, file, name, &count) ? count : 0;
}

static void look_at_group(const struct version *version, const char *group, uint64_t host_bytes,
                          struct memory_use *use)
{
    uint64_t limit = UINT64_MAX, throttle, usage, inactive = 0, active = 0;
    read_of_group(group, version->limit, "", &limit);
    if (version->throttle && read_of_group(group, version->throttle, "", &throttle) &&
        throttle < limit)
        limit = throttle;
    if (limit == UINT64_MAX || limit / 2 > host_bytes ||
        !read_of_group(group, version->usage, "", &usage))
        return;
    read_of_group(group, "memory.stat", version->inactive, &inactive);
    read_of_group(group, "memory.stat", version->active, &active);
    uint64_t taken = usage > inactive + active ? usage - inactive - active : 0;
    uint64_t room = limit > taken ? limit - taken : 0;
    use->available_bytes = room < use->available_bytes ? room : use->available_bytes;
    use->shortages += count_in_group(group, "memory.failcnt", "") +
                      count_in_group(group, "memory.memsw.failcnt", "") +
                      count_in_group(group, version->events, "oom_kill");
    if (limit > use->limit_bytes)
        return;
    use->limit_bytes = limit;
    use->private_bytes = use->shared_bytes = 0;
    read_of_group(group, "memory.stat", version->private, &use->private_bytes);
    read_of_group(group, "memory.stat", version->shared, &use->shared_bytes);
}

/* The limits of all ancestor groups apply too. */
static void look_at_groups(const char *root, const struct version *version, const char *own,
                           uint64_t host_bytes, struct memory_use *use)
{
    char group[PATH_MAX];
    int length = snprintf(group, sizeof group, "%s%s%s", root, version->mount, own);
    size_t mount_length = strlen(root) + strlen(version->mount);
    if (length < 0 || (size_t)length >= sizeof group)
        return;
    use->shortages += count_in_group(group, version->events, "oom_kill");
    for (char *end = group + length; end; end = strrchr(group + mount_length, '/')) {
        *end = '\0';
        look_at_group(version, group, host_bytes, use);
    }
}

static uint64_t read_of_host(const char *root, const char *name, uint64_t otherwise)
{
    char path[PATH_MAX];
    uint64_t kilobytes;
    snprintf(path, sizeof path, "%s/proc/meminfo", root);
    return read_number(path, name, &kilobytes) ? kilobytes * 1024 : otherwise;
}

static FILE *open_groups(const char *root, pid_t pid)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/proc/%ld/cgroup", root, (long)pid);
    FILE *file = pid > 0 ? fopen(path, "re") : NULL;
    snprintf(path, sizeof path, "%s/proc/self/cgroup", root);
    return file ? file : fopen(path, "re");
}

struct memory_use memory_look(const char *root, pid_t pid)
{
    char line[PATH_MAX];
    uint64_t host_bytes = read_of_host(root, "MemTotal", UINT64_MAX);
    struct memory_use use = {read_of_host(root, "MemAvailable", UINT64_MAX), host_bytes,
                             read_of_host(root, "AnonPages", 0), read_of_host(root, "Shmem", 0), 0};
    FILE *file = open_groups(root, pid);
    while (file && fgets(line, sizeof line, file)) {
        line[strcspn(line, "\n")] = '\0';
        const char *name = line + strspn(line, "0123456789");
        for (size_t i = 0; i < sizeof versions / sizeof *versions; i++) {
            size_t length = strlen(versions[i].line);
            if (strncmp(name, versions[i].line, length) == 0)
                look_at_groups(root, &versions[i], name + length, host_bytes, &use);
        }
    }
    if (file)
        fclose(file);
    return use;
}

uint64_t memory_available_bytes(const char *root)
{
    return memory_look(root, 0).available_bytes;
}

uint64_t memory_returned_bytes(void)
{
    uint64_t most_kib = 0, now_kib = UINT64_MAX;
    read_number("/proc/self/status", "VmHWM", &most_kib);
    read_number("/proc/self/status", "VmRSS", &now_kib);
    return most_kib > now_kib ? (most_kib - now_kib) * 1024 : 0;
}

uint64_t memory_count_kills(void)
{
    uint64_t count = 0;
    read_number("/proc/vmstat", "oom_kill", &count);
    return count;
}
