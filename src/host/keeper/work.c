/* work.c - tells whether ranks that end no step still work; see core/supervisor/hang.c. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/match.h"
#include "base/process.h"
#include "host/keeper/keeper.h"

static bool is_traced(pid_t pid)
{
    char status[8192] = "";
    process_read_file(pid, "status", status, sizeof status);
    const char *tracer = strstr(status, "TracerPid:");
    return tracer && strtol(tracer + strlen("TracerPid:"), NULL, 10) != 0;
}

/* Returns the descriptor that the main thread waits to read, or -1. A line editor selects only the
 * standard input. So may a process whose system call the kernel does not show. */
static long find_awaited_descriptor(pid_t pid)
{
    char text[256] = "";
    long number;
    unsigned long first;
    if (process_read_file(pid, "syscall", text, sizeof text) == 0)
        return STDIN_FILENO;
    if (sscanf(text, "%ld %lx", &number, &first) != 2)
        return -1;
#ifdef SYS_select
    number = number == SYS_select ? SYS_pselect6 : number;
#endif
    if (number == SYS_pselect6)
        return first == 1 ? STDIN_FILENO : -1;
    return number == SYS_read || number == SYS_readv ? (long)first : -1;
}

/* The launcher passes its own input on through a pipe. */
static bool waits_at_terminal(pid_t pid, bool launcher_has_terminal)
{
    char path[64], target[64] = "";
    long fd = find_awaited_descriptor(pid);
    snprintf(path, sizeof path, "/proc/%d/fd/%ld", (int)pid, fd);
    if (fd < 0 || readlink(path, target, sizeof target - 1) < 0)
        return false;
    return begins_with(target, "/dev/pts/") || begins_with(target, "/dev/tty") ||
           (fd == STDIN_FILENO && launcher_has_terminal);
}

/* MPI waits by spinning, so the stack has to show whether a busy main thread computes. */
static bool do_ranks_work(struct keeper *keeper, const json_t *order, pid_t *pids, int count)
{
    struct activity_meter *meter = &keeper->rank_activity;
    bool has_terminal = json_is_true(json_object_get(order, "terminal"));
    if (json_is_true(json_object_get(order, "anew")))
        activity_clear(meter);
    int busy_count = activity_find_busy_roots(meter, pids, count);
    for (int i = 0; busy_count >= 0 && i < meter->count; i++)
        if (is_traced(meter->samples[i].pid) ||
            waits_at_terminal(meter->samples[i].pid, has_terminal))
            return true;
    bool works = busy_count < 0 || !stacks_are_in_mpi(keeper, pids, (size_t)busy_count);
    for (int i = 0; i < busy_count; i++)
        activity_overlook_writes(meter, pids[i]); /* The rank has written its stack. */
    return works;
}

void work_look(struct keeper *keeper, const json_t *order)
{
    const json_t *listed = json_object_get(order, "pids");
    pid_t *pids = calloc(json_array_size(listed) + 1, sizeof *pids);
    for (size_t i = 0; pids && i < json_array_size(listed); i++)
        pids[i] = (pid_t)json_integer_value(json_array_get(listed, i));
    if (!pids || do_ranks_work(keeper, order, pids, (int)json_array_size(listed)))
        channel_send(&keeper->channel, json_pack("{s:b}", "works", true));
    free(pids);
}
