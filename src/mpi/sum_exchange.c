/* sum_exchange.c - see sum_exchange.h; doc/developers/sum.md has the figures and the reasons.
 *
 * Vectors live in a pool, as many as the tree is deep, 64-byte aligned. A contribution is built in
 * the vector above the top of the stack, so adding it costs nothing but the folds that it closes.
 */
#include "mpi/sum_exchange.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/pages.h"
#include "base/vectors.h"
#include "core/sumtree.h"
#include "mpi/sum_rounds.h"
#include "onward.h"

/* Up to RADIX workers exchange their slices in a single round. */
enum { ALIGNMENT_BYTES = 64, PIECE_LENGTH = 1024, RADIX = 8 };
/* A long vector is exchanged in segments, so that the received slices take little memory. */
enum { SEGMENT_BYTES_PER_WORKER = 4 << 20 };

struct sum {
    struct sum_messages *messages;
    bool is_crowded;
    const int *ranks; /* see sum_confine */
    const uint32_t *bounds;
    uint32_t rank_count, rank_index;
    bool active;
    size_t length, element_bytes;
    uint32_t subtask_count, first, count, added;
    struct sumtree_stack stack;
    /* The ranges before the running one. Their nodes lie in the vectors below those of the stack.
     */
    struct salvage_holding earlier;
    uint32_t earlier_vectors;
    const struct salvage_piece *pieces;
    uint32_t piece_count;
    uint32_t open_folds; /* additions that the stack counts as done, but that are still to do */
    void *vectors[SUMTREE_MAX_NODES];
    size_t vector_bytes; /* capacity of each allocated vector */
    bool is_mappable;
    struct pages_file files[SUMTREE_MAX_NODES]; /* hold the vectors if is_mappable */
    void *received;                             /* slices of the others' subtrees */
    size_t received_bytes;
};

struct sum *sum_create(struct sum_watcher watcher)
{
    struct sum *sum = calloc(1, sizeof *sum);
    if (sum && (sum->messages = sum_messages_create(watcher)) != NULL)
        return sum;
    free(sum);
    return NULL;
}

void sum_expect_crowd(struct sum *sum, bool is_crowded)
{
    sum->is_crowded = is_crowded;
    sum_expect_long_wait(sum, false);
}

void sum_expect_long_wait(struct sum *sum, bool is_long)
{
    sum_messages_expect_crowd(sum->messages, sum->is_crowded || is_long);
}

void sum_confine(struct sum *sum, const int *ranks, const uint32_t *bounds, uint32_t count,
                 uint32_t index)
{
    sum->bounds = bounds;
    sum->ranks = ranks;
    sum->rank_count = count;
    sum->rank_index = index;
}

static void free_vectors(struct sum *sum)
{
    for (int i = 0; i < SUMTREE_MAX_NODES; i++) {
        if (sum->is_mappable)
            pages_file_close(&sum->files[i]);
        else
            free(sum->vectors[i]);
        sum->vectors[i] = NULL;
    }
}

void sum_destroy(struct sum *sum)
{
    if (!sum)
        return;
    free_vectors(sum);
    sum_messages_destroy(sum->messages);
    free(sum->received);
    free(sum);
}

void sum_make_mappable(struct sum *sum)
{
    sum->is_mappable = true;
}

struct pages_file sum_find_file(const struct sum *sum, const void *address)
{
    for (int i = 0; i < SUMTREE_MAX_NODES; i++)
        if (pages_file_holds(&sum->files[i], address))
            return sum->files[i];
    return (struct pages_file){0};
}

static size_t padded(size_t bytes)
{
    return (bytes + ALIGNMENT_BYTES - 1) / ALIGNMENT_BYTES * ALIGNMENT_BYTES;
}

int sum_begin(struct sum *sum, int is_double, size_t length, uint32_t subtask_count, uint32_t first,
              uint32_t count)
{
    size_t element_bytes = is_double ? sizeof(double) : sizeof(float);
    if (length > SIZE_MAX / 2 / element_bytes)
        return ONWARD_ERR_ARGUMENT;
    size_t bytes = padded(length * element_bytes);
    /* Mappable vectors only grow, because the other process has to map each new file. */
    if (sum->is_mappable ? bytes > sum->vector_bytes : bytes != sum->vector_bytes) {
        free_vectors(sum);
        sum->vector_bytes = bytes;
    }
    sum->active = true;
    sum->length = length;
    sum->element_bytes = element_bytes;
    sum->subtask_count = subtask_count;
    sum->first = first;
    sum->count = count;
    sum->added = sum->open_folds = sum->earlier.count = sum->earlier_vectors = 0;
    sum->pieces = NULL;
    sumtree_start(&sum->stack, subtask_count);
    return ONWARD_OK;
}

void sum_cancel(struct sum *sum)
{
    sum->active = false;
}

bool sum_is_open(const struct sum *sum)
{
    return sum->active;
}

uint32_t sum_next(const struct sum *sum)
{
    return sum->first + sum->added;
}

