/* logistic.h - logistic regression with several labels, by gradient descent on block-cyclic
 * matrices. logistic_plain.c and logistic.c share this code, which knows nothing of onward.
 *
 * The data file has the datasets x (samples x features) and y (samples x labels, each 0 or 1).
 * ScaLAPACK is column-major, so it sees one sample in each column. The weights are features x
 * labels. */
#include <hdf5.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

void Cblacs_gridinfo(int context, int *rows, int *columns, int *row, int *column);
void Cdgsum2d(int context, const char *scope, const char *topology, int m, int n, double *a,
              int lead, int row, int column);
int numroc_(const int *extent, const int *block, const int *index, const int *first,
            const int *count);
void pdgemm_(const char *of_a, const char *of_b, const int *m, const int *n, const int *k,
             const double *alpha, const double *a, const int *ia, const int *ja,
             const int *descriptor_a, const double *b, const int *ib, const int *jb,
             const int *descriptor_b, const double *beta, double *c, const int *ic, const int *jc,
             const int *descriptor_c);

enum { BLOCK = 32 };
enum { CONTEXT = 1, ROWS, COLUMNS }; /* entries of a descriptor */

struct shape {
    int samples, features, labels;
};

/* This process's share of a matrix, by dimension. */
struct share {
    int count[2], index[2], extent[2];
};

static void need(int is_fine, const char *what)
{
    if (!is_fine) {
        fprintf(stderr, "logistic: cannot %s\n", what);
        exit(2);
    }
}

static struct share share_of(const int *descriptor)
{
    const int block = BLOCK, first = 0;
    struct share share;
    Cblacs_gridinfo(descriptor[CONTEXT], &share.count[0], &share.count[1], &share.index[0],
                    &share.index[1]);
    for (int d = 0; d < 2; d++)
        share.extent[d] =
            numroc_(&descriptor[ROWS + d], &block, &share.index[d], &first, &share.count[d]);
    return share;
}

static int global_index(const struct share *share, int d, int local)
{
    return (local / BLOCK * share->count[d] + share->index[d]) * BLOCK + local % BLOCK;
}

static struct shape read_shape(const char *path)
{
    hsize_t dims[2][2];
    hid_t file = H5Fopen(path, H5F_ACC_RDONLY, H5P_DEFAULT);
    for (int i = 0; i < 2; i++) {
        hid_t dataset = H5Dopen2(file, i == 0 ? "x" : "y", H5P_DEFAULT),
              space = H5Dget_space(dataset);
        need(H5Sget_simple_extent_ndims(space) == 2, "find the matrices x and y");
        H5Sget_simple_extent_dims(space, dims[i], NULL);
        H5Sclose(space);
        H5Dclose(dataset);
    }
    H5Fclose(file);
    need(dims[0][0] == dims[1][0], "use x and y of different numbers of samples");
    return (struct shape){(int)dims[0][0], (int)dims[0][1], (int)dims[1][1]};
}

/* Reads this process's blocks of a dataset. The last block of a dimension may be short. */
static void read_part(const char *path, const char *name, double *part, const int *descriptor)
{
    struct share share = share_of(descriptor);
    hsize_t elements = (hsize_t)share.extent[0] * (hsize_t)share.extent[1];
    hid_t file = H5Fopen(path, H5F_ACC_RDONLY, H5P_DEFAULT),
          dataset = H5Dopen2(file, name, H5P_DEFAULT);
    hid_t stored = H5Dget_space(dataset), held = H5Screate_simple(1, &elements, NULL);
    const hsize_t start[] = {(hsize_t)share.index[1] * BLOCK, (hsize_t)share.index[0] * BLOCK},
                  stride[] = {(hsize_t)share.count[1] * BLOCK, (hsize_t)share.count[0] * BLOCK},
                  count[] = {(share.extent[1] + BLOCK - 1) / BLOCK,
                             (share.extent[0] + BLOCK - 1) / BLOCK},
                  whole[] = {descriptor[COLUMNS], descriptor[ROWS]};
    if (elements > 0) {
        H5Sselect_hyperslab(stored, H5S_SELECT_SET, start, stride, count,
                            (hsize_t[]){BLOCK, BLOCK});
        H5Sselect_hyperslab(stored, H5S_SELECT_AND, (hsize_t[]){0, 0}, NULL, (hsize_t[]){1, 1},
                            whole);
        need(H5Dread(dataset, H5T_NATIVE_DOUBLE, held, stored, H5P_DEFAULT, part) >= 0,
             "read the data");
    }
    H5Sclose(held);
    H5Sclose(stored);
    H5Dclose(dataset);
    H5Fclose(file);
}

