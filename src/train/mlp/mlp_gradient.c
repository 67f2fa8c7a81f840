/* mlp_gradient.c - sums the gradient of a batch, on as many threads as the worker may use.
 *
 * The subtasks go in rounds. The worker's own thread takes the first subtask of a round, and each
 * other thread takes one more. Only the worker's own thread reads data and calls onward. */
#include "memory.h"
#include "mlp_state.h"
#include "step_error.h"

/* A subtask with fewer multiplications takes about as long as waking a thread. */
enum { LEAST_THREAD_WORK = 1 << 20 };

/* Each thread has its own gradient and activations. All workers may be on this host, and their
 * threads together take at most a quarter of the free memory. */
static uint64_t count_fitting_threads(const struct mlp *mlp, int worker_count)
{
    uint64_t floats = mlp->shape.parameter_count;
    for (uint32_t layer = 0; layer <= mlp->shape.layer_count; layer++)
        floats += (uint64_t)3 * mlp->chunk * mlp->shape.widths[layer];
    uint64_t count =
        memory_available_bytes("") / 4 / (uint64_t)worker_count / (floats * sizeof(float));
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

/* Reads a subtask's samples into the network. The parameters do not change within a step, so after
 * the first round the network may reuse its copy of the weights. On success the caller must compute
 * the gradient next. */
static int prepare_pass(struct mlp *mlp, struct network *network, const struct onward_role *role,
                        uint32_t subtask, uint32_t *rows, struct error *error)
{
    int code = samples_read(mlp->samples, role->step, subtask, network, rows, error);
    if (code == ONWARD_OK && subtask > role->first + mlp->thread_count)
        network_keep_parameters(network);
    return code;
}

static int begin_subtask(struct mlp *mlp, struct gradient_thread *thread,
                         const struct onward_role *role, uint32_t subtask, struct error *error)
{
    uint32_t rows;
    int code = prepare_pass(mlp, gradient_thread_network(thread), role, subtask, &rows, error);
    if (code == ONWARD_OK)
        gradient_thread_begin(thread, mlp->state.parameters, rows,
                              1.0F / (float)mlp->config->batch);
    return code;
}

static int add(struct mlp *mlp, uint32_t subtask, const float *gradient, struct error *error)
{
    int code = onward_sum_add(mlp->ow, subtask, gradient);
    return code == ONWARD_OK ? code : step_error(mlp->ow, code, error);
}

/* The gradient is built in the buffer of the sum, which saves a copy. */
static int do_subtask(struct mlp *mlp, const struct onward_role *role, uint32_t subtask,
                      struct error *error)
{
    uint32_t rows;
    float *gradient = onward_sum_buffer(mlp->ow);
    if (!gradient)
        return step_error(mlp->ow, ONWARD_ERR_ORDER, error);
    int code = prepare_pass(mlp, mlp->network, role, subtask, &rows, error);
    if (code != ONWARD_OK)
        return code;
    network_gradient(mlp->network, mlp->state.parameters, rows, 1.0F / (float)mlp->config->batch,
                     gradient, gradient + mlp->shape.parameter_count);
    return add(mlp, subtask, gradient, error);
}

/* Waits for all threads after a failure too, because the next step may move the parameters. */
static int do_round(struct mlp *mlp, const struct onward_role *role, uint32_t first, uint32_t count,
                    struct error *error)
{
    int code = onward_ok(mlp->ow) ? ONWARD_OK : ONWARD_ERR_LOST;
    for (uint32_t i = 1; i < count && code == ONWARD_OK; i++)
        code = begin_subtask(mlp, mlp->threads[i - 1], role, first + i, error);
    if (code == ONWARD_OK)
        code = do_subtask(mlp, role, first, error);
    for (uint32_t i = 1; i < count; i++) {
        const float *gradient = gradient_thread_wait(mlp->threads[i - 1]);
        if (code == ONWARD_OK)
            code = add(mlp, first + i, gradient, error);
    }
    return code;
}

int mlp_sum_gradient(struct mlp *mlp, const struct onward_role *role, struct error *error)
{
    if (role->changed)
        start_threads(mlp, role);
    uint32_t width = mlp->thread_count + 1, end = role->first + role->count;
    int code = onward_sum_begin(mlp->ow, ONWARD_FLOAT, mlp->shape.parameter_count + 1);
    if (code != ONWARD_OK)
        return step_error(mlp->ow, code, error);
    samples_read_ahead(mlp->samples, role);
    for (uint32_t k = role->first; k < end; k += width) {
        code = do_round(mlp, role, k, end - k < width ? end - k : width, error);
        if (code != ONWARD_OK)
            return code;
    }
    code = onward_sum_end(mlp->ow, mlp->total);
    return code == ONWARD_OK ? code : step_error(mlp->ow, code, error);
}
