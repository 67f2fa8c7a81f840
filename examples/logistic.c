/* logistic.c - logistic_plain.c with onward: the data is read once, and the training outlives its
 * workers.
 *
 *     onward run -n 8 --inject kill:worker=1@step=100 ./logistic data.h5 model.h5 STEPS */
#include "logistic.h"
#include "onward_scalapack.h"

static struct onward *ow;
static struct onward_role role;
static struct onward_matrix inputs, labels, weights;
static double loss;

static void step(void *data_path, const struct onward_grid *grid)
{
    struct onward_local_matrix x = onward_matrix_part(ow, &inputs, grid);
    struct onward_local_matrix y = onward_matrix_part(ow, &labels, grid);
    struct onward_local_matrix w = onward_matrix_part(ow, &weights, grid);
    if (role.step == 0) {
        read_part(data_path, "x", x.data, x.descriptor);
        read_part(data_path, "y", y.data, y.descriptor);
    }
    loss = descend(x.data, x.descriptor, y.data, y.descriptor, w.data, w.descriptor);
}

static void finish(void *model_path, const struct onward_grid *grid)
{
    struct onward_local_matrix w = onward_matrix_part(ow, &weights, grid);
    write_model(model_path, w.data, w.descriptor, loss);
}

int main(int argc, char **argv)
{
    int verdict;
    need(argc == 4, "run without DATA MODEL STEPS");
    struct shape shape = read_shape(argv[1]);
    struct onward_options options;
    onward_options_init(&options);
    options.subtask_count = 4096; /* at most so many workers */
    options.step_count = atoi(argv[3]);
    options.wants_finish = true;
    if (onward_open(MPI_COMM_NULL, &options, &ow) != ONWARD_OK) {
        fprintf(stderr, "logistic: %s\n", onward_text(NULL));
        return 1;
    }
    inputs =
        (struct onward_matrix){.rows = shape.features, .columns = shape.samples, .block = BLOCK};
    labels = (struct onward_matrix){.rows = shape.labels, .columns = shape.samples, .block = BLOCK};
    weights =
        (struct onward_matrix){.rows = shape.features, .columns = shape.labels, .block = BLOCK};
    onward_matrix_read_only(ow, "x", ONWARD_DOUBLE, &inputs);
    onward_matrix_read_only(ow, "y", ONWARD_DOUBLE, &labels);
    onward_matrix_protect(ow, "w", ONWARD_DOUBLE, &weights);
    onward_protect(ow, "loss", &loss, ONWARD_DOUBLE, 1, (uint64_t[]){1}, ONWARD_REPLICATED);
    while ((verdict = onward_next(ow, &role)) > ONWARD_DONE)
        if (verdict == ONWARD_STEP)
            onward_grid_run(ow, &role, step, argv[1]);
        else
            onward_grid_run(ow, &role, finish, argv[2]);
    return onward_exit_code(onward_close(ow));
}
