/* checkpoint.h - checkpoints in the run directory, written with serial HDF5.
 *
 *     RUN/ckpt/step-00000120.h5                    master: virtual datasets over the shards
 *     RUN/ckpt/step-00000120.shards/r003-of-004.i0002.e0007.h5
 *                                                  what worker 3 of 4 wrote in epoch 7 of
 *                                                  incarnation 2
 *     RUN/ckpt/step-00000120.failed                it failed to be restored: passed over from now
 *                                                  on (checkpoint_mark.c)
 *     RUN/ckpt/frozen/NAME                         a tensor that the checkpoints of a Python
 *                                                  program share (checkpoint_frozen.h)
 *
 * Each worker writes one shard: an HDF5 file with block checksums (summed_file.h). The shard holds
 * the worker's rows of each replicated array (checkpoint_rows). The worker's hyperslabs of a
 * sharded array are the datasets NAME/0, NAME/1 and so on. Once all shards are synced and renamed,
 * the controller commits by writing the master atomically.
 *
 * A checkpoint exists if its master exists. It is complete if every shard has the size that the
 * master names. It is whole if all checksums match too.
 *
 * The master is sealed (image.h). It names shards by relative paths, so that a run directory can be
 * moved. The master's datasets may have DIMENSION_LABELS and units. The master's attributes are:
 *
 *     format_version, task, epoch, incarnation, step, time, onward_version
 *     shard_names, shard_bytes, shard_xxh128   one element per shard, by rank
 *     metric, metric_value                     only if a metric selects the best checkpoint
 *     array_count, array_names, array_shapes   a shape is type, ndims and 8 extents
 *     slab_table                               only with sharded arrays; per hyperslab: array,
 *                                              shard, and 8 each of start, stride, count, block */
#ifndef STORE_CHECKPOINT_H
#define STORE_CHECKPOINT_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"
#include "onward.h"
#include "store/io/fence.h"

enum {
    CHECKPOINT_MAX_DIMS = 8,      /* as ONWARD_MAX_DIMS */
    CHECKPOINT_NAME_BYTES = 64,   /* an array's name, with NUL */
    CHECKPOINT_LABELS_BYTES = 64, /* comma-separated names of dimensions, with NUL */
    CHECKPOINT_UNIT_BYTES = 24,
    CHECKPOINT_MAX_ARRAYS = 1024,
    CHECKPOINT_MAX_SHARDS = 65536,
    CHECKPOINT_MAX_SLABS = ONWARD_MAX_ALL_SLABS, /* in all shards together */
    CHECKPOINT_SHARD_BYTES = 64,                 /* a shard's file name, with NUL */
    CHECKPOINT_SUM_BYTES = 33,                   /* as SUMMED_SUM_BYTES */
    CHECKPOINT_METRIC_BYTES = 32                 /* a metric's name, with NUL */
};

struct checkpoint_array {
    char name[CHECKPOINT_NAME_BYTES];
    int type; /* enum onward_type */
    int ndims;
    uint64_t dims[CHECKPOINT_MAX_DIMS];
    void *data; /* the whole array, or its slabs end to end; NULL in a mere description */
    bool sharded;
    bool is_lent;        /* `data` outlives a staged shard, which need not copy it */
    bool is_ragged;      /* each worker describes only its own part; see checkpoint_ragged.h */
    uint32_t slab_count; /* the normalised slabs (slab.h) in `data`, if sharded */
    const struct onward_slab *slabs;
    char labels[CHECKPOINT_LABELS_BYTES]; /* names of the dimensions, or "" */
    char unit[CHECKPOINT_UNIT_BYTES];
};

/* A hyperslab, with the indices of its array and of the shard that holds it. */
struct checkpoint_slab {
    uint32_t array, shard;
    struct onward_slab slab;
};

struct checkpoint_id {
    char task[64];
    int64_t incarnation, epoch, step;
};

/* The name of the metric that marks a checkpoint whose state has a NaN. */
#define CHECKPOINT_NOT_FINITE "not_finite"

/* The arrays with what a program with onward_keep has saved, and with its shards as rows. */
#define CHECKPOINT_KEPT_BYTES "kept.bytes"
#define CHECKPOINT_KEPT_ORIGIN                                                                     \
    "kept.origin" /* the round, the step, and whether it was the last                              \
                   */
#define CHECKPOINT_KEPT_TAIL "kept.tail"
#define CHECKPOINT_KEPT_SHARDS "kept.shards"

