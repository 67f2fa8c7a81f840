/* setups.c - programs of onward.h with the setups and the ends of ordinary MPI codes, for
 * library/setups.mpi and library/ends.mpi.
 *
 *     setups CASE LINEUP
 *
 * Each step adds 8 times a rate that the setup finds, which is 2. The program ends some steps after
 * it has reached the lineup with that number, and prints the mean of what its steps have added. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "onward.h"

enum { SUBTASKS = 8, LAST_STEPS = 4, MOST_RANKS = 64, TABLE_ROWS = 1500000 };

static const char *which;
static struct onward *ow;
static struct onward_role role = {.rank = -1};
static int rank, size, cells;
static double rate = 1;
static struct {
    double sum, steps, last_steps;
} state;

static bool is(const char *prefix)
{
    return strncmp(which, prefix, strlen(prefix)) == 0;
}

static void note(const char *path, const char *word, int number)
{
    FILE *file = fopen(path, "a");
    fprintf(file, "%s %d\n", word, number);
    fclose(file);
}

/* Returns 1 only if each call has delivered what it should. The table's gaps must stay. */
static int check_collectives(MPI_Comm comm)
{
    static double table[TABLE_ROWS][2];
    int ranks[MOST_RANKS], reversed[MOST_RANKS], ones[MOST_RANKS], places[MOST_RANKS], sum = 0;
    MPI_Datatype first_column;
    MPI_Type_create_resized(MPI_DOUBLE, 0, sizeof table[0], &first_column);
    MPI_Type_commit(&first_column);
    for (int i = 0; i < TABLE_ROWS; i++)
        table[i][0] = table[i][1] = rank == 0 ? i : -1;
    for (int i = 0; i < size; i++)
        ones[i] = 1, places[i] = size - 1 - i;
    MPI_Bcast(table, TABLE_ROWS, first_column, 0, comm);
    MPI_Barrier(comm);
    MPI_Reduce(&rank, &sum, 1, MPI_INT, MPI_SUM, 0, comm);
    MPI_Gather(&rank, 1, MPI_INT, ranks, 1, MPI_INT, 0, comm);
    MPI_Allreduce(&rank, &sum, 1, MPI_INT, MPI_SUM, comm);
    MPI_Allgather(&rank, 1, MPI_INT, ranks, 1, MPI_INT, comm);
    MPI_Allgatherv(&rank, 1, MPI_INT, reversed, ones, places, MPI_INT, comm);
    MPI_Type_free(&first_column);
    bool is_right = sum == size * (size - 1) / 2;
    for (int i = 0; i < size; i++)
        is_right &= ranks[i] == i && reversed[i] == size - 1 - i;
    for (int i = 0; i < TABLE_ROWS; i++)
        is_right &= table[i][0] == i && table[i][1] == (rank == 0 ? i : -1);
    return is_right;
}

static void set_up(void)
{
    MPI_Comm copy;
    bool is_spawned = getenv("ONWARD_SPAWNED") != NULL;
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    if (is("collectives") || is("sends") || is("slices"))
        MPI_Comm_size(MPI_COMM_WORLD, &size);
    note("setups", "rank", rank);
    rate = rank == 0 ? 2 : 1;
    if (is("strays") && is_spawned)
        MPI_Barrier(MPI_COMM_WORLD);
    for (int to = 1; is("sends") && rank == 0 && to < size; to++)
        MPI_Send(&rate, 1, MPI_DOUBLE, to, 0, MPI_COMM_WORLD);
    if (is("sends") && rank > 0)
        MPI_Recv(&rate, 1, MPI_DOUBLE, 0, 0, MPI_COMM_WORLD, MPI_STATUS_IGNORE);
    MPI_Bcast(&rate, 1, MPI_DOUBLE, 0, MPI_COMM_WORLD);
    if (is("collectives")) {
        MPI_Comm_dup(MPI_COMM_WORLD, &copy);
        rate *= check_collectives(copy);
    }
    rate += is("differs") && is_spawned ? 1 : is("slices") ? rank : 0;
}

static int lay_out(void *context, const struct onward_role *place, struct onward_slab *slabs)
{
    (void)context;
    onward_slab_block(slabs, 0, SUBTASKS, place->rank, place->size);
    return 1;
}

static double add_own_cells(void)
{
    uint64_t count;
    double *part = onward_part(ow, cells, &count), sum = 0;
    while (count-- > 0)
        sum += part[count] += rate;
    return sum;
}

static void step(void)
{
    double own = rate * role.count, total = 0;
    usleep(10000);
    if (is("differs-allreduce")) {
        MPI_Allreduce(&own, &total, 1, MPI_DOUBLE, MPI_SUM, role.comm);
    } else if (is("differs-shards")) {
        own = add_own_cells();
        MPI_Allreduce(&own, &total, 1, MPI_DOUBLE, MPI_SUM, role.comm);
        total -= state.sum;
    } else {
        onward_sum_begin(ow, ONWARD_DOUBLE, 1);
        for (uint32_t k = role.first; k < role.first + role.count; k++)
            onward_sum_add(ow, k, &rate);
        onward_sum_end(ow, &total);
    }
    state.sum += total;
    state.steps++;
}

/* Writes a line each second, until the file `go' is there. */
static void write_slowly(void)
{
    for (int second = 0; access("go", F_OK) != 0; second++) {
        note("result", "second", second);
        sleep(1);
    }
    note("result", "whole", 0);
}

static int end(void)
{
    bool is_last = role.rank == role.size - 1;
    if (is("late-loop") && is_last)
        write_slowly();
    if (is("exits") && is_last && access("fixed", F_OK) != 0)
        exit(5);
    if (is("collectives"))
        MPI_Barrier(MPI_COMM_WORLD);
    int status = onward_exit_code(onward_close(ow));
    MPI_Finalize();
    if (is("late-close") && is_last)
        write_slowly();
    if (is("crashes") && is_last)
        raise(SIGSEGV);
    if (is("hangs") && is_last)
        pause();
    if (role.rank == 0)
        printf("mean %g\n", state.sum / state.steps);
    return is("returns") && is_last ? 4 : status;
}

int main(int argc, char **argv)
{
    struct onward_options options;
    MPI_Init(&argc, &argv);
    which = argv[1];
    set_up();
    onward_options_init(&options);
    options.subtask_count = SUBTASKS;
    options.step_count = ONWARD_UNTIL_FINISH;
    if (onward_open(MPI_COMM_WORLD, &options, &ow) != ONWARD_OK)
        return fprintf(stderr, "%s\n", onward_text(NULL)), 1;
    onward_protect(ow, "state", &state, ONWARD_DOUBLE, 1, (uint64_t[]){3}, ONWARD_REPLICATED);
    if (is("differs-shards"))
        onward_shard(ow, "cells", ONWARD_DOUBLE, 1, (uint64_t[]){SUBTASKS}, lay_out, NULL, &cells);
    while (onward_next(ow, &role) == ONWARD_STEP) {
        if (state.last_steps == LAST_STEPS) {
            onward_finish(ow);
            continue;
        }
        step();
        state.last_steps += role.epoch >= atoi(argv[2]);
    }
    return end();
}
