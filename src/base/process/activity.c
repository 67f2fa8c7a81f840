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

/* Returns -1 for a process that is gone, or is a helper. */
static double read_processor_s(pid_t pid, const char *file, bool with_children)
{
    static const char *const helpers[] = {"(onward-rank", "(onward-relay", "(prte", "(orte", NULL};
    char text[1024];
    double ticks[4];
    process_read_file(pid, file, text, sizeof text);
    const char *name = strchr(text, '('), *name_end = strrchr(text, ')');
    if (!name || !name_end || begins_with_any(name, helpers) ||
        sscanf(name_end + 1, "%*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %lf %lf %lf %lf",
               &ticks[0], &ticks[1], &ticks[2], &ticks[3]) != 4)
        return -1;
    return (ticks[0] + ticks[1] + with_children * (ticks[2] + ticks[3])) /
           (double)sysconf(_SC_CLK_TCK);
}

double activity_read_main_bytes(pid_t pid)
{
    char file[32];
    snprintf(file, sizeof file, "task/%d/io", (int)pid);
    return read_moved_bytes(pid, file);
}

static struct activity_sample take_sample(pid_t pid)
{
    char file[32];
    double processor_s = read_processor_s(pid, "stat", true);
    snprintf(file, sizeof file, "task/%d/stat", (int)pid);
    if (processor_s < 0)
        return (struct activity_sample){.pid = pid};
    return (struct activity_sample){pid, processor_s, read_moved_bytes(pid, "io"),
                                    read_processor_s(pid, file, false),
                                    activity_read_main_bytes(pid)};
}

/* Returns what the process has done since the meter's last look. */
static struct activity_sample subtract(const struct activity_meter *meter,
                                       struct activity_sample sample)
{
    for (const struct activity_sample *old = meter->samples; old < meter->samples + meter->count;
         old++)
        if (old->pid == sample.pid)
            return (struct activity_sample){sample.pid, sample.processor_s - old->processor_s,
                                            sample.bytes - old->bytes,
                                            sample.main_processor_s - old->main_processor_s,
                                            sample.main_bytes - old->main_bytes};
    return sample;
}

static enum activity judge(struct activity_sample done, double span_s)
{
    if (done.bytes > least_bytes_per_s * span_s)
        return ACTIVITY_MOVES_DATA;
    return done.processor_s > least_core_share * span_s ? ACTIVITY_COMPUTES : ACTIVITY_NONE;
}

/* The roots come first, if they are sampled. Returns a meter without samples after an error. */
static struct activity_meter take_samples(const pid_t *roots, int root_count, bool with_roots)
{
    struct process *list;
    int below = processes_below_any(roots, root_count, &list), first = with_roots * root_count;
    struct activity_meter meter = {.looked_s = clock_now_s()};
    meter.samples = below >= 0 ? calloc((size_t)(first + below) + 1, sizeof *meter.samples) : NULL;
    for (; meter.samples && meter.count < first + below; meter.count++)
        meter.samples[meter.count] =
            take_sample(meter.count < first ? roots[meter.count] : list[meter.count - first].pid);
    free(list);
    return meter;
}

enum activity activity_look(struct activity_meter *meter, pid_t root)
{
    enum activity most = ACTIVITY_NONE;
    struct activity_meter now = take_samples(&root, 1, false);
    for (int i = 0; meter->looked_s > 0 && i < now.count; i++) {
        enum activity its = judge(subtract(meter, now.samples[i]), now.looked_s - meter->looked_s);
        most = its > most ? its : most;
    }
    activity_clear(meter);
    *meter = now;
    return most;
}

/* Other threads often send heartbeats to a tracker, so their few bytes do not count. */
int activity_find_busy_roots(struct activity_meter *meter, pid_t *roots, int root_count)
{
    struct activity_meter now = take_samples(roots, root_count, true);
    double span_s = now.looked_s - meter->looked_s;
    int count = now.samples ? 0 : -1;
    for (int i = 0; meter->looked_s > 0 && count >= 0 && i < now.count; i++) {
        struct activity_sample done = subtract(meter, now.samples[i]);
        bool is_busy = i < root_count && done.main_processor_s > least_core_share * span_s;
        done.processor_s -= is_busy ? done.main_processor_s : 0;
        if (done.main_bytes > 0 || judge(done, span_s) != ACTIVITY_NONE)
            count = -1;
        else if (is_busy)
            roots[count++] = done.pid;
    }
    activity_clear(meter);
    *meter = now;
    return count;
}

void activity_overlook_writes(struct activity_meter *meter, pid_t pid)
{
    for (int i = 0; i < meter->count; i++)
        if (meter->samples[i].pid == pid)
            meter->samples[i].main_bytes = activity_read_main_bytes(pid);
}

void activity_clear(struct activity_meter *meter)
{
    free(meter->samples);
    *meter = (struct activity_meter){.count = 0};
}
