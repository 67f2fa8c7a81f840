/* sum_groups.c - sums over every number of workers up to that of the ranks, in groups of several
 * sizes, against the summation tree as one process computes it. Prints "equal COUNT" at the end. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/sumtree.h"
#include "mpi/sum_rounds.h"

/* The values differ in magnitude, so that another order of additions gives other bits. */
static float tree_sum(struct sumtree_node node, uint32_t subtask_count, size_t element)
{
    if (node.level == 0)
        return 1.0f / (float)(1 + (node.index * 7919 + element * 31) % 1013);
    struct sumtree_node left = {node.level - 1, 2 * node.index}, right = left;
    right.index++;
    float sum = tree_sum(left, subtask_count, element);
    return sumtree_begin(right) < subtask_count ? sum + tree_sum(right, subtask_count, element)
                                                : sum;
}

static void *allocate(size_t bytes)
{
    void *memory = calloc(1, bytes + 1);
    if (!memory)
        abort();
    return memory;
}

static float *make_vector(const struct sumplan *plan, struct sumtree_node node)
{
    enum { PERIOD = 1013 }; /* of tree_sum */
    float *vector = allocate(plan->length * sizeof *vector);
    for (size_t i = 0; i < plan->length; i++)
        vector[i] = i < PERIOD ? tree_sum(node, plan->subtask_count, i) : vector[i - PERIOD];
    return vector;
}

static uint32_t list_own_nodes(const struct sumplan *plan, uint32_t rank,
                               struct sumtree_node *nodes)
{
    struct lineup_range own = sumplan_subtasks(plan, (struct lineup_range){rank, 1});
    uint32_t count =
        plan->pieces ? 0 : sumtree_cover(plan->subtask_count, own.first, own.count, nodes);
    for (uint32_t i = 0; i < plan->piece_count; i++) {
        own = plan->pieces[i].range;
        if (plan->pieces[i].worker == rank)
            count += sumtree_cover(plan->subtask_count, own.first, own.count, nodes + count);
    }
    return count;
}

/* The exchange must leave the partial sums as they are. */
static bool sums_right(const struct sumplan *plan, uint32_t rank, struct sum_messages *messages)
{
    struct sumtree_node nodes[SUMTREE_MAX_NODES];
    struct sumtree_node root = {sumtree_root_level(plan->subtask_count), 0};
    void *partials[SUMTREE_MAX_NODES];
    uint32_t count = list_own_nodes(plan, rank, nodes);
    for (uint32_t i = 0; i < count; i++)
        partials[i] = make_vector(plan, nodes[i]);
    void *scratch = allocate(sum_rounds_scratch_bytes(plan, rank));
    float *expected = make_vector(plan, root), *total = allocate(plan->length * sizeof *total);
    bool is_right = sum_rounds_run(plan, rank, messages, partials, scratch, total) == 0 &&
                    memcmp(total, expected, plan->length * sizeof *total) == 0;
    for (uint32_t i = 0; i < count; i++) {
        float *before = make_vector(plan, nodes[i]);
        is_right &= memcmp(partials[i], before, plan->length * sizeof *before) == 0;
        free(before);
        free(partials[i]);
    }
    free(scratch);
    free(expected);
    free(total);
    return is_right;
}

static int try_plans(uint32_t rank, uint32_t workers, struct sum_messages *messages)
{
    static const size_t lengths[] = {0, 3, 9001, 60007};
    static const uint32_t radixes[] = {2, 3, 8};
    const uint32_t subtasks[] = {workers, 37};
    uint32_t unequal[37 + 1];
    for (uint32_t i = 0; i <= workers && workers <= 37; i++)
        unequal[i] = i + (37 - workers) * i * i / (workers * workers);
    struct salvage_piece pieces[13];
    for (uint32_t i = 0; i < 13; i++)
        pieces[i] = (struct salvage_piece){lineup_split(37, 13, i), i * 7 / 2 % workers, true};
    for (int i = 0; i < 4 * 3 * 2; i++) {
        struct sumplan plan = {
            lengths[i % 4],     sizeof(float),
            subtasks[i / 12],   workers,
            radixes[i / 4 % 3], .bounds = i >= 12 && (i + i / 4) % 2 ? unequal : NULL};
        if (i >= 20) {
            plan.pieces = pieces;
            plan.piece_count = 13;
        }
        if (sums_right(&plan, rank, messages))
            continue;
        printf("wrong on rank %u of %u: %zu elements, %u subtasks, radix %u\n", rank, workers,
               plan.length, plan.subtask_count, plan.radix);
        MPI_Abort(MPI_COMM_WORLD, 1);
    }
    return 4 * 3 * 2;
}

static void keep_waiting(void *context, int64_t since_ns)
{
    (void)since_ns;
    (void)context;
}

int main(int argc, char **argv)
{
    int rank, size, count = 0;
    struct sum_messages *messages = sum_messages_create((struct sum_watcher){keep_waiting, NULL});
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &size);
    sum_messages_expect_crowd(messages, true);
    sum_messages_begin(messages, MPI_COMM_WORLD, 0);
    for (int workers = rank + 1; workers <= size; workers++)
        count += try_plans((uint32_t)rank, (uint32_t)workers, messages);
    MPI_Barrier(MPI_COMM_WORLD);
    if (rank == 0)
        printf("equal %d\n", count);
    sum_messages_destroy(messages);
    MPI_Finalize();
    return 0;
}
