/* reader_direct.h - reaches the rows of an HDF5 dataset straight in its file.
 *
 * HDF5 fetches 64 KiB for the smallest read, and cannot be told which rows come next. Both make
 * shuffled rows slow. A contiguous dataset is a plain array in the file, so pread can serve it.
 * A chunked dataset is only fetched ahead; HDF5 then reads it from the page cache. */
#ifndef STORE_READER_DIRECT_H
#define STORE_READER_DIRECT_H

#include "apps/train/data/reader.h"
#include "apps/train/data/reader_ahead.h"
#include "store/io/h5.h"

struct direct;

/* Returns NULL if the dataset is neither contiguous nor chunked, or resources are short. HDF5 can
 * still read it. */
struct direct *direct_open(hid_t dataset, uint64_t row_length);
void direct_close(struct direct *direct);

/* Reads rows and converts them to `type`, an enum onward_type. Returns false for chunks, and
 * after a failure. The caller then reads through HDF5, which gives the reason. */
bool direct_read(const struct direct *direct, uint64_t first, uint64_t count, int type, void *rows);

/* Has the thread `ahead` fetch rows into the page cache. */
void direct_fetch(const struct direct *direct, const struct reader_run *runs, size_t count,
                  struct ahead *ahead);
/* Returns how many rows come from the file when one is read. */
uint64_t direct_rows_read(const struct direct *direct);

/* Prepares direct_queue for up to most_rows rows at a time, if the file system allows it. */
void direct_bypass_cache(struct direct *direct, uint64_t most_rows);
/* Announces one later direct_read, which then bypasses the page cache. The reads must come in the
 * order of these calls. Returns false if the page cache is not bypassed. */
bool direct_queue(const struct direct *direct, uint64_t first, uint64_t count);

#endif
