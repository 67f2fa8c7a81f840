/* mlp_gradient.c - sums the gradient of a batch, on as many threads as the worker may use.
 *
 * One pass of the network takes a span of subtasks, and adds up their gradients in the cache. The
 * spans go in rounds. The worker's own thread takes the first span of a round, and each other
 * thread takes one more. Only the worker's own thread reads data and calls onward. */
#include "apps/train/base/product.h"
#include "apps/train/base/step_error.h"
#include "apps/train/mlp/mlp_state.h"
#include "base/memory.h"

/* A subtask with fewer multiplications takes about as long as waking a thread. */
enum { LEAST_THREAD_WORK = 1 << 20 };

/* Each thread has its own gradient and activations. All workers may be on this host, and their
 * threads together take at most a quarter of the free memory. */
static uint64_t count_fitting_threads(const struct mlp *mlp, int worker_count)
{
    uint64_t floats = mlp->shape.parameter_count;
    for (uint32_t layer = 0; layer <= mlp->shape.layer_count; layer++)
        floats += (uint64_t)3 * mlp->chunk * mlp->shape.widths[layer];
    uint64_t count = memory_available_bytes("") / 4 / (uint64_t)worker_count /
                     (floats * sizeof(float) + MULTIPLIER_BYTES);
    return count < MLP_MAX_THREADS ? count : MLP_MAX_THREADS;
}

/* A thread that cannot be started only costs time, so that is no error. */
static void start_threads(struct mlp *mlp, const struct onward_role *role)
{
    uint64_t rows = (uint64_t)mlp->config->batch / mlp->subtask_count;
    uint32_t given = mlp->config->thread_count, most = given < role->count ? given : role->count;
    if (most < 2 || rows * mlp->shape.parameter_count < LEAST_THREAD_WORK)
        return;
    uint64_t fitting = count_fitting_threads(mlp, role->size);
    while (mlp->thread_count + 1 < most && mlp->thread_count < fitting &&
           (mlp->threads[mlp->thread_count] = gradient_thread_create(&mlp->shape, mlp->chunk)))
        mlp->thread_count++;
}

/* Returns the longest span that a pass may take. A span needs subtasks of equal size, and must
 * leave work for all threads. */
static uint32_t limit_span(struct mlp *mlp, uint32_t remaining_subtasks)
{
    uint32_t batch = (uint32_t)mlp->config->batch,
             share = remaining_subtasks / (mlp->thread_count + 1);
    if (batch % mlp->subtask_count != 0 || share < 2)
        return 1;
    uint32_t rows = batch / mlp->subtask_count, most = network_most_parts(mlp->network, rows);
    for (uint32_t i = 0; i < mlp->thread_count;
         i++) { /* A trial of a kernel may fail in one thread alone. */
        uint32_t limit = network_most_parts(gradient_thread_network(mlp->threads[i]), rows);
        most = limit < most ? limit : most;
    }
    return most < share ? most : share;
}

/* The spans of a round. Span i has the subtasks from starts[i] to before starts[i + 1]. */
struct round {
    const struct onward_role *role;
    uint32_t count, starts[MLP_MAX_THREADS + 2];
};

static struct round plan_round(struct mlp *mlp, const struct onward_role *role, uint32_t first)
{
    struct round round = {.role = role, .starts = {first}};
    uint32_t end = role->first + role->count, most = limit_span(mlp, end - first);
    for (uint32_t next = first; next < end && round.count <= mlp->thread_count;) {
        next += onward_sum_span(mlp->ow, next, most);
        round.starts[++round.count] = next;
    }
    return round;
}

/* Reads a span's samples into the network. The parameters do not change within a step, so after
 * the first round the network may reuse its copy of the weights. On success the caller must compute
 * the gradient next. */
static int prepare_pass(struct mlp *mlp, struct network *network, const struct round *round,
                        uint32_t span, struct network_batch *batch, struct error *error)
{
    int code = ONWARD_OK;
    *batch = (struct network_batch){.scale = 1.0F / (float)mlp->config->batch};
    for (uint32_t k = round->starts[span]; k < round->starts[span + 1] && code == ONWARD_OK;
         k++, batch->parts++)
        code = samples_read(mlp->samples, round->role->step, k, network, batch->parts * batch->rows,
                            &batch->rows, error);
    if (code == ONWARD_OK && round->starts[0] > round->role->first)
        network_keep_parameters(network);
    return code;
}

static int begin_span(struct mlp *mlp, const struct round *round, uint32_t span,
                      struct error *error)
{
    struct gradient_thread *thread = mlp->threads[span - 1];
    struct network_batch batch;
    int code = prepare_pass(mlp, gradient_thread_network(thread), round, span, &batch, error);
    if (code == ONWARD_OK)
        gradient_thread_begin(thread, mlp->state.parameters, batch);
    return code;
}

static int add(struct mlp *mlp, const struct round *round, uint32_t span, const float *gradient,
               struct error *error)
{
    uint32_t first = round->starts[span];
    int code = onward_sum_add_span(mlp->ow, first, round->starts[span + 1] - first, gradient);
    return code == ONWARD_OK ? code : step_error(mlp->ow, code, error);
}

/* The gradient is built in the buffer of the sum, which saves a copy. */
static int do_first_span(struct mlp *mlp, const struct round *round, struct error *error)
{
    struct network_batch batch;
    float *gradient = onward_sum_buffer(mlp->ow);
    if (!gradient)
        return step_error(mlp->ow, ONWARD_ERR_ORDER, error);
    int code = prepare_pass(mlp, mlp->network, round, 0, &batch, error);
    if (code != ONWARD_OK)
        return code;
    network_gradient(mlp->network, mlp->state.parameters, &batch, gradient,
                     gradient + mlp->shape.parameter_count);
    return add(mlp, round, 0, gradient, error);
}

/* Waits for all threads after a failure too, because the next step may move the parameters. */
static int do_round(struct mlp *mlp, const struct round *round, struct error *error)
{
    int code = onward_ok(mlp->ow) ? ONWARD_OK : ONWARD_ERR_LOST;
    for (uint32_t i = 1; i < round->count && code == ONWARD_OK; i++)
        code = begin_span(mlp, round, i, error);
    if (code == ONWARD_OK)
        code = do_first_span(mlp, round, error);
    for (uint32_t i = 1; i < round->count; i++) {
        const float *gradient = gradient_thread_wait(mlp->threads[i - 1]);
        if (code == ONWARD_OK)
            code = add(mlp, round, i, gradient, error);
    }
    return code;
}

int mlp_sum_gradient(struct mlp *mlp, const struct onward_role *role, struct error *error)
{
    if (role->changed) {
        start_threads(mlp, role);
        samples_drop_blocks(mlp->samples);
    }
    int code = onward_sum_begin(mlp->ow, ONWARD_FLOAT, mlp->shape.parameter_count + 1);
    if (code != ONWARD_OK)
        return step_error(mlp->ow, code, error);
    for (uint32_t next = role->first; next < role->first + role->count;) {
        const struct round round = plan_round(mlp, role, next);
        if ((code = do_round(mlp, &round, error)) != ONWARD_OK)
            return code;
        next = round.starts[round.count];
    }
    code = onward_sum_end(mlp->ow, mlp->total);
    return code == ONWARD_OK ? code : step_error(mlp->ow, code, error);
}
