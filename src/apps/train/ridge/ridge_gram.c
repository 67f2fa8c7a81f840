/* ridge_gram.c - adds one batch to Z'Z and Z'Y.
 *
 * Each worker computes some rows of Z (ridge_batch.c). It then receives the columns of Z that
 * match its rows and columns of Z'Z. With these it updates its blocks of the lower triangle on its
 * own. This moves as much data as pdsyrk, but needs no synchronisation between the products. */
#include <cblas.h>
#include <stdlib.h>
#include <string.h>

#include "apps/train/base/blas_core.h"
#include "apps/train/base/step_error.h"
#include "apps/train/ridge/ridge_state.h"

/* The columns that one worker needs: `first` selects terms, and `then` selects targets. */
struct take {
    struct blocks first, then; /* then.extent 0: nothing */
};

/* Packs one worker's blocks of a row into `to`, and returns the end of the packed data. */
static double *copy_blocks(const struct blocks *blocks, const double *from, double *to)
{
    for (uint64_t begin = blocks->rank * blocks->block; begin < blocks->extent;
         begin += blocks->size * blocks->block) {
        uint64_t left = blocks->extent - begin;
        uint64_t count = left < blocks->block ? left : blocks->block;
        memcpy(to, from + begin, count * sizeof *to);
        to += count;
    }
    return to;
}

static double *copy_row(const struct ridge *ridge, const struct take *take, uint64_t row,
                        double *to)
{
    const double *from = ridge->z + row * (ridge->terms + ridge->targets);
    return copy_blocks(&take->then, from + ridge->terms, copy_blocks(&take->first, from, to));
}

static struct take take_of(const struct ridge *ridge, int rank, bool for_rows)
{
    if (for_rows)
        return (struct take){ridge_rows(ridge, rank), {0, 1, 0, 1}};
    return (struct take){ridge_columns(ridge, rank), ridge_right(ridge, rank)};
}

static uint64_t take_width(const struct take *take)
{
    return blocks_count(&take->first) + blocks_count(&take->then);
}

/* Sends each worker the columns of Z for its rows of Z'Z, or else for its columns and targets.
 * `part` receives [samples of the batch, take_width]. */
static int exchange(struct ridge *ridge, bool for_rows, double *part)
{
    int size = ridge->role.size, own = ridge->made.rows[ridge->role.rank];
    int *counts = calloc((size_t)size, sizeof *counts);
    if (!counts)
        return ONWARD_ERR_MEMORY;
    struct take mine = take_of(ridge, ridge->role.rank, for_rows);
    double *to = ridge->packed;
    for (int rank = 0; rank < size; rank++) {
        struct take take = take_of(ridge, rank, for_rows);
        counts[rank] = (int)take_width(&take);
        for (uint64_t i = 0; i < (uint64_t)own; i++)
            to = copy_row(ridge, &take, i, to);
    }
    const struct grid_runs send = {ridge->packed, own, counts};
    const struct grid_runs receive = {part, (int)take_width(&mine), ridge->made.rows};
    onward_mark_wait(ridge->ow, true);
    int code = grid_exchange(ridge->role.comm, &send, &receive);
    onward_mark_wait(ridge->ow, false);
    free(counts);
    return code;
}

/* The row-major factors of this worker's products. `down` is [samples, rows]. `across` is [samples,
 * columns], with the targets from column `targets_at` on. */
struct factors {
    const double *down, *across;
    uint64_t down_stride, across_stride, targets_at, samples;
};

/* OpenBLAS has other kernels for small products, and they may round differently. This function
 * returns whether all products avoid those kernels. Only then may they be cut in another way
 * without changing the bits of a resumed task. */
static bool has_large_products(const struct ridge *ridge, const struct factors *factors)
{
    return ridge->grid_rows == 1 && ridge->block == RIDGE_MOST_BLOCK &&
           factors->samples >= ridge->block;
}

/* Computes only the lower half of a block on the diagonal, and returns the first row below it.
 * Returns `top` and does nothing where dsyrk is not known to round as dgemm does. */
static uint64_t multiply_diagonal(const struct ridge *ridge, const struct factors *factors,
                                  uint64_t column, uint64_t top)
{
    uint64_t rows = ridge->share.rows;
    double *gram = onward_part(ridge->ow, ridge->gram, NULL);
    if (!blas_core_is_zen() || !has_large_products(ridge, factors) || top + ridge->block > rows)
        return top;
    cblas_dsyrk(CblasColMajor, CblasLower, CblasNoTrans, (int)ridge->block, (int)factors->samples,
                1.0, factors->down + top, (int)factors->down_stride, 1.0,
                gram + column * rows + top, (int)rows);
    return top + ridge->block;
}

/* Multiplies for the worker's block columns from `begin` to before `end`, above row `end_row`.
 * Their blocks below the diagonal form a staircase. It is cut into a large rectangle and two
 * smaller staircases, because dgemm copies both factors anew in each call. */
static void multiply_stairs(const struct ridge *ridge, const struct factors *factors,
                            uint64_t begin, uint64_t end, uint64_t end_row)
{
    const struct blocks rows = ridge_rows(ridge, ridge->role.rank);
    const struct blocks columns = ridge_columns(ridge, ridge->role.rank);
    const struct ridge_share *share = &ridge->share;
    if (begin == end)
        return;
    uint64_t middle = (begin + end - 1) / 2, left = begin * ridge->block,
             right = (middle + 1) * ridge->block;
    uint64_t top = blocks_first_from(&rows, blocks_global(&columns, middle * ridge->block));
    top = multiply_diagonal(ridge, factors, middle * ridge->block, top);
    uint64_t width = (right < share->columns ? right : share->columns) - left;
    double *gram = onward_part(ridge->ow, ridge->gram, NULL);
    if (top < end_row)
        cblas_dgemm(CblasColMajor, CblasNoTrans, CblasTrans, (int)(end_row - top), (int)width,
                    (int)factors->samples, 1.0, factors->down + top, (int)factors->down_stride,
                    factors->across + left, (int)factors->across_stride, 1.0,
                    gram + left * share->rows + top, (int)share->rows);
    multiply_stairs(ridge, factors, begin, middle, top);
    multiply_stairs(ridge, factors, middle + 1, end, end_row);
}

