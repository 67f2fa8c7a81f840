/* reader_internal.h - an open split, for the files reader*.c. */
#ifndef STORE_READER_INTERNAL_H
#define STORE_READER_INTERNAL_H

#include "apps/train/data/reader.h"
#include "apps/train/data/reader_marks.h"
#include "store/io/h5.h"

enum { PIECE_BYTES = 1 << 20, READER_MAX_DIMS = 6 };

/* A row is prefetched into the processor's cache this many rows before its use. */
enum { PREFETCH_ROWS = 4 };
enum { PREFETCH_BYTES = 4096, CACHE_LINE_BYTES = 64 };

/* The means to read a split that is not cached. */
struct uncached {
    void *piece; /* holds piece_rows rows as they are stored */
    uint64_t piece_rows;
};

/* How missing values are recognized, and what becomes of them. */
struct missing {
    struct marks x, y;
    bool is_replaced; /* in rows for prediction: by their fill, or else by NaN */
    double *fills;    /* one value per feature, or NULL */
    uint64_t *filled; /* counts the values that were filled in; borrowed */
};

struct reader {
    hid_t file, x, y;
    bool is_flat; /* x and y are datasets such as x_train and y_train, not in a group */
    int x_type;   /* the type in memory: ONWARD_BYTE or ONWARD_FLOAT */
    int x_ndims, y_ndims;
    hsize_t x_extents[READER_MAX_DIMS], y_extents[READER_MAX_DIMS];
    uint64_t rows, features, row_bytes;
    uint32_t classes; /* 0 if y holds values to predict */
    bool has_class_count;
    float scale;
    double *offsets, *units; /* one value per feature, or NULL */
    bool uses_units;
    struct missing missing;
    void *x_cache; /* NULL if the split is not cached */
    int32_t *y_cache;
    struct uncached uncached;
    char where[256]; /* names the file and split in messages */
};

/* These read rows first .. first+count-1 of x or y. The values of y are converted to `type`. */
int reader_read_x(const struct reader *reader, uint64_t first, uint64_t count, void *buffer,
                  struct error *error);
int reader_read_y(const struct reader *reader, uint64_t first, uint64_t count, int type,
                  void *buffer, struct error *error);

/* Converts one stored row to scaled float32. */
void reader_convert(const struct reader *reader, const void *stored, float *x);

/* Asks the processor's cache for one stored row, unless `stored` is NULL. This halves the time of
 * reading shuffled rows. Without inlining, gcc sees no effect and removes the call. */
__attribute__((always_inline)) static inline void reader_prefetch(const struct reader *reader,
                                                                  const char *stored)
{
    uint64_t size = reader->row_bytes < PREFETCH_BYTES ? reader->row_bytes : PREFETCH_BYTES;
    for (uint64_t at = 0; stored && at < size; at += CACHE_LINE_BYTES)
        __builtin_prefetch(stored + at);
}

#endif
