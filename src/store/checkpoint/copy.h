/* copy.h - copies of shards in the node-local directory LOCALDIR/onward-UID/TASK.RUN.
 *
 *     step-00000120.r003-of-004.i0002.e0007.h5           written by a worker of this host
 *     step-00000120.r003-of-004.i0002.e0007.partner.h5   received from another host
 *
 * A copy has the same format as a checkpoint's shard. It is not synced, since it only has to
 * outlive processes; after a power loss the checksums reveal damage. Any process of this user may
 * read and remove any copy on its host.
 *
 * Functions return enum onward_error. They are thread-safe unless they call HDF5. */
#ifndef STORE_COPY_H
#define STORE_COPY_H

#include <stdbool.h>
#include <stdint.h>

#include "store/checkpoint/checkpoint.h"

enum { COPY_PATH_BYTES = 4096, COPY_NAME_BYTES = 128 };

struct copy_place {
    const char *directory; /* node-local */
    const char *task;
    uint64_t run; /* number of the run directory */
};

/* Which shard of which state. */
struct copy_id {
    int64_t incarnation, epoch, step;
    uint32_t shard, shard_count;
    uint32_t is_partner; /* 1: received from another host; 32 bits wide to avoid padding */
    uint32_t is_unread;  /* 1: the member that lists this copy could not read it */
};

/* Returns whether the copy is older than the given epoch of the given incarnation. */
bool copy_is_before(const struct copy_id *id, int64_t incarnation, int64_t epoch);

/* These convert between an ID and a file name of COPY_NAME_BYTES. Parsing returns false for other
 * names. */
void copy_name(char *name, const struct copy_id *id);
bool copy_parse_name(const char *name, struct copy_id *id);
/* These write a path of up to COPY_PATH_BYTES. copy_directory also creates the directory. */
int copy_directory(const struct copy_place *place, char *path, struct error *error);
int copy_path(const struct copy_place *place, const struct copy_id *id, char *path,
              struct error *error);

/* Returns false if the file system reports fewer than `bytes` free. */
bool copy_has_room(const struct copy_place *place, uint64_t bytes);
/* Writes this worker's shard, and sets *bytes to the file's size. Calls HDF5. */
int copy_write(const struct copy_place *place, const struct copy_id *id,
               const struct checkpoint_array *arrays, uint32_t array_count, uint64_t *bytes,
               struct error *error);

/* Lists all copies of the task on this host; the caller frees *list. Returns ONWARD_ERR_IO if the
 * directory is unreadable. */
int copy_list(const struct copy_place *place, struct copy_id **list, uint32_t *count,
              struct error *error);
/* Verifies all checksums of a file. */
int copy_check(const char *path);
/* Removes both the local and the partner copy of a shard. */
void copy_remove(const struct copy_place *place, const struct copy_id *id);
/* These remove the copies that is_old selects, or all copies, including unfinished temporary
 * files. */
void copy_sweep(const struct copy_place *place,
                bool (*is_old)(void *context, const struct copy_id *), void *context);
void copy_remove_all(const struct copy_place *place);

/* copy_open opens the local copy of a shard, or else its partner copy. copy_open and copy_read call
 * HDF5. ONWARD_ERR_CORRUPT means that the file is damaged or does not match its name.
 * ONWARD_ERR_INPUT means that it is intact, but its arrays or layout differ from the program's. */
struct copy_source;
int copy_open(const struct copy_place *place, const struct copy_id *id, uint32_t array_count,
              struct copy_source **source, struct error *error);
void copy_close(struct copy_source *source); /* NULL is allowed */
/* Reads the elements that `part` and `wanted` share into `data`, and adds their number to
 * *elements. `part` describes the copy's dataset number `index` of the array. */
int copy_read(struct copy_source *source, const struct checkpoint_array *array, uint32_t index,
              const struct onward_slab *part, const struct onward_slab *wanted, void *data,
              uint64_t *elements, struct error *error);

#endif
