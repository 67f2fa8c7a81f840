/* habits.c - loops of onward.h with the habits of ordinary MPI codes, for library/habits.mpi.
 *
 *     habits CASE
 *
 * Each step adds 1 to the state by way of MPI, and the final work prints the state. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "onward.h"

enum { SUBTASKS = 3, STEPS = 20, AT_STEP = 10, HALO = 20000 };

static const char *which;
static struct onward *ow;
static struct onward_role role;
static double buffers[2], *state = buffers;
static int seed;

static bool is(const char *name)
{
    return strcmp(which, name) == 0;
}

static double sum_over(MPI_Comm comm, double own)
{
    double total = 0;
    MPI_Allreduce(&own, &total, 1, MPI_DOUBLE, MPI_SUM, comm);
    return total;
}

static void converge(void)
{
    if (sum_over(role.comm, STEPS - *state) == 0)
        onward_finish(ow);
    else
        ++*state;
}

/* The ring lasts for a lineup. It is derived in two stages, and no call is checked. */
static void pass_around(void)
{
    static MPI_Comm ring;
    int from = 0, to = 0;
    if (role.changed) {
        MPI_Comm copy;
        MPI_Comm_dup(role.comm, &copy);
        MPI_Cart_create(copy, 1, &role.size, (int[]){1}, 0, &ring);
        MPI_Comm_free(&copy);
    }
    MPI_Cart_shift(ring, 0, 1, &from, &to);
    for (int stage = 0; stage < 4 && onward_ok(ow); stage++) {
        double out = *state + 0.25;
        MPI_Sendrecv(&out, 1, MPI_DOUBLE, to, 0, state, 1, MPI_DOUBLE, from, 0, ring,
                     MPI_STATUS_IGNORE);
    }
}

static void split_anew(void)
{
    MPI_Comm half;
    int size = 1;
    MPI_Barrier(role.comm);
    MPI_Comm_split(role.comm, role.rank % 2, 0, &half);
    MPI_Comm_size(half, &size);
    *state += sum_over(half, 1) / size;
    MPI_Comm_free(&half);
}

static void exchange_halos(void)
{
    static double edge[HALO], halo[HALO];
    int sides[] = {role.rank > 0 ? role.rank - 1 : MPI_PROC_NULL,
                   role.rank + 1 < role.size ? role.rank + 1 : MPI_PROC_NULL};
    MPI_Barrier(role.comm); /* After a loss the sends then meet a revoked communicator. */
    for (int i = 0; i < 2; i++)
        MPI_Sendrecv(edge, HALO, MPI_DOUBLE, sides[1 - i], i, halo, HALO, MPI_DOUBLE, sides[i], i,
                     role.comm, MPI_STATUS_IGNORE);
    ++*state;
}

static void iterate(void)
{
    while (sum_over(role.comm, 1) != role.size || !onward_ok(ow))
        if (is("checks"))
            MPI_Abort(role.comm, 9);
        else
            usleep(1000);
    ++*state;
}

static void ask_world(void)
{
    int rank, size, count = 0;
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &size);
    for (int i = rank; i < 12; i += size)
        count++;
    *state += sum_over(is("world") ? MPI_COMM_WORLD : role.comm, count) / 12;
}

static void use_seed(void)
{
    *state += sum_over(role.comm, seed) == (double)seed * role.size;
}

static void keep_own(void)
{
    *state += 1 + (role.rank == 2 && role.step == AT_STEP - 3);
    MPI_Barrier(role.comm);
}

static void swap(void)
{
    double *other = state == buffers ? buffers + 1 : buffers;
    *other = sum_over(role.comm, *state + 1) / role.size;
    state = other;
}

static void choose_by_step(void)
{
    state = buffers + role.step % 2;
    swap();
}

static void keep_rank(void)
{
    static int first_rank = -1;
    first_rank = first_rank < 0 ? role.rank : first_rank;
    *state += sum_over(role.comm, first_rank == role.rank) / SUBTASKS;
}

static void go_wrong(void)
{
    double pair[2] = {0, 0};
    bool is_now = role.step == AT_STEP, is_last = role.rank == role.size - 1;
    if (is_now && is_last && is("abort"))
        MPI_Abort(role.comm, 42);
    if (is_now && is_last && is("stop"))
        exit(42);
    if (is_now && role.rank == 0 && is("truncate"))
        MPI_Send(pair, 2, MPI_DOUBLE, role.size - 1, 0, role.comm);
    if (is_now && is_last && is("truncate"))
        MPI_Recv(pair, 1, MPI_DOUBLE, 0, 0, role.comm, MPI_STATUS_IGNORE);
    MPI_Barrier(role.comm);
}

static const struct {
    const char *name;
    void (*step)(void);
} cases[] = {{"converges", converge},   {"ring", pass_around},     {"splits", split_anew},
             {"halos", exchange_halos}, {"iterates", iterate},     {"checks", iterate},
             {"world", ask_world},      {"real-world", ask_world}, {"prologue", use_seed},
             {"own", keep_own},         {"swaps", swap},           {"fixed", keep_rank},
             {"abort", go_wrong},       {"stop", go_wrong},        {"truncate", go_wrong},
             {"swaps-unseen", swap},    {"turns", choose_by_step}};

int main(int argc, char **argv)
{
    struct onward_options options;
    int verdict, rank;
    which = argc > 1 ? argv[1] : "";
    if (is("prologue")) {
        MPI_Init(&argc, &argv);
        seed = getpid();
        MPI_Bcast(&seed, 1, MPI_INT, 0, MPI_COMM_WORLD);
    }
    onward_options_init(&options);
    options.subtask_count = SUBTASKS;
    options.step_count = is("converges") ? ONWARD_UNTIL_FINISH : STEPS;
    options.wants_finish = true;
    options.fixed_ranks = is("fixed") ? SUBTASKS : 0;
    if (onward_open(MPI_COMM_NULL, &options, &ow) != ONWARD_OK)
        return fprintf(stderr, "%s\n", onward_text(NULL)), 1;
    if (is("real-world"))
        MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    bool has_two = is("swaps-unseen") || is("turns");
    for (int i = 0; i < 2 && has_two; i++)
        onward_protect(ow, i ? "odd" : "even", &buffers[i], ONWARD_DOUBLE, 1, (uint64_t[]){1},
                       ONWARD_REPLICATED);
    if (!has_two)
        onward_protect(ow, "state", &state, ONWARD_DOUBLE, 1, (uint64_t[]){1},
                       ONWARD_REPLICATED | ONWARD_BY_POINTER);
    while ((verdict = onward_next(ow, &role)) > ONWARD_DONE) {
        for (size_t i = 0; verdict == ONWARD_STEP && i < sizeof cases / sizeof *cases; i++)
            if (is(cases[i].name))
                cases[i].step();
        if (verdict == ONWARD_FINISH && role.rank == 0)
            printf("state %g\n", *state);
    }
    return onward_exit_code(onward_close(ow));
}
