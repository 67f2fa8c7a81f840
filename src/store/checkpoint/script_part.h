/* script_part.h - the format of one rank's part in a copy or checkpoint of `onward torchrun`.
 *
 * A head is followed by a table of blobs, and then by their bytes in the table's order. All numbers
 * are little-endian. python/onward/_script/snapshot.py writes the same format. */
#ifndef STORE_SCRIPT_PART_H
#define STORE_SCRIPT_PART_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#define SCRIPT_PART_MAGIC "onward script 1"

enum { SCRIPT_PART_ALIGNMENT = 64 };
/* The first two blobs are always stored. With the table they are the part's *preamble*, which is
 * all that a new start needs before it loads its state. */
enum { SCRIPT_MANIFEST_BLOB, SCRIPT_FILES_BLOB, SCRIPT_FIRST_DATA_BLOB };

struct script_blob {
    uint64_t digest[2]; /* of the bytes; zeros for a blob that is equal to no other */
    uint64_t offset;    /* from the head's start; 0: another blob with this digest has the bytes */
    uint64_t size;
};

struct script_part {
    char magic[16];
    uint64_t size; /* of the whole part */
    uint64_t blob_count;
    struct script_blob blobs[];
};

/* Returns whether `size` bytes begin with the table of a part whose blobs lie inside of it, in
 * order.
 */
static inline bool script_part_has_table(const struct script_part *part, uint64_t size)
{
    if (size < sizeof *part || memcmp(part->magic, SCRIPT_PART_MAGIC, sizeof part->magic) != 0 ||
        part->size < sizeof *part ||
        part->blob_count >
            ((part->size < size ? part->size : size) - sizeof *part) / sizeof *part->blobs)
        return false;
    uint64_t end = sizeof *part + part->blob_count * sizeof *part->blobs;
    for (const struct script_blob *blob = part->blobs; blob < part->blobs + part->blob_count;
         blob++) {
        if (blob->offset == 0)
            continue;
        if (blob->offset < end || blob->offset > part->size ||
            blob->size > part->size - blob->offset)
            return false;
        end = blob->offset + blob->size;
    }
    return true;
}

static inline bool script_part_is_whole(const struct script_part *part, uint64_t size)
{
    return script_part_has_table(part, size) && part->size <= size;
}

/* Returns the length of the preamble, or 0 unless all of it lies in the first `size` bytes. */
static inline uint64_t script_part_preamble_bytes(const struct script_part *part, uint64_t size)
{
    if (!script_part_has_table(part, size) || part->blob_count < SCRIPT_FIRST_DATA_BLOB)
        return 0;
    const struct script_blob *files = &part->blobs[SCRIPT_FILES_BLOB];
    bool is_stored = part->blobs[SCRIPT_MANIFEST_BLOB].offset > 0 && files->offset > 0;
    return is_stored && files->offset + files->size <= size ? files->offset + files->size : 0;
}

#endif
