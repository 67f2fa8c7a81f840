/* idle.c - reads /proc/stat; see idle.h. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE 1 /* sched_getaffinity */
#endif
#include "base/idle.h"

#include <inttypes.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int64_t idle_ns(pid_t pid)
{
    char line[256];
    cpu_set_t cores;
    int64_t ticks = 0, ticks_per_s = sysconf(_SC_CLK_TCK);
    FILE *file = ticks_per_s > 0 && sched_getaffinity(pid, sizeof cores, &cores) == 0
                     ? fopen("/proc/stat", "re")
                     : NULL;
    if (!file)
        return 0;
    while (fgets(line, sizeof line, file) && strncmp(line, "cpu", 3) == 0) {
        unsigned core;
        int64_t idle, waiting;
        if (line[3] != ' ' && /* That line has the sum of all cores. */
            sscanf(line, "cpu%u %*s %*s %*s %" SCNd64 " %" SCNd64, &core, &idle, &waiting) == 3 &&
            core < CPU_SETSIZE && CPU_ISSET(core, &cores))
            ticks += idle + waiting;
    }
    fclose(file);
    return ticks * (1000000000 / ticks_per_s);
}
