/* astray.c - a task whose results do not follow from its protected state alone, in the way that the
 * first argument says:
 *
 *     rank     contributions follow the rank, as with a random generator that is seeded by it
 *     own      a protected array has something of each worker's own
 *     kept     a momentum is not protected: a step that is done again begins with another one
 *     sum      an ordinary sum of MPI, whose last bits follow the number of workers
 *     host     each host rounds in its own way, as libraries do on processors of several kinds
 *     once     now and then a contribution is another one the first time that it is computed
 *     good     in none of them */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>

#include "onward.h"

enum { LENGTH = 500, SUBTASKS = 12, STEPS = 90 };

static double state[LENGTH], velocity[LENGTH], part[LENGTH], total[LENGTH], own, host_number;

static void contribute(uint32_t subtask, double shift)
{
    for (int i = 0; i < LENGTH; i++)
        part[i] = sin(state[i] * (double)(subtask + 1) + (double)i + shift);
}

static double shift_of(const struct onward_role *role, const char *way, uint32_t subtask)
{
    bool is_odd = !role->changed && role->step % 10 == 0 && subtask == role->step / 10 % SUBTASKS;
    return strcmp(way, "rank") == 0 ? role->rank : strcmp(way, "once") == 0 && is_odd ? 0.5 : 0;
}

static void add_plainly(const struct onward_role *role)
{
    double sum[LENGTH] = {0};
    for (uint32_t k = role->first; k < role->first + role->count; k++) {
        contribute(k, 0);
        for (int i = 0; i < LENGTH; i++)
            sum[i] += part[i] / 3;
    }
    MPI_Allreduce(sum, total, LENGTH, MPI_DOUBLE, MPI_SUM, role->comm);
}

static void step(struct onward *ow, const struct onward_role *role, const char *way)
{
    if (strcmp(way, "sum") == 0) {
        add_plainly(role);
    } else {
        onward_sum_begin(ow, ONWARD_DOUBLE, LENGTH);
        for (uint32_t k = role->first; k < role->first + role->count; k++) {
            contribute(k, shift_of(role, way, k));
            onward_sum_add(ow, k, part);
        }
        onward_sum_end(ow, total);
    }
    if (!onward_ok(ow))
        return;
    for (int i = 0; i < LENGTH; i++) {
        velocity[i] = (strcmp(way, "kept") == 0 ? 0.9 * velocity[i] : 0) + total[i] / SUBTASKS;
        state[i] += 0.1 * velocity[i];
    }
    if (strcmp(way, "host") == 0)
        state[0] += 1e-13 * host_number;
    if (strcmp(way, "own") == 0)
        own = role->rank;
}

int main(int argc, char **argv)
{
    const char *way = argc > 1 ? argv[1] : "good";
    struct onward_options options;
    struct onward_role role;
    struct onward *ow;
    struct utsname host;
    uname(&host);
    host_number = strtod(host.nodename + strcspn(host.nodename, "0123456789"), NULL);
    onward_options_init(&options);
    options.subtask_count = SUBTASKS;
    options.step_count = STEPS;
    if (onward_open(MPI_COMM_NULL, &options, &ow) != ONWARD_OK)
        return fprintf(stderr, "astray: %s\n", onward_text(NULL)), 1;
    if (onward_is_controller(ow))
        return onward_control(ow), onward_exit_code(onward_close(ow));
    onward_protect(ow, "own", &own, ONWARD_DOUBLE, 1, (uint64_t[]){1}, ONWARD_REPLICATED);
    onward_protect(ow, "state", state, ONWARD_DOUBLE, 1, (uint64_t[]){LENGTH},
                   ONWARD_REPLICATED | ONWARD_ATOMIC);
    while (onward_next(ow, &role) == ONWARD_STEP)
        step(ow, &role, way);
    return onward_exit_code(onward_close(ow));
}