/* A value that the program reported, such as the loss. It selects the best checkpoint. */
struct checkpoint_metric {
    char name[CHECKPOINT_METRIC_BYTES]; /* "": none */
    double value;
};

struct checkpoint_shard {
    char file[CHECKPOINT_SHARD_BYTES];
    uint64_t bytes;
    char sum[CHECKPOINT_SUM_BYTES];
    uint64_t nan_arrays; /* as of checkpoint_find_nan. Only the shard's writer knows them. */
};

struct checkpoint_entry {
    struct checkpoint_id id;
    char time[40];
    struct checkpoint_metric metric;
    uint32_t shard_count;
    uint64_t bytes; /* the total size of the shards */
    bool readable;  /* the master itself could be read; if not, `problem` says why */
    bool complete;  /* every shard exists with the right size; contents are not checked */
    bool failed;    /* marked after a failed restore; `problem` says why */
    bool foreign;   /* the master belongs to another task */
    bool unsure;    /* possibly intact: a file was inaccessible, or has another format version */
    bool usable;    /* complete, not marked, and not foreign */
    char problem[256];
};

/* Hashes the arrays' names, types and shapes, to tell whether two states fit each other. */
uint64_t checkpoint_signature(const struct checkpoint_array *arrays, uint32_t array_count);

/* The rows of dimension 0 that worker `rank` of `size` writes: contiguous, in order of rank,
 * balanced to within one row, the larger ranges first. */
void checkpoint_rows(uint64_t rows, uint32_t size, uint32_t rank, uint64_t *first, uint64_t *count);

/* Returns the arrays that hold NaN in this worker's shard, by nan_bit (base/nan.h). */
uint64_t checkpoint_find_nan(const struct checkpoint_array *arrays, uint32_t array_count,
                             uint32_t rank, uint32_t size);

/* Writes, syncs and renames this worker's shard, independently of other workers. */
int checkpoint_write_shard(const char *run, const struct checkpoint_id *id,
                           const struct checkpoint_array *arrays, uint32_t array_count,
                           uint32_t rank, uint32_t size, struct checkpoint_shard *shard,
                           struct error *error);

/* A task with one array of bytes can write those bytes into a file first, at the offset that
 * checkpoint_find_offset gives. checkpoint_adopt_shard then completes the file, and renames it to
 * the shard. It returns ONWARD_ERR_ARGUMENT if the shard has to be written in the usual way. */
struct image_place;
int checkpoint_find_offset(const struct checkpoint_id *id, const struct checkpoint_array *array,
                           uint64_t *offset, struct error *error);
int checkpoint_adopt_shard(const char *run, const struct checkpoint_id *id,
                           const struct checkpoint_array *array, const struct image_place *place,
                           uint32_t rank, uint32_t size, struct checkpoint_shard *shard,
                           struct error *error);

/* These write a shard in two stages, so that the program need not wait for the shared file system.
 * Staging copies the arrays to an unnamed file in the node-local `directory`, or to memory if that
 * is NULL. It returns ONWARD_ERR_NO_SPACE if the copy does not fit.
 *
 * Saving makes no HDF5 calls, so any thread may do it. With a non-NULL `stop`, saving pauses for
 * the workers, and is cancelled once *stop is true. */
struct checkpoint_staged;
int checkpoint_stage_shard(const char *directory, const struct checkpoint_id *id,
                           const struct checkpoint_array *arrays, uint32_t array_count,
                           uint32_t rank, uint32_t size, struct checkpoint_staged **staged,
                           struct error *error);
uint64_t checkpoint_staged_bytes(const struct checkpoint_staged *staged);
bool checkpoint_staged_has_slots(const struct checkpoint_staged *staged); /* see image.h */
int checkpoint_save_staged(struct checkpoint_staged *staged, const char *run,
                           const atomic_bool *stop, struct checkpoint_shard *shard,
                           struct error *error);
/* Makes a later checkpoint_save_staged write without pauses. */
void checkpoint_hurry_staged(struct checkpoint_staged *staged);
void checkpoint_free_staged(struct checkpoint_staged *staged); /* NULL is allowed */

/* Returns whether HDF5 is thread-safe, so that a background thread may call these functions. */
bool checkpoint_may_thread(void);

/* Lists all checkpoints, newest step first; the caller frees *entries. Unless `task` is NULL,
 * checkpoints of other tasks are flagged as foreign. */
