/* confusion.c - see confusion.h. */
#include "apps/train/base/confusion.h"

#include <stdlib.h>

enum { MOST_CLASSES = 1000 };

bool confusion_create(uint32_t classes, double **matrix)
{
    *matrix = NULL;
    if (classes == 0 || classes > MOST_CLASSES)
        return true;
    *matrix = calloc((size_t)classes * classes, sizeof **matrix);
    return *matrix != NULL;
}

void confusion_judge(struct onward *ow, const double *matrix, uint32_t classes)
{
    double right = 0, most = 0, all = 0;
    for (uint32_t actual = 0; matrix && actual < classes; actual++) {
        double rows = 0;
        for (uint32_t found = 0; found < classes; found++)
            rows += matrix[(size_t)actual * classes + found];
        right += matrix[(size_t)actual * classes + actual];
        most = rows > most ? rows : most;
        all += rows;
    }
    if (right <= most && right < all)
        onward_warn(ow, "the model has not learned: on the test samples it is no better than the "
                        "most frequent class; try other parameters of the training, and see "
                        "whether the features tell the classes apart");
}

int confusion_put(struct result *result, const double *matrix, uint32_t classes,
                  struct error *error)
{
    static const char *const dim_names[] = {"actual", "found"};
    const uint64_t dims[] = {classes, classes};
    const struct result_array array = {
        "confusion", ONWARD_DOUBLE, 2, dims, dim_names, "1", "test samples of each class, as found",
        matrix};
    return matrix ? result_put_array(result, &array, error) : ONWARD_OK;
}