static void *vector_at(struct sum *sum, uint32_t position)
{
    size_t bytes = sum->vector_bytes + ALIGNMENT_BYTES;
    if (sum->vectors[position])
        return sum->vectors[position];
    if (!sum->is_mappable)
        sum->vectors[position] = pages_allocate_rounded(bytes);
    else if (pages_file_create(&sum->files[position], bytes))
        sum->vectors[position] = sum->files[position].base;
    return sum->vectors[position];
}

void *sum_buffer(struct sum *sum)
{
    if (!sum->active || sum->added == sum->count)
        return NULL;
    return vector_at(sum, sum->earlier_vectors + sum->stack.depth);
}

/* Adds the topmost open_folds + 1 vectors into `result`, from the top down. A piece goes through
 * all additions while it is in the cache, so memory is passed over only once. */
static void fold(struct sum *sum, char *result)
{
    uint32_t bottom = sum->earlier_vectors + sum->stack.depth - 1, folds = sum->open_folds;
    size_t size = sum->element_bytes;
    for (size_t begin = 0; folds > 0 && begin < sum->length; begin += PIECE_LENGTH) {
        size_t rest = sum->length - begin, length = rest < PIECE_LENGTH ? rest : PIECE_LENGTH;
        for (uint32_t top = bottom + folds; top > bottom; top--) {
            char *left = sum->vectors[top - 1], *right = sum->vectors[top];
            char *out = top - 1 == bottom ? result : left;
            vectors_add(size, out + begin * size, left + begin * size, right + begin * size,
                        length);
        }
    }
    sum->open_folds = 0;
}

static void fold_in_place(struct sum *sum)
{
    if (sum->open_folds > 0)
        fold(sum, sum->vectors[sum->earlier_vectors + sum->stack.depth - 1]);
}

uint32_t sum_span(const struct sum *sum, uint32_t subtask, uint32_t most)
{
    if (!sum->active || subtask - sum->first >= sum->count)
        return 1;
    uint32_t rest = sum->first + sum->count - subtask;
    return sumtree_span(subtask, rest < most ? rest : most);
}

int sum_add(struct sum *sum, uint32_t subtask, uint32_t span, const void *contribution)
{
    if (!sum->active || sum->added == sum->count || subtask != sum->first + sum->added)
        return ONWARD_ERR_ORDER;
    void *buffer = sum_buffer(sum);
    if (!buffer)
        return ONWARD_ERR_MEMORY;
    if (contribution != buffer)
        memcpy(buffer, contribution, sum->length * sum->element_bytes);
    sum->open_folds =
        sumtree_push(&sum->stack, (struct sumtree_node){sumtree_root_level(span), subtask / span});
    sum->added += span;
    /* A worker with all subtasks makes its last additions straight into the total, in sum_end. */
    if (sum->added < sum->subtask_count)
        fold_in_place(sum);
    return ONWARD_OK;
}

struct salvage_holding sum_holding(const struct sum *sum)
{
    struct salvage_holding holding = sum->earlier;
    if (sum->added > 0) /* salvage_plan leaves room for it */
        holding.ranges[holding.count++] = (struct lineup_range){sum->first, sum->added};
    return holding;
}

void sum_go_on(struct sum *sum, uint32_t first, uint32_t count, const struct salvage_piece *pieces,
               uint32_t piece_count)
{
    fold_in_place(sum);
    sum->earlier = sum_holding(sum);
    sum->earlier_vectors += sum->stack.depth;
    sum->active = true;
    sum->first = first;
    sum->count = count;
    sum->added = 0;
    sum->pieces = pieces;
    sum->piece_count = piece_count;
    sumtree_start(&sum->stack, sum->subtask_count);
}

size_t sum_bytes(const struct sum *sum)
{
    return sum->active ? sum->length * sum->element_bytes : 0;
}

const void *sum_partial(const struct sum *sum, uint32_t index, size_t *bytes)
{
    *bytes = sum_bytes(sum);
    return sum->active && index < sum->stack.depth + sum->open_folds ? sum->vectors[index] : NULL;
}

static int begin_messages(struct sum *sum, MPI_Comm comm, uint64_t place, int *rank, int *size)
{
    if (MPI_Comm_rank(comm, rank) != MPI_SUCCESS || MPI_Comm_size(comm, size) != MPI_SUCCESS)
        return ONWARD_ERR_LOST;
    sum_messages_begin(sum->messages, comm, place);
    return ONWARD_OK;
}

void sum_await(void *sum, MPI_Request *request)
{
    sum_messages_await(((struct sum *)sum)->messages, request);
}

static bool reserve_received(struct sum *sum, size_t bytes)
{
    if (sum->received && bytes <= sum->received_bytes)
        return true;
    free(sum->received);
    sum->received = pages_allocate_rounded(bytes + 1);
    sum->received_bytes = bytes;
    return sum->received != NULL;
}

