/* reader_chunks.h - finds the bytes of a file that HDF5 reads for rows of a chunked dataset. */
#ifndef STORE_READER_CHUNKS_H
#define STORE_READER_CHUNKS_H

#include "apps/train/data/reader_ahead.h"
#include "store/io/h5.h"

struct chunks;

/* `descriptor` is the dataset's file, and must outlive the result. Returns NULL if the dataset is
 * not chunked or resources are short. */
struct chunks *chunks_open(hid_t dataset, int descriptor);
void chunks_close(struct chunks *chunks);

/* Returns how many rows HDF5 reads from the file in order to deliver one. */
uint64_t chunks_rows_read(const struct chunks *chunks);

/* Queues the bytes that a read of these rows will need. Rows beyond the dataset are ignored. */
void chunks_fetch(struct chunks *chunks, uint64_t first, uint64_t count, struct ahead *ahead);

#endif