int checkpoint_list(const char *run, const char *task, struct checkpoint_entry **entries,
                    size_t *count, struct error *error);

/* Reads and verifies a whole checkpoint. A NULL `task` accepts any task. Errors name the file:
 * CORRUPT, NOT_FOUND, OTHER_TASK, or INPUT for another format version. */
int checkpoint_verify(const char *run, int64_t step, const char *task, struct error *error);
/* Verifies the shard files that fall to worker `rank` of `size`, one block at a time. */
int checkpoint_verify_share(const char *run, int64_t step, uint32_t rank, uint32_t size,
                            struct error *error);

/* Sets *step to the newest checkpoint that is whole and not marked as failed, or to -1. `warn` (may
 * be NULL) receives the reason for each newer checkpoint that is skipped. */
int checkpoint_newest(const char *run, const char *task, int64_t *step,
                      void (*warn)(void *context, const char *text), void *context,
                      struct error *error);

/* The arguments of checkpoint_find. `warn` receives the reason for each skipped checkpoint. */
struct checkpoint_wanted {
    const char *task;
    int64_t below; /* only steps below this one count; INT64_MAX for all */
    void (*warn)(void *context, const char *text);
    void *context;
    void (*wait)(void); /* pauses before one retry after an I/O error; NULL: no retry */
};

/* Like checkpoint_newest, for the task's owner. Array data is not verified, since the workers do
 * that as they read it. Damaged checkpoints are marked, so that later starts skip them.
 * *passed_over counts the skipped checkpoints, including those excluded by `below`. newest->step is
 * -1 if none is usable. */
int checkpoint_find(const char *run, const struct checkpoint_wanted *wanted,
                    struct checkpoint_id *newest, uint32_t *passed_over, struct error *error);

/* Marks a checkpoint as failed, with `text` as the reason. The mark holds until it is cleared or
 * the step is committed again. */
int checkpoint_mark_failed(const char *run, int64_t step, const char *text, struct error *error);
/* Counts a restore that is about to begin; checkpoint_mark_failed or checkpoint_clear_mark records
 * its end. Three restores in a row that never end mark the checkpoint as failed. */
int checkpoint_mark_tried(const char *run, int64_t step, struct error *error);
/* Returns whether the checkpoint is marked as failed, and writes the reason to `text`. */
bool checkpoint_is_marked(const char *run, int64_t step, char *text, size_t text_bytes);
/* Succeeds if there is no mark, too. */
int checkpoint_clear_mark(const char *run, int64_t step, struct error *error);

/* Lists a checkpoint's arrays without their data. The caller frees *arrays. */
int checkpoint_describe(const char *run, int64_t step, struct checkpoint_array **arrays,
                        uint32_t *array_count, struct error *error);

/* Reads each array, or its slabs if it is sharded, into arrays[i].data. Only the blocks read are
 * verified. If names, types or shapes differ from the checkpoint's, returns ONWARD_ERR_INPUT and
 * leaves the data unchanged. After other errors the data is undefined. */
int checkpoint_read(const char *run, int64_t step, const struct checkpoint_array *arrays,
                    uint32_t array_count, struct error *error);

/* Reads rows [first, first + count) of one array into `data`. */
int checkpoint_read_rows(const char *run, int64_t step, const struct checkpoint_array *array,
                         uint64_t first, uint64_t count, void *data, struct error *error);

/* Calls `line` with the 128-bit xxHash of each array, sorted by name. A last call, with a NULL
 * name, gives the hash over all arrays. CHECKPOINT_KEPT_ORIGIN is left out. */
int checkpoint_sum(const char *run, int64_t step,
                   void (*line)(void *context, const char *sum, const char *name), void *context,
                   struct error *error);

/* Checks that an export may go to `path`, and writes the resolved path to `place` (PATH_MAX).
 * Returns ONWARD_ERR_INPUT for an invalid name or a place inside a run directory. An existing path
 * must be a regular file, and needs `replace`. */
int checkpoint_export_place(char *place, const char *path, bool replace, struct error *error);

/* Atomically writes a whole checkpoint to one file, if checkpoint_export_place allows it. The file
 * is plain HDF5, or an archive for numpy.load if `path` ends in .npz. The arrays need no extra
 * memory, but an .npz file takes twice its size on the disk while it is written. */
int checkpoint_export(const char *run, int64_t step, const char *path, bool replace,
                      struct error *error);

/* Writes the kept model `name` of a Python program as a safetensors file, and its config.json
 * beside that if it has one. `name` may be NULL. `place` is from checkpoint_export_place. */