static void multiply_gram(const struct ridge *ridge, const struct factors *factors)
{
    const struct ridge_share *share = &ridge->share;
    uint64_t count = (share->columns + ridge->block - 1) / ridge->block;
    uint64_t together = has_large_products(ridge, factors) ? count : 1;
    if (ridge->role.size == 1)
        cblas_dsyrk(CblasColMajor, CblasLower, CblasNoTrans, (int)share->rows,
                    (int)factors->samples, 1.0, factors->down, (int)factors->down_stride, 1.0,
                    onward_part(ridge->ow, ridge->gram, NULL), (int)share->rows);
    else
        for (uint64_t at = 0; at < count; at += together)
            multiply_stairs(ridge, factors, at, at + together, share->rows);
}

static void multiply_moments(const struct ridge *ridge, const struct factors *factors)
{
    const struct ridge_share *share = &ridge->share;
    if (share->right > 0)
        cblas_dgemm(CblasColMajor, CblasNoTrans, CblasTrans, (int)share->rows, (int)share->right,
                    (int)factors->samples, 1.0, factors->down, (int)factors->down_stride,
                    factors->across + factors->targets_at, (int)factors->across_stride, 1.0,
                    onward_part(ridge->ow, ridge->moments, NULL), (int)share->rows);
}

static void multiply(const struct ridge *ridge, const struct factors *factors)
{
    if (factors->samples == 0 || ridge->share.rows == 0)
        return;
    multiply_gram(ridge, factors);
    multiply_moments(ridge, factors);
}

/* Picks columns from `count` whole rows of Z. A single worker needs no copy, as it has them all. */
static struct factors pick(const struct ridge *ridge, const struct take *take, uint64_t first,
                           uint64_t count)
{
    uint64_t stride = ridge->terms + ridge->targets;
    const double *rows = ridge->z + first * stride;
    if (ridge->role.size == 1)
        return (struct factors){rows, rows, stride, stride, ridge->terms, count};
    double *to = ridge->column_part;
    for (uint64_t i = first; i < first + count; i++)
        to = copy_row(ridge, take, i, to);
    return (struct factors){
        rows, ridge->column_part, stride, take_width(take), blocks_count(&take->first), count};
}

/* In a grid of one row every worker needs all of Z. A few rows at a time stay in the cache for all
 * their products. The rows are cut only where BLAS cuts them itself, which keeps the bits. */
static int gather_and_multiply(struct ridge *ridge, uint64_t samples)
{
    bool is_alone = ridge->role.size == 1;
    uint64_t depth = !is_alone && blas_core_is_zen() ? BLAS_ZEN_DGEMM_DEPTH : samples;
    const struct take take = take_of(ridge, ridge->role.rank, false);
    const struct grid_runs rows = {ridge->z, (int)(ridge->terms + ridge->targets),
                                   ridge->made.rows};
    onward_mark_wait(ridge->ow, true);
    int code = is_alone ? ONWARD_OK : grid_gather(ridge->role.comm, &rows);
    onward_mark_wait(ridge->ow, false);
    for (uint64_t first = 0, count; first < samples && code == ONWARD_OK; first += count) {
        if (!onward_ok(ridge->ow))
            return ONWARD_ERR_LOST;
        count = samples - first < 2 * depth ? samples - first : depth;
        const struct factors factors = pick(ridge, &take, first, count);
        multiply_gram(ridge, &factors);
        multiply_moments(ridge, &factors);
    }
    return code;
}

static int exchange_and_multiply(struct ridge *ridge, uint64_t samples)
{
    const struct ridge_share *share = &ridge->share;
    int code = exchange(ridge, true, ridge->row_part);
    if (code == ONWARD_OK)
        code = exchange(ridge, false, ridge->column_part);
    if (code == ONWARD_OK && !onward_ok(ridge->ow))
        code = ONWARD_ERR_LOST;
    if (code == ONWARD_OK)
        multiply(ridge, &(struct factors){ridge->row_part, ridge->column_part, share->rows,
                                          share->columns + share->right, share->columns, samples});
    return code;
}

static int add_batch(struct ridge *ridge, struct error *error)
{
    uint64_t first, all;
    ridge_samples(ridge, ridge->role.step, 0, (uint32_t)ridge->config->subtasks, &first, &all);
    int code =
        ridge->grid_rows == 1 ? gather_and_multiply(ridge, all) : exchange_and_multiply(ridge, all);
    if (code == ONWARD_ERR_MEMORY || code == ONWARD_ERR_LIMIT)
        return error_set(error, code, "no room for an exchange of %d workers", ridge->role.size);
    return code;
}

/* A step ends by computing the next batch, because that work evens out the workers' times. The
 * workers then do not wait for each other when onward copies the state between two steps. */
int ridge_accumulate(struct ridge *ridge, struct error *error)
{
    int code = ridge_make_batch(ridge, ridge->role.step, error);
    if (code == ONWARD_OK)
        code = add_batch(ridge, error);
    return code == ONWARD_OK ? ridge_make_batch(ridge, ridge->role.step + 1, error) : code;
}
