/* traces.c - finds the subtask in which a worker died. Each worker keeps a trace on its host
 * (trace.h). In a change, the survivors on that host report the traces of the dead. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/process.h"
#include "runtime/controller/control.h"
#include "runtime/controller/traces.h"
#include "runtime/member/marks.h"

enum { CLOSE_LOOKS = 16, KEY_BYTES = HOST_BYTES + 16 };

/* Returns whether the process is dead. A zombie counts: its closed sockets reveal the loss before
 * mpirun's daemon reaps it. Detecting a zombie reads /proc, which uses one of *looks_left. */
static bool is_gone(uint32_t pid, uint32_t *looks_left)
{
    if (kill((pid_t)pid, 0) != 0)
        return errno == ESRCH;
    if (*looks_left == 0)
        return false;
    --*looks_left;
    struct process process;
    return !process_read((pid_t)pid, &process);
}

/* Asks the kernel which members of this host are dead, which is cheaper than opening every trace.
 * At most CLOSE_LOOKS members are also checked for being zombies. */
void traces_of_dead(const struct onward *ow, struct change_report *report)
{
    struct local_id id = marks_trace_id(ow);
    uint32_t looks_left = CLOSE_LOOKS;
    /* Other programs keep copies of each step, or count only the steps that have one. */
    bool is_wanted = ow->role.epoch == 0 && ow->options.fixed_ranks > 0;
    report->traces.previous_step = is_wanted ? trace_read_previous_step(&id) : -1;
    for (uint32_t i = 0; i < ow->seats.count && report->traces.count < REPORT_TRACES; i++) {
        const struct seat *seat = &ow->seats.list[i];
        struct dead_trace *dead = &report->traces.list[report->traces.count];
        struct trace_point point;
        if (seat->member == ow->member || strcmp(seat->host, ow->host) != 0 ||
            !is_gone(seat->pid, &looks_left) ||
            trace_read(&id, (int32_t)seat->pid, &point) != ONWARD_OK)
            continue;
        *dead = (struct dead_trace){seat->pid, point.step, point.subtask};
        report->traces.count++;
    }
}

static const char *name_process(const char *host, uint32_t pid, char key[KEY_BYTES])
{
    snprintf(key, KEY_BYTES, "%u %.*s", pid, HOST_BYTES - 1, host);
    return key;
}

json_t *traces_collect(const struct change_report *reports, int count)
{
    char key[KEY_BYTES];
    json_t *traces = json_object();
    for (int i = 0; i < count; i++)
        for (uint32_t k = 0; k < reports[i].traces.count && k < REPORT_TRACES; k++) {
            const struct dead_trace *dead = &reports[i].traces.list[k];
            json_object_set_new_nocheck(
                traces, name_process(reports[i].host, dead->pid, key),
                json_pack("[I, I]", (json_int_t)dead->step, (json_int_t)dead->subtask));
        }
    return traces;
}

bool traces_find(const struct onward *ow, const json_t *traces, const struct seat *lost,
                 struct trace_point *point)
{
    char key[KEY_BYTES];
    struct local_id id = marks_trace_id(ow);
    const json_t *found = json_object_get(traces, name_process(lost->host, lost->pid, key));
    if (!found)
        return strcmp(lost->host, ow->host) == 0 &&
               trace_read(&id, (int32_t)lost->pid, point) == ONWARD_OK;
    *point = (struct trace_point){json_integer_value(json_array_get(found, 0)),
                                  json_integer_value(json_array_get(found, 1))};
    return true;
}
