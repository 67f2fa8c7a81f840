/* checkpoint_part.h - finds the parts of arrays in a shard, and reads them verified. */
#ifndef STORE_CHECKPOINT_PART_H
#define STORE_CHECKPOINT_PART_H

#include "store/checkpoint/checkpoint_master.h"
#include "store/io/summed_file.h"

/* A part of an array that one shard holds as a dense dataset. */
struct checkpoint_part {
    uint32_t index; /* the N of the dataset NAME/N, if the array is sharded */
    struct onward_slab slab;
};

/* Looks up the shard's part number `index` of an array. Returns false after the last part. */
bool checkpoint_part_of(const struct checkpoint_master *master, uint32_t array, uint32_t shard,
                        uint32_t index, struct checkpoint_part *part);
/* Writes the name of a part's dataset. `name` needs CHECKPOINT_NAME_BYTES + 16 bytes. */
void checkpoint_part_name(char *name, const struct checkpoint_array *array, uint32_t index);

/* A shard that is open for reading; every byte that comes from it was verified. */
struct checkpoint_source {
    char path[4096];
    struct summed_file summed;
    bool is_alone;            /* the shard has no master, so its own attributes are checked */
    int64_t file;             /* hid_t */
    struct error block_error; /* set if a block that HDF5 requested could not be read */
};
/* `expected` is the master's record of the shard, or NULL without a master. On failure there is
 * nothing to close. */
int checkpoint_source_open(struct checkpoint_source *source, const char *path,
                           const struct checkpoint_shard *expected, struct error *error);
void checkpoint_source_close(struct checkpoint_source *source);
/* Checks the attributes of a shard without a master. Returns ONWARD_ERR_CORRUPT if its ID, rank or
 * size differ. */
int checkpoint_source_check_id(struct checkpoint_source *source, const struct checkpoint_id *id,
                               uint32_t rank, uint32_t size, struct error *error);
/* Returns ONWARD_ERR_INPUT if a shard without a master holds a different number of arrays. */
int checkpoint_source_check_count(struct checkpoint_source *source, uint32_t array_count,
                                  struct error *error);
/* Finds a part's offset in the file, and checks its shape. Returns ONWARD_ERR_INPUT if a shard
 * without a master lacks the array or holds a different part. */
int checkpoint_source_locate(struct checkpoint_source *source, const struct checkpoint_array *array,
                             const struct checkpoint_part *part, uint64_t *offset,
                             struct error *error);
/* Reads where the shard's part number part->index of a sharded array lies in the whole array.
 * Returns false if the shard has no such part. */
bool checkpoint_source_find_part(struct checkpoint_source *source,
                                 const struct checkpoint_array *array,
                                 struct checkpoint_part *part);
/* Reads the elements that `part` and `wanted` share into `data`, which stores `wanted` densely.
 * Adds their number to *elements. */
int checkpoint_source_read(struct checkpoint_source *source, const struct checkpoint_array *array,
                           const struct checkpoint_part *part, const struct onward_slab *wanted,
                           void *data, uint64_t *elements, struct error *error);

/* Reads the length of the shard's part of a ragged array. */
int checkpoint_source_measure(struct checkpoint_source *source,
                              const struct checkpoint_array *array, uint64_t *length,
                              struct error *error);

#endif
