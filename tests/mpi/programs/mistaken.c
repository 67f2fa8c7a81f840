/* mistaken.c - programs that use the library wrongly, or in a way that is allowed and easily taken
 * for wrong: what tests/mpi/library/mistakes.mpi runs.
 *
 *     mistaken CASE [DIRECTORY]
 *
 * The state is one number, to which each step adds the sum of all subtask numbers. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "onward.h"

enum { SUBTASKS = 12, STEPS = 40, AT_STEP = 20 };

static const char *which;
static double state;

static bool is(const char *name)
{
    return strcmp(which, name) == 0;
}

static int protect(struct onward *ow)
{
    uint64_t dims[] = {1};
    enum onward_type type = is("type") ? (enum onward_type)17 : ONWARD_DOUBLE;
    int code = onward_protect(ow, "state", &state, type, 1, dims, ONWARD_REPLICATED);
    if (is("mended-type")) /* refused, and then done right */
        onward_protect(ow, "more", &state, (enum onward_type)17, 1, dims, ONWARD_REPLICATED);
    if (is("mended-type"))
        onward_protect(ow, "more", &state, ONWARD_DOUBLE, 1, dims, ONWARD_REPLICATED);
    if (is("unit"))
        onward_describe(ow, "stat", NULL, "m");
    return code;
}

/* One file for each subtask: who dies leaves some of them out. */
static void do_without_sum(const struct onward_role *role, const char *directory)
{
    char path[4200];
    for (uint32_t k = role->first; k < role->first + role->count; k++) {
        snprintf(path, sizeof path, "%s/%d.%u", directory, (int)role->step, k);
        usleep(role->rank == 1 ? 3000 : 300);
        FILE *file = fopen(path, "w");
        if (file)
            fclose(file);
    }
    state++;
}

static void do_sum(struct onward *ow, const struct onward_role *role)
{
    bool here = role->step == AT_STEP && role->rank == 1;
    double part[2] = {0, 0}, total[2];
    if (here && is("no-sum"))
        return;
    onward_sum_begin(ow, here && is("sum-type") ? ONWARD_INT32 : ONWARD_DOUBLE,
                     here && is("length") ? 2 : 1);
    uint32_t span = is("spans") ? onward_sum_span(ow, role->first, SUBTASKS) : 0;
    if (here && is("wide-span"))
        span = 8;
    for (uint32_t k = role->first; k < role->first + span; k++)
        part[0] += k;
    if (span > 0)
        onward_sum_add_span(ow, role->first, span, part);
    for (uint32_t k = role->first + span; k < role->first + role->count; k++) {
        part[0] = k;
        if (here && is("mended-order"))
            onward_sum_add(ow, k + 1, part);
        if (!(here && is("skip") && k == role->first + 1))
            onward_sum_add(ow, k, part);
    }
    if (here && is("no-end"))
        return;
    if (onward_sum_end(ow, total) == ONWARD_OK)
        state += total[0];
}

static void do_step(struct onward *ow, const struct onward_role *role, const char *directory)
{
    bool here = role->step == AT_STEP && role->rank == 1;
    if (here && is("finalize")) {
        MPI_Finalize();
        exit(0);
    }
    if (here && is("close"))
        exit(onward_exit_code(onward_close(ow)));
    if (is("world") || is("asleep"))
        usleep(50000);
    if (is("asleep") && role->step == AT_STEP) {
        fputs("falls asleep\n", stderr);
        sleep(600);
    }
    if (is("world") && role->step == AT_STEP)
        MPI_Barrier(MPI_COMM_WORLD); /* the controller is in it, too */
    if (is("files"))
        do_without_sum(role, directory);
    else
        do_sum(ow, role);
}

/* True: the program is to go on as if there were no such thing. */
static bool do_final_work(const struct onward_role *role)
{
    if (role->rank == 0)
        printf("state %g\n", state);
    if (is("final-exit"))
        exit(0);
    if (is("final-fails") && role->rank == 0)
        exit(3);
    return !is("final-close");
}

int main(int argc, char **argv)
{
    struct onward_options options;
    struct onward_role role;
    struct onward *ow;
    int verdict, rank;
    which = argc > 1 ? argv[1] : "";
    onward_options_init(&options);
    options.subtask_count = SUBTASKS;
    options.step_count = STEPS;
    options.wants_finish = true;
    if (onward_open(MPI_COMM_NULL, &options, &ow) != ONWARD_OK)
        return fprintf(stderr, "%s\n", onward_text(NULL)), 1;
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    if (rank == 2 && is("early-exit"))
        return 7;
    if (rank == 2 && is("early-close"))
        return onward_exit_code(onward_close(ow));
    protect(ow);
    while ((verdict = onward_next(ow, &role)) > ONWARD_DONE)
        if (verdict == ONWARD_STEP)
            do_step(ow, &role, argc > 2 ? argv[2] : ".");
        else if (!do_final_work(&role))
            break;
    if (verdict < 0)
        fprintf(stderr, "%s\n", onward_text(ow));
    if (is("finalize-first"))
        MPI_Finalize();
    return is("no-close") ? 0 : onward_exit_code(onward_close(ow));
}
