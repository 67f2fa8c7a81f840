/* logistic_plain.c - the training of logistic.h with plain MPI. logistic.c is the same with onward.
 *
 *     mpirun -n 8 ./logistic_plain data.h5 model.h5 STEPS */
#include <mpi.h>

#include "logistic.h"

void Cblacs_get(int context, int what, int *value);
void Cblacs_gridinit(int *context, const char *order, int rows, int columns);

struct matrix {
    double *data;
    int descriptor[9];
};

static struct matrix allocate(int context, int rows, int columns)
{
    struct matrix matrix = {.descriptor = {1, context, rows, columns, BLOCK, BLOCK, 0, 0}};
    struct share share = share_of(matrix.descriptor);
    matrix.descriptor[8] = share.extent[0] > 0 ? share.extent[0] : 1;
    matrix.data = calloc((size_t)share.extent[0] * (size_t)share.extent[1] + 1, sizeof(double));
    need(matrix.data != NULL, "allocate a matrix");
    return matrix;
}

int main(int argc, char **argv)
{
    int size, context, dims[2] = {0, 0};
    double loss = 0;
    need(argc == 4, "run without DATA MODEL STEPS");
    struct shape shape = read_shape(argv[1]);
    MPI_Init(NULL, NULL);
    MPI_Comm_size(MPI_COMM_WORLD, &size);
    MPI_Dims_create(size, 2, dims);
    Cblacs_get(0, 0, &context);
    Cblacs_gridinit(&context, "Row-major", dims[1], dims[0]);
    struct matrix x = allocate(context, shape.features, shape.samples);
    struct matrix y = allocate(context, shape.labels, shape.samples);
    struct matrix w = allocate(context, shape.features, shape.labels);
    read_part(argv[1], "x", x.data, x.descriptor);
    read_part(argv[1], "y", y.data, y.descriptor);
    for (int step = 0; step < atoi(argv[3]); step++)
        loss = descend(x.data, x.descriptor, y.data, y.descriptor, w.data, w.descriptor);
    write_model(argv[2], w.data, w.descriptor, loss);
    free(x.data);
    free(y.data);
    free(w.data);
    return MPI_Finalize();
}
