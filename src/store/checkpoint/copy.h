/* copy.h - copies of shards on a host: the levels SAVED_SHARD and SAVED_PARTNER of saved.h.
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
#include "store/copies/saved.h"

/* Writes a path of up to PATH_MAX bytes. */
int copy_path(const struct saved_place *place, const struct copy_id *id, char *path,
              struct error *error);

/* Returns false if the file system reports fewer than `bytes` free, or if it lies in memory and the
 * control group has less. */
bool copy_has_room(const struct saved_place *place, uint64_t bytes);
/* Writes this worker's shard, and sets *bytes to the file's size. Calls HDF5. */
int copy_write(const struct saved_place *place, const struct copy_id *id,
               const struct checkpoint_array *arrays, uint32_t array_count, uint64_t *bytes,
               struct error *error);
/* The same, but the file lies in `home`. If that is another directory, the place gets a link. */
int copy_write_in(const struct saved_place *place, const struct saved_place *home,
                  const struct copy_id *id, const struct checkpoint_array *arrays,
                  uint32_t array_count, uint64_t *bytes, struct error *error);
/* The same for an open file, which may have the bytes of the only array already. The file lies in
 * the place or on the local disk, and keeps its name beside the copy's. */
int copy_adopt(const struct saved_place *place, const struct copy_id *id,
               const struct checkpoint_array *arrays, uint32_t array_count,
               const struct image_place *file, uint64_t *bytes, struct error *error);
/* Lets the place show the copy at `path`, unless that is its path in the place. */
int copy_show(const struct saved_place *place, const struct copy_id *id, const char *path,
              struct error *error);

/* Verifies all checksums of a file. */
int copy_check(const char *path);
/* Removes both the local and the partner copy of a shard. */
void copy_remove(const struct saved_place *place, const struct copy_id *id);

/* copy_open opens the local copy of a shard, or else its partner copy. copy_open and copy_read call
 * HDF5. ONWARD_ERR_CORRUPT means that the file is damaged or does not match its name.
 * ONWARD_ERR_INPUT means that it is intact, but its arrays or layout differ from the program's. */
struct copy_source;
int copy_open(const struct saved_place *place, const struct copy_id *id, uint32_t array_count,
              struct copy_source **source, struct error *error);
void copy_close(struct copy_source *source); /* NULL is allowed */
/* Reads the length of the copy's part of a ragged array. */
int copy_measure(struct copy_source *source, const struct checkpoint_array *array, uint64_t *length,
                 struct error *error);
/* Verifies the whole copy, and finds the bytes of its ragged part. *fd is borrowed from source. */
int copy_locate(struct copy_source *source, const struct checkpoint_array *array, uint64_t length,
                int *fd, uint64_t *offset, struct error *error);
/* Reads the elements that `part` and `wanted` share into `data`, and adds their number to
 * *elements. `part` describes the copy's dataset number `index` of the array. */
int copy_read(struct copy_source *source, const struct checkpoint_array *array, uint32_t index,
              const struct onward_slab *part, const struct onward_slab *wanted, void *data,
              uint64_t *elements, struct error *error);

#endif
