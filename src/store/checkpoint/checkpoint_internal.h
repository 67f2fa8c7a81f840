/* checkpoint_internal.h - declarations shared within src/store/checkpoint. */
#ifndef STORE_CHECKPOINT_INTERNAL_H
#define STORE_CHECKPOINT_INTERNAL_H

#include <sys/stat.h>

#include "checkpoint.h"
#include "summed_file.h"

/* The _NUMBERS are the lengths of a row of array_shapes and of slab_table; see checkpoint.h. */
enum {
    CHECKPOINT_FORMAT_VERSION = 2,
    CHECKPOINT_SHAPE_NUMBERS = 2 + CHECKPOINT_MAX_DIMS,
    CHECKPOINT_SLAB_NUMBERS = 2 + 4 * CHECKPOINT_MAX_DIMS
};

/* RUN/ckpt, RUN/ckpt/step-N.h5, RUN/ckpt/step-N.failed, RUN/ckpt/step-N.shards and
 * RUN/ckpt/step-N.shards/FILE; paths have room for PATH_MAX bytes. */
int checkpoint_directory(char *path, const char *run, struct error *error);
int checkpoint_master_path(char *path, const char *run, int64_t step, struct error *error);
int checkpoint_mark_path(char *path, const char *run, int64_t step, struct error *error);
int checkpoint_shards_path(char *path, const char *run, int64_t step, struct error *error);
int checkpoint_shard_path(char *path, const char *run, int64_t step, const char *file,
                          struct error *error);

/* Returns whether a mark certainly bars no checkpoint. An unreadable mark gives false. */
bool checkpoint_mark_is_void(const char *run, int64_t step);

struct step_list {
    int64_t *steps; /* newest first */
    size_t count;
};
/* Lists the steps N for which RUN/ckpt has a file "step-N" + ending. A missing directory gives an
 * empty list. The caller frees list->steps. */
int checkpoint_scan(const char *run, const char *ending, struct step_list *list,
                    struct error *error);
/* Three parallel arrays, with one element per checkpoint. */
struct checkpoint_listing {
    struct checkpoint_entry *entries;
    struct checkpoint_shard **shards; /* NULL for an unreadable master */
    struct stat *masters;             /* taken before the read, to detect a replaced master */
    size_t count;
};
/* Lists a run's checkpoints; the caller frees *listing. Data on unchanged masters is moved out of
 * the earlier listing `known` (may be NULL) instead of being read again. */
int checkpoint_listing_make(const char *run, const char *task, struct checkpoint_listing *known,
                            struct checkpoint_listing **listing, struct error *error);
/* Parses a name of exactly the form "step-%08d" + ending. A NULL ending matches any. */
bool checkpoint_parse_name(const char *name, const char *ending, int64_t *step);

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

/* Adds a named dataset to the master for each tensor of a Python program; see checkpoint_named.c.
 * The master must already hold its arrays. Tensors that cannot be shown are left out. */
void checkpoint_show_tensors(const struct image *image, const struct checkpoint_commit *commit);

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

/* A master, read and checked. */
struct checkpoint_master {
    struct checkpoint_id id;
    char time[40];
    struct checkpoint_metric metric;
    uint32_t shard_count;
    struct checkpoint_shard *shards; /* in order of rank */
    uint32_t array_count;
    struct checkpoint_array *arrays; /* in order of names, data NULL */
    uint32_t slab_count;
    struct checkpoint_slab *slabs; /* in order of array, shard, and within them as written */
};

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
/* Reads the elements that `part` and `wanted` share into `data`, which stores `wanted` densely.
 * Adds their number to *elements. */
int checkpoint_source_read(struct checkpoint_source *source, const struct checkpoint_array *array,
                           const struct checkpoint_part *part, const struct onward_slab *wanted,
                           void *data, uint64_t *elements, struct error *error);

/* Reads a master, checking its seal before HDF5 sees the file. Another format version gives
 * ONWARD_ERR_INPUT. On failure there is nothing to clear. */
int checkpoint_master_load(const char *run, int64_t step, struct checkpoint_master *master,
                           struct error *error);
void checkpoint_master_clear(struct checkpoint_master *master);

/* Writes the arrays as an .npz file. Overwrites the `data` and `sharded` fields of each array. */
int checkpoint_write_npz(const char *run, int64_t step, struct checkpoint_array *arrays,
                         uint32_t array_count, int fd, const char *path, struct error *error);

#endif
