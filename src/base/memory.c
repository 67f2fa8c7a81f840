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
    const char *mount, *limit, *usage, *inactive, *active;
};
static const struct version versions[] = {
    {":memory:", "/sys/fs/cgroup/memory", "memory.limit_in_bytes", "memory.usage_in_bytes",
     "total_inactive_file", "total_active_file"},
    {"::", "/sys/fs/cgroup", "memory.max", "memory.current", "inactive_file", "active_file"},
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

static uint64_t room_of_group(const struct version *version, const char *group)
{
    uint64_t limit, usage, inactive = 0, active = 0;
    if (!read_of_group(group, version->limit, "", &limit) ||
        !read_of_group(group, version->usage, "", &usage))
        return UINT64_MAX;
    read_of_group(group, "memory.stat", version->inactive, &inactive);
    read_of_group(group, "memory.stat", version->active, &active);
    uint64_t taken = usage > inactive + active ? usage - inactive - active : 0;
    return limit > taken ? limit - taken : 0;
}

/* The limits of all ancestor groups apply too. */
static uint64_t room_of_groups(const char *root, const struct version *version, const char *own)
{
    char group[PATH_MAX];
    uint64_t room = UINT64_MAX;
    int length = snprintf(group, sizeof group, "%s%s%s", root, version->mount, own);
    size_t mount_length = strlen(root) + strlen(version->mount);
    if (length < 0 || (size_t)length >= sizeof group)
        return room;
    for (char *end = group + length; end; end = strrchr(group + mount_length, '/')) {
        *end = '\0';
        uint64_t here = room_of_group(version, group);
        room = here < room ? here : room;
    }
    return room;
}

uint64_t memory_available_bytes(const char *root)
{
    char path[PATH_MAX], line[PATH_MAX];
    uint64_t kilobytes, room = UINT64_MAX;
    snprintf(path, sizeof path, "%s/proc/meminfo", root);
    if (read_number(path, "MemAvailable", &kilobytes))
        room = kilobytes * 1024;
    snprintf(path, sizeof path, "%s/proc/self/cgroup", root);
    FILE *file = fopen(path, "re");
    while (file && fgets(line, sizeof line, file)) {
        line[strcspn(line, "\n")] = '\0';
        const char *name = line + strspn(line, "0123456789");
        for (size_t i = 0; i < sizeof versions / sizeof *versions; i++) {
            size_t length = strlen(versions[i].line);
            if (strncmp(name, versions[i].line, length) != 0)
                continue;
            uint64_t here = room_of_groups(root, &versions[i], name + length);
            room = here < room ? here : room;
        }
    }
    if (file)
        fclose(file);
    return room;
}
