/* reader_streams.h - reads many blocks of a split side by side, one row of each at a time.
 *
 * A block is block_rows consecutive rows, starting at a multiple of that number. Each stream keeps
 * the block that it is in. The file is therefore read in whole blocks, whatever its layout. */
#ifndef STORE_READER_STREAMS_H
#define STORE_READER_STREAMS_H

#include "apps/train/data/reader.h"

struct streams;

/* Returns NULL if out of memory. A stream takes the memory for its block when it is first read. */
struct streams *streams_create(struct reader *reader, uint64_t stream_count, uint64_t block_rows);
void streams_destroy(struct streams *streams);

/* Frees the blocks of all streams, for a caller that goes on with other streams. */
void streams_clear(struct streams *streams);

/* Works like reader_rows_at, and reads rows[i] through stream numbers[i]. Both must exist. */
int streams_read(struct streams *streams, const uint64_t *rows, const uint64_t *numbers,
                 uint64_t count, float *x, int32_t *y, struct error *error);

#endif
