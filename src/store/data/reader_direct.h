/* reader_direct.h - reads the rows of a contiguous HDF5 dataset straight from its file.
 *
 * HDF5 fetches 64 KiB for the smallest read, and cannot be told which rows come next. Both make
 * shuffled rows slow. A contiguous dataset is a plain array in the file, so pread can serve it. */
#ifndef STORE_READER_DIRECT_H
#define STORE_READER_DIRECT_H

#include "h5.h"

struct direct;

/* Returns NULL if the dataset is not contiguous or resources are short. HDF5 can still read it. */
struct direct *direct_open(hid_t dataset, uint64_t row_length);
void direct_close(struct direct *direct);

/* Reads rows and converts them to `type`, an enum onward_type. After a failure the caller reads
 * through HDF5, which gives the reason. */
bool direct_read(const struct direct *direct, uint64_t first, uint64_t count, int type, void *rows);

/* Asks the kernel to fetch rows into the page cache. Any thread may call this. It waits while the
 * disk's queue is full. */
void direct_fetch(const struct direct *direct, uint64_t first, uint64_t count);

/* Prepares direct_queue for up to most_rows rows at a time, if the file system allows it. */
void direct_bypass_cache(struct direct *direct, uint64_t most_rows);
/* Announces one later direct_read, which then bypasses the page cache. The reads must come in the
 * order of these calls. Returns false if the page cache is not bypassed. */
bool direct_queue(const struct direct *direct, uint64_t first, uint64_t count);

#endif
