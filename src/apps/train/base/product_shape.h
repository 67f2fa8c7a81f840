/* product_shape.h - describes a matrix product. */
#ifndef TRAIN_PRODUCT_SHAPE_H
#define TRAIN_PRODUCT_SHAPE_H

#include <stddef.h>

enum transposed { TRANSPOSED_NONE, TRANSPOSED_LEFT, TRANSPOSED_RIGHT };

/* Each element of the result is a sum of `terms` products. */
struct product_shape {
    size_t rows, columns, terms;
    enum transposed transposed;
};

/* Describes result = left * right. All matrices are row-major, without gaps between rows.
 *
 * `left` holds the matrices of several parts, one behind the other. With TRANSPOSED_LEFT `right`
 * does too, and the result is the pairwise sum of their products (pairwise.h). Otherwise all parts
 * share `right`, and `result` holds a matrix for each. */
struct product {
    struct product_shape shape; /* of one part */
    const float *left;          /* [rows, terms], or [terms, rows] if transposed */
    const float *right;         /* [terms, columns], or [columns, terms] if transposed */
    float *result;              /* [rows, columns] */
    size_t parts;               /* a power of two, up to PRODUCT_MAX_PARTS */
};

enum { PRODUCT_MAX_PARTS = 8 };

#endif
