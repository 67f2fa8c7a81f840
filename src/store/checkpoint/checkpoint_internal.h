/* checkpoint_internal.h - the paths and the format of checkpoints, for the files of this folder. */
#ifndef STORE_CHECKPOINT_INTERNAL_H
#define STORE_CHECKPOINT_INTERNAL_H

#include "store/checkpoint/checkpoint.h"

/* The _NUMBERS are the lengths of a row of array_shapes and of slab_table; see checkpoint.h. */
enum {
    CHECKPOINT_FORMAT_VERSION = 2,
    /* A master with a complex array. A reader of version 2 would mark its type as damage. */
    CHECKPOINT_COMPLEX_VERSION = 3,
    CHECKPOINT_SHAPE_NUMBERS = 2 + CHECKPOINT_MAX_DIMS,
    CHECKPOINT_SLAB_NUMBERS = 2 + 4 * CHECKPOINT_MAX_DIMS
};

/* The index (checkpoint_commit.c) has the name of the first shard, and this ending. */
#define CHECKPOINT_INDEX_ENDING ".index"

/* RUN/ckpt, RUN/ckpt/step-N.h5, RUN/ckpt/step-N.failed, RUN/ckpt/step-N.shards and
 * RUN/ckpt/step-N.shards/FILE; paths have room for PATH_MAX bytes. */
int checkpoint_directory(char *path, const char *run, struct error *error);
int checkpoint_master_path(char *path, const char *run, int64_t step, struct error *error);
int checkpoint_mark_path(char *path, const char *run, int64_t step, struct error *error);
int checkpoint_shards_path(char *path, const char *run, int64_t step, struct error *error);
int checkpoint_shard_path(char *path, const char *run, int64_t step, const char *file,
                          struct error *error);
/* Fills in shard->file. */
void checkpoint_name_shard(struct checkpoint_shard *shard, const struct checkpoint_id *id,
                           uint32_t rank, uint32_t size);

/* Returns whether a mark certainly bars no checkpoint. An unreadable mark gives false. */
bool checkpoint_mark_is_void(const char *run, int64_t step);

/* These return ONWARD_ERR_ARGUMENT for arrays or an ID that a checkpoint cannot have. */
int checkpoint_check_arrays(const struct checkpoint_array *arrays, uint32_t array_count,
                            struct error *error);
int checkpoint_check_id(const struct checkpoint_id *id, struct error *error);

/* Like checkpoint_verify, and sets *id. Without every_block the array data is skipped, so the time
 * depends only on the number of shards. */
int checkpoint_look(const char *run, int64_t step, const char *task, bool every_block,
                    struct checkpoint_id *id, struct error *error);

/* Adds a shard's attributes and this worker's parts of the arrays to an image. */
struct image;
int checkpoint_fill_shard(struct image *image, const struct checkpoint_id *id,
                          const struct checkpoint_array *arrays, uint32_t array_count,
                          uint32_t rank, uint32_t size, struct error *error);

/* Returns ONWARD_ERR_INPUT if the two arrays differ in type or shape. The message begins with
 * `where` and gives both shapes. */
int checkpoint_check_shape(const char *where, const struct checkpoint_array *stored,
                           const struct checkpoint_array *asked, struct error *error);

/* The attributes start, stride, count and block, which locate a shard's dataset in the whole
 * array. */
enum { CHECKPOINT_SLAB_LISTS = 4 };
struct checkpoint_slab_list {
    const char *name;
    const uint64_t *values; /* one per dimension */
};
void checkpoint_slab_lists(const struct onward_slab *slab,
                           struct checkpoint_slab_list lists[CHECKPOINT_SLAB_LISTS]);

/* Returns the size of one row of dimension 0, or 0 for an empty array. */
uint64_t checkpoint_row_bytes(const struct checkpoint_array *array);

/* Writes the arrays as an .npz file in place of `temporary`, which is from file_temporary. *fd then
 * belongs to the new file. Overwrites the `data` and `sharded` fields of each array. */
int checkpoint_write_npz(const char *run, int64_t step, struct checkpoint_array *arrays,
                         uint32_t array_count, int *fd, const char *temporary, const char *path,
                         struct error *error);

#endif