/* Returns zeroed work memory. It is static, so a jump out of ScaLAPACK leaks nothing. */
static double *work_memory(size_t count)
{
    static double *memory;
    free(memory);
    memory = calloc(count + 1, sizeof *memory);
    need(memory != NULL, "allocate work memory");
    return memory;
}

/* Updates the weights w, and returns the mean loss before that. */
static double descend(const double *x, const int *of_x, const double *y, const int *of_y, double *w,
                      const int *of_w)
{
    const int one = 1, samples = of_x[COLUMNS], features = of_x[ROWS], labels = of_y[ROWS];
    const double zero = 0, unit = 1, rate = -1.0 / samples;
    struct share share = share_of(of_y);
    size_t count = (size_t)share.extent[0] * (size_t)share.extent[1];
    double *error = work_memory(count), loss = 0;
    pdgemm_("T", "N", &labels, &samples, &features, &unit, w, &one, &one, of_w, x, &one, &one, of_x,
            &zero, error, &one, &one, of_y);
    for (size_t i = 0; i < count; i++) {
        loss += fmax(error[i], 0) + log1p(exp(-fabs(error[i]))) - y[i] * error[i];
        error[i] = 1 / (1 + exp(-error[i])) - y[i];
    }
    pdgemm_("N", "T", &features, &labels, &samples, &rate, x, &one, &one, of_x, error, &one, &one,
            of_y, &unit, w, &one, &one, of_w);
    Cdgsum2d(of_x[CONTEXT], "All", " ", 1, 1, &loss, 1, -1, -1);
    return loss / samples / labels;
}

/* The first process writes the weights as the dataset w, and prints the loss. Collective. */
static void write_model(const char *path, const double *w, const int *of_w, double loss)
{
    struct share share = share_of(of_w);
    const hsize_t dims[] = {of_w[COLUMNS], of_w[ROWS]};
    double *whole = work_memory(dims[0] * dims[1]);
    for (int j = 0; j < share.extent[1]; j++)
        for (int i = 0; i < share.extent[0]; i++)
            whole[global_index(&share, 1, j) * dims[1] + global_index(&share, 0, i)] = *w++;
    Cdgsum2d(of_w[CONTEXT], "All", " ", of_w[ROWS], of_w[COLUMNS], whole, of_w[ROWS], 0, 0);
    if (share.index[0] != 0 || share.index[1] != 0)
        return;
    hid_t file = H5Fcreate(path, H5F_ACC_TRUNC, H5P_DEFAULT, H5P_DEFAULT),
          space = H5Screate_simple(2, dims, NULL);
    hid_t dataset =
        H5Dcreate2(file, "w", H5T_NATIVE_DOUBLE, space, H5P_DEFAULT, H5P_DEFAULT, H5P_DEFAULT);
    need(H5Dwrite(dataset, H5T_NATIVE_DOUBLE, H5S_ALL, H5S_ALL, H5P_DEFAULT, whole) >= 0 &&
             H5Dclose(dataset) >= 0 && H5Sclose(space) >= 0 && H5Fclose(file) >= 0,
         "write the model");
    printf("loss %.8f\n", loss);
}