/* A dissemination barrier: in each round a rank hears from one that is twice as far away. */
int sum_collect(struct sum *sum, MPI_Comm comm, uint64_t place, void *bytes, size_t size)
{
    int rank = 0, count = 0, code = begin_messages(sum, comm, place, &rank, &count);
    if (size > 0 && !reserve_received(sum, size))
        return ONWARD_ERR_MEMORY;
    for (int distance = 1; distance < count && code == ONWARD_OK; distance *= 2) {
        sum_messages_post(sum->messages, SUM_RECEIVE, sum->received, size,
                          (rank + count - distance) % count);
        sum_messages_post(sum->messages, SUM_SEND, bytes, size, (rank + distance) % count);
        code = sum_messages_wait(sum->messages);
        for (size_t i = 0; i < size; i++)
            ((unsigned char *)bytes)[i] |= ((const unsigned char *)sum->received)[i];
    }
    return code;
}

int sum_meet(struct sum *sum, MPI_Comm comm, uint64_t place)
{
    return sum_collect(sum, comm, place, NULL, 0);
}

/* A binomial tree: the number of ranks that have the bytes doubles in each round. */
int sum_spread(struct sum *sum, MPI_Comm comm, uint64_t place, const int *ranks, uint32_t count,
               void *bytes, size_t size)
{
    int rank = 0, all = 0, code = begin_messages(sum, comm, place, &rank, &all);
    uint32_t index = ranks ? 0 : (uint32_t)rank;
    while (ranks && index < count && ranks[index] != rank)
        index++;
    sum_messages_map_peers(sum->messages, ranks);
    for (uint32_t have = 1; have < count && code == ONWARD_OK; have *= 2) {
        if (index < have && index + have < count)
            sum_messages_post(sum->messages, SUM_SEND, bytes, size, (int)(index + have));
        else if (index >= have && index < 2 * have)
            sum_messages_post(sum->messages, SUM_RECEIVE, bytes, size, (int)(index - have));
        code = sum_messages_wait(sum->messages);
    }
    return code;
}

/* Lists the worker's nodes in the order of their subtasks, which may not be that of its work. */
static void list_partials(const struct sum *sum, size_t offset, void **partials)
{
    struct salvage_holding holding = sum_holding(sum);
    struct sumtree_node nodes[SUMTREE_MAX_NODES];
    uint32_t counts[SALVAGE_MOST_RANGES];
    for (uint32_t i = 0; i < holding.count; i++)
        counts[i] = sumtree_cover(sum->subtask_count, holding.ranges[i].first,
                                  holding.ranges[i].count, nodes);
    for (uint32_t i = 0, vector = 0; i < holding.count; i++) {
        uint32_t at = 0;
        for (uint32_t k = 0; k < holding.count; k++)
            at += holding.ranges[k].first < holding.ranges[i].first ? counts[k] : 0;
        for (uint32_t node = 0; node < counts[i]; node++)
            partials[at + node] = (char *)sum->vectors[vector++] + offset;
    }
}

static int exchange_segment(struct sum *sum, int rank, int size, size_t begin, size_t length,
                            char *total)
{
    void *partials[SUMTREE_MAX_NODES];
    size_t offset = begin * sum->element_bytes;
    struct sumplan plan = {.length = length,
                           .element_bytes = sum->element_bytes,
                           .subtask_count = sum->subtask_count,
                           .worker_count = (uint32_t)size,
                           .radix = RADIX,
                           .bounds = sum->bounds,
                           .pieces = sum->pieces,
                           .piece_count = sum->piece_count};
    list_partials(sum, offset, partials);
    if (!reserve_received(sum, sum_rounds_scratch_bytes(&plan, (uint32_t)rank)))
        return ONWARD_ERR_MEMORY;
    return sum_rounds_run(&plan, (uint32_t)rank, sum->messages, partials, sum->received,
                          total + offset);
}

int sum_end(struct sum *sum, MPI_Comm comm, uint64_t place, void *total)
{
    int rank, size;
    if (!sum->active || sum->added != sum->count)
        return ONWARD_ERR_ORDER;
    sum->active = false;
    if (begin_messages(sum, comm, place, &rank, &size) != ONWARD_OK)
        return ONWARD_ERR_LOST;
    if (sum->ranks) {
        sum_messages_map_peers(sum->messages, sum->ranks);
        rank = (int)sum->rank_index;
        size = (int)sum->rank_count;
    }
    bool is_total = size == 1 && sum->open_folds > 0;
    if (is_total) {
        fold(sum, total);
        return ONWARD_OK;
    }
    fold_in_place(sum);
    size_t most = (size_t)size * SEGMENT_BYTES_PER_WORKER / sum->element_bytes, begin = 0;
    int code;
    do {
        size_t length = sum->length - begin < most ? sum->length - begin : most;
        code = exchange_segment(sum, rank, size, begin, length, total);
        begin += length;
    } while (begin < sum->length && code == ONWARD_OK);
    return code;
}
