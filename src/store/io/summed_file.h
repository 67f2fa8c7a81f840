/* summed_file.h - files with a checksum per block, so that a reader verifies only what it reads.
 *
 *     the protected bytes   an HDF5 file; HDF5 ignores what follows it
 *     the table             a 16-byte XXH3 checksum per SUMMED_BLOCK_BYTES
 *     the foot              SUMMED_FOOT_BYTES of text: the protected length, the table's checksum
 *
 * The checksum in the foot therefore identifies the whole file. This module does not call HDF5, so
 * any thread may use it. */
#ifndef STORE_SUMMED_FILE_H
#define STORE_SUMMED_FILE_H

#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

enum { SUMMED_BLOCK_BYTES = 1 << 18, SUMMED_FOOT_BYTES = 128, SUMMED_SUM_BYTES = 33 };

typedef unsigned char block_sum[16];
void block_sum_make(const void *bytes, size_t size, block_sum sum);

/* Builds the table of checksums while the protected bytes are written in order. */
struct block_sums;
struct block_sums *block_sums_begin(void);    /* NULL: out of memory */
void block_sums_end(struct block_sums *sums); /* NULL is allowed */
/* Announces the bytes that will be added next, so that a helper thread can start on them. They are
 * borrowed until block_sums_write or block_sums_end. */
void block_sums_expect(struct block_sums *sums, const void *bytes, uint64_t size);
int block_sums_add(struct block_sums *sums, const void *bytes, uint64_t size, struct error *error);
/* Appends the table and the foot to the file. Sets *bytes to the file's length, and `sum`
 * (SUMMED_SUM_BYTES) to the table's checksum. */
int block_sums_write(struct block_sums *sums, int fd, const char *path, uint64_t *bytes, char *sum,
                     struct error *error);

/* A file that is open for reading. */
struct summed_file {
    const char *path; /* borrowed */
    int fd;
    uint64_t bytes; /* the protected length */
    block_sum *table;
    unsigned char *window; /* caches one verified block */
    uint64_t window_block; /* UINT64_MAX: none */
};

/* Opens a file and verifies its foot and table. The file's length and checksum must equal the
 * expected values, unless those are NULL. Errors: CORRUPT, NOT_FOUND, IO, MEMORY. On failure there
 * is nothing to close. */
int summed_file_open(struct summed_file *file, const char *path, const uint64_t *expected_bytes,
                     const char *expected_sum, struct error *error);
void summed_file_close(struct summed_file *file);
/* Reads protected bytes, verifying each block that it touches. After ONWARD_ERR_CORRUPT, the
 * contents of `data` are undefined. */
int summed_file_read(struct summed_file *file, void *data, uint64_t size, uint64_t offset,
                     struct error *error);
/* Verifies every block. */
int summed_file_check(struct summed_file *file, struct error *error);
/* Writes the whole file to `fd`, and verifies each block on the way. */
int summed_file_copy(struct summed_file *file, int fd, const char *path, struct error *error);
/* Gives the file's whole length, and its checksum of SUMMED_SUM_BYTES. */
void summed_file_identify(const struct summed_file *file, uint64_t *bytes, char *sum);

#endif
