/* runner_limits.c - checks this host's free memory and load before a command starts. */
#include <stdio.h>
#include <unistd.h>

#include "base/memory.h"
#include "host/runner/runner_internal.h"

/* Counts the runnable processes, excluding the caller. */
static double running_processes(void)
{
    int running = 1;
    FILE *file = fopen("/proc/loadavg", "re");
    if (file && fscanf(file, "%*f %*f %*f %d", &running) != 1)
        running = 1;
    if (file)
        fclose(file);
    return running - 1;
}

bool runner_may_start(const struct runner_limits *limits)
{
    double cores = limits->load_is_share ? (double)sysconf(_SC_NPROCESSORS_ONLN) : 1;
    if (limits->free_bytes > 0 && memory_available_bytes("") < limits->free_bytes)
        return false;
    return limits->load <= 0 || running_processes() < limits->load * cores;
}
