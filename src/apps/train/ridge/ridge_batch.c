/* ridge_batch.c - computes this worker's rows of Z for one batch.
 *
 * Workers differ in their share of Z'Z, and cores differ in speed. In a grid of one row every
 * worker has room for the whole batch, so workers 2k and 2k + 1 pool their rows (grid_pair.h).
 * A piece is the same dgemm call on either worker, so the bits do not depend on who claims it. */
#include "apps/train/ridge/ridge_state.h"
#include "mpi/grid_pair.h"

/* Returns the training rows of a worker's subtasks. */
static struct reader_run rows_of(const struct ridge *ridge, int64_t step, int rank)
{
    struct reader_run run = {0, 0};
    uint64_t first, count;
    if (rank >= ridge->role.size)
        return run;
    dataset_part((uint64_t)ridge->config->subtasks, (uint32_t)ridge->role.size, (uint32_t)rank,
                 &first, &count);
    ridge_samples(ridge, step, (uint32_t)first, (uint32_t)count, &run.first, &run.count);
    return run;
}

/* The consecutive rows of a pair of workers. Each worker's rows are cut into pieces separately. */
struct pool {
    uint64_t first, lower_rows, upper_rows;
};

static struct pool pool_of(const struct ridge *ridge, int64_t step, int rank)
{
    struct reader_run lower = rows_of(ridge, step, rank & ~1);
    return (struct pool){lower.first, lower.count, rows_of(ridge, step, rank | 1).count};
}

static int count_pieces(uint64_t rows)
{
    return (int)((rows + FEATURES_CHUNK - 1) / FEATURES_CHUNK);
}

static uint64_t rows_before(const struct pool *pool, int piece)
{
    int lower_pieces = count_pieces(pool->lower_rows);
    if (piece < lower_pieces)
        return (uint64_t)piece * FEATURES_CHUNK;
    uint64_t rows = (uint64_t)(piece - lower_pieces) * FEATURES_CHUNK;
    return pool->lower_rows + (rows < pool->upper_rows ? rows : pool->upper_rows);
}

static int make_piece(struct ridge *ridge, const struct pool *pool, int piece, struct error *error)
{
    uint64_t first = pool->first + rows_before(pool, piece);
    uint64_t end = pool->first + rows_before(pool, piece + 1);
    double *z = ridge->z + first % (uint64_t)ridge->config->batch * (ridge->terms + ridge->targets);
    return ridge_make_rows(ridge, ridge->dataset->train, first, end - first, z, error);
}

/* A piece that both workers of a pair have claimed counts for the lower rank. */
static void convert_claims_to_rows(const struct ridge *ridge, int64_t step, int *counts)
{
    for (int rank = 0; rank < ridge->role.size; rank += 2) {
        const struct pool pool = pool_of(ridge, step, rank);
        counts[rank] = (int)rows_before(&pool, counts[rank]);
        if (rank + 1 < ridge->role.size)
            counts[rank + 1] = (int)(pool.lower_rows + pool.upper_rows) - counts[rank];
    }
}

static int make_pooled_rows(struct ridge *ridge, int64_t step, struct error *error)
{
    int rank = ridge->role.rank, other = rank ^ 1, code = ONWARD_OK;
    const struct pool pool = pool_of(ridge, step, rank);
    int pieces = count_pieces(pool.lower_rows) + count_pieces(pool.upper_rows);
    struct grid_pair pair = {.comm = ridge->role.comm,
                             .other = other < ridge->role.size ? other : -1,
                             .piece_count = pieces};
    for (int done = 0; code == ONWARD_OK && grid_pair_claim(&pair); done++)
        code = make_piece(ridge, &pool, rank < other ? done : pieces - 1 - done, error);
    onward_mark_wait(ridge->ow, true);
    if (code == ONWARD_OK)
        code = grid_pair_end(&pair, ridge->made.rows);
    onward_mark_wait(ridge->ow, false);
    if (code == ONWARD_OK)
        convert_claims_to_rows(ridge, step, ridge->made.rows);
    return code;
}

static int make_own_rows(struct ridge *ridge, int64_t step, struct error *error)
{
    const struct reader_run own = rows_of(ridge, step, ridge->role.rank);
    for (int rank = 0; rank < ridge->role.size; rank++)
        ridge->made.rows[rank] = (int)rows_of(ridge, step, rank).count;
    return ridge_make_rows(ridge, ridge->dataset->train, own.first, own.count, ridge->z, error);
}

int ridge_make_batch(struct ridge *ridge, int64_t step, struct error *error)
{
    if (step >= config_batch_steps(ridge->config) || step == ridge->made.step)
        return ONWARD_OK;
    bool is_pooled = ridge->grid_rows == 1 && ridge->role.size > 1;
    int code = is_pooled ? make_pooled_rows(ridge, step, error) : make_own_rows(ridge, step, error);
    ridge->made.step = code == ONWARD_OK ? step : -1;
    return code;
}