int checkpoint_export_model(const char *run, int64_t step, const char *name, const char *place,
                            bool replace, struct error *error);

/* Returns ONWARD_ERR_INPUT if the master's path is a directory, or the shards' path is not one. */
int checkpoint_check_removal(const char *run, int64_t step, struct error *error);
/* Removes one checkpoint: the master first, then its mark and its shards. */
int checkpoint_remove(const char *run, int64_t step, struct error *error);

/* Moves the checkpoints after `step` to RUN/ckpt.undone.INCARNATION. *newest becomes the step of
 * the newest that is left, or -1. */
int checkpoint_undo_after(const char *run, int64_t step, int64_t incarnation, int64_t *newest,
                          struct error *error);

/* The rule that selects the best checkpoint. */
struct checkpoint_best {
    char metric[CHECKPOINT_METRIC_BYTES]; /* "" turns the rule off */
    bool highest;                         /* the highest value wins instead of the lowest */
};
/* Parses NAME:min or NAME:max. Returns false for any other text. */
bool checkpoint_parse_best(const char *text, struct checkpoint_best *best);

/* A cache of a run directory's masters, so that checkpoint_retain need not read them all each time.
 * Silent damage to a cached master goes unnoticed, but never causes the removal of the last
 * commit. */
struct checkpoint_listing;
void checkpoint_listing_free(struct checkpoint_listing *listing);
/* Adds a just committed checkpoint to the cache; *known may be NULL. On failure its master is
 * simply read later. */
void checkpoint_listing_add(struct checkpoint_listing **known, const char *run,
                            const struct checkpoint_id *id, const struct checkpoint_metric *metric,
                            const struct checkpoint_shard *shards, uint32_t shard_count);

/* A usable checkpoint is kept if any of these rules selects it, or if it is the newest that is not
 * marked as CHECKPOINT_NOT_FINITE. */
struct checkpoint_keep {
    uint32_t newest; /* keep this many of the newest, at least 1 */
    int64_t every;   /* keep steps that are multiples of this; 0: off */
    struct checkpoint_best best;
    int64_t nan_step;          /* Checkpoints from this step on count as marked; 0: none does. */
    const struct fence *fence; /* checked before each removal; may be NULL */
    /* Holds the cache between calls; NULL for no cache. *known starts as NULL, and the caller frees
     * it in the end. */
    struct checkpoint_listing **known;
};
/* Removes the checkpoints older than `committed` that `keep` does not select. Foreign and unsure
 * entries always stay. An unusable checkpoint stays until keep->newest usable ones are newer. Also
 * removes unreferenced shards up to the committed step, older temporary files, and stale marks. */
int checkpoint_retain(const char *run, const struct checkpoint_id *committed,
                      const struct checkpoint_keep *keep, struct error *error);

/* A checkpoint whose shards are all written, ready to be committed. */
struct checkpoint_commit {
    const char *run;
    const struct checkpoint_id *id;
    const struct checkpoint_metric *metric; /* name "": none */
    const struct checkpoint_array *arrays;
    const struct checkpoint_shard *shards; /* ordered by rank */
    const struct checkpoint_slab *slabs;   /* ordered by shard, then by array, then as written */
    uint32_t array_count, shard_count, slab_count;
    const struct checkpoint_keep *keep; /* keep->fence also guards the master */
    atomic_bool *is_written; /* set after the commit and before any removal; may be NULL */
};
/* Commits the checkpoint by writing its master, which atomically replaces one of the same step.
 * The fence (may be NULL) is checked right before the rename. Returns ONWARD_ERR_INPUT if the slabs
 * do not cover an array exactly once. Ignores commit->keep and commit->is_written. */
int checkpoint_write_master(const struct checkpoint_commit *commit, const struct fence *fence,
                            struct error *error);
/* Commits the checkpoint and removes old ones. Returns the result of the commit; the result of the
 * removal goes to *keep_code and *keep_error. */
int checkpoint_commit_and_retain(const struct checkpoint_commit *commit, struct error *error,
                                 int *keep_code, struct error *keep_error);

/* Removes shards without a master, for steps above `above`, unless a later incarnation wrote them.
 * Only the task's owner may call this, and not while a checkpoint is being written. While
 * checkpoint_retain runs, `above` must be at least the committed step. */
int checkpoint_sweep(const char *run, int64_t incarnation, int64_t above, struct error *error);

#endif
