/* activity.c - see activity.h. The rates count for each process alone, because hundreds of waiting
 * workers that poll would add up to one that works. */
#include "base/process/activity.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/match.h"
#include "base/process/descendants.h"

static const double least_core_share = 0.05, least_bytes_per_s = 64 << 10;

/* The kernel adds the numbers of a reaped child to those of its parent. */
struct activity_sample {
    pid_t pid;
    double processor_s, bytes;
};

static double find_number(const char *text, const char *key)
{
    const char *line = strstr(text, key);
    return line ? strtod(line + strlen(key), NULL) : 0;
}

/* Only read_bytes shows the pages of a mapped file. */
static double read_moved_bytes(pid_t pid, const char *file)
{
    char text[1024];
    process_read_file(pid, file, text, sizeof text);
    return find_number(text, "rchar:") + find_number(text, "wchar:") +
           find_number(text, "read_bytes:");
}

bool activity_thread_moves_data(struct activity_flow *flow, pid_t thread)
{
    char file[32];
    struct activity_flow before = *flow;
    snprintf(file, sizeof file, "task/%d/io", (int)thread);
    *flow = (struct activity_flow){read_moved_bytes(getpid(), file), clock_now_s()};
    return before.looked_s > 0 &&
           flow->bytes - before.bytes > least_bytes_per_s * (flow->looked_s - before.looked_s);
}

static struct activity_sample take_sample(pid_t pid)
{
    static const char *const helpers[] = {"(onward-rank", "(onward-relay", "(prte", "(orte", NULL};
    struct activity_sample sample = {.pid = pid};
    char text[1024];
    double ticks[4];
    process_read_file(pid, "stat", text, sizeof text);
    const char *name = strchr(text, '('), *name_end = strrchr(text, ')');
    if (!name || !name_end || begins_with_any(name, helpers) ||
        sscanf(name_end + 1, "%*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %lf %lf %lf %lf",
               &ticks[0], &ticks[1], &ticks[2], &ticks[3]) != 4)
        return sample;
    sample.processor_s = (ticks[0] + ticks[1] + ticks[2] + ticks[3]) / (double)sysconf(_SC_CLK_TCK);
    sample.bytes = read_moved_bytes(pid, "io");
    return sample;
}

static enum activity compare(const struct activity_meter *meter, struct activity_sample sample,
                             double span_s)
{
    for (int i = 0; i < meter->count; i++)
        if (meter->samples[i].pid == sample.pid) {
            sample.processor_s -= meter->samples[i].processor_s;
            sample.bytes -= meter->samples[i].bytes;
        }
    if (sample.bytes > least_bytes_per_s * span_s)
        return ACTIVITY_MOVES_DATA;
    return sample.processor_s > least_core_share * span_s ? ACTIVITY_COMPUTES : ACTIVITY_NONE;
}

enum activity activity_look(struct activity_meter *meter, pid_t root)
{
    struct process *list;
    enum activity most = ACTIVITY_NONE;
    double now_s = clock_now_s();
    int count = processes_below_any(&root, 1, &list);
    struct activity_sample *samples = count > 0 ? calloc((size_t)count, sizeof *samples) : NULL;
    for (int i = 0; samples && i < count; i++) {
        samples[i] = take_sample(list[i].pid);
        enum activity its = compare(meter, samples[i], now_s - meter->looked_s);
        most = its > most && meter->looked_s > 0 ? its : most;
    }
    free(list);
    free(meter->samples);
    *meter = (struct activity_meter){samples, samples ? count : 0, now_s};
    return most;
}

void activity_clear(struct activity_meter *meter)
{
    free(meter->samples);
    *meter = (struct activity_meter){.count = 0};
}
