/* flush.h - makes a checkpoint of the copies on the hosts, without the program that wrote them.
 *
 * 1. The controller describes the program's arrays in RUN/arrays.json.
 * 2. Each host lists its copies, and the launcher chooses a whole state among them.
 * 3. Each host writes its chosen copies as shards of a checkpoint.
 * 4. The launcher commits those shards.
 *
 * A host's slots (local.h) hold the whole state, and become the only shard. A copy of a shard
 * (copy.h) has a shard's format already. Functions return enum onward_error, and call HDF5. */
#ifndef STORE_FLUSH_H
#define STORE_FLUSH_H

#include "store/checkpoint/checkpoint.h"
#include "store/copies/saved.h"

/* Writes arrays.json, unless it has these arrays already. */
int flush_describe(const char *run, const struct checkpoint_array *arrays, uint32_t array_count,
                   struct error *error);
/* Returns false for a task whose copies are unknown: it has not begun, or its program keeps the
 * state itself. */
bool flush_is_described(const char *run);

/* Slots have no checksums of their own, so the launcher compares their `digest`. That is 0 for a
 * copy of a shard. */
typedef void flush_found(void *context, const struct copy_id *id, int64_t digest);
/* Calls `found` for each copy on this host. Slots that cannot be read are left out. */
int flush_list(const char *run, const struct saved_place *place, flush_found *found, void *context,
               struct error *error);

/* Writes a listed copy as a shard. ONWARD_ERR_CORRUPT and ONWARD_ERR_NOT_FOUND are the copy's
 * fault, so another copy may do. */
int flush_write(const char *run, const struct saved_place *place, const struct copy_id *id,
                int64_t digest, struct error *error);

/* Commits the written shards of `state`. No older checkpoint is removed. */
int flush_commit(const char *run, const char *task, const struct copy_id *state,
                 const struct fence *fence, struct error *error);

/* Does all stages on this host alone, if its slots have a step of `incarnation` beyond the newest
 * checkpoint. Returns ONWARD_ERR_NOT_FOUND otherwise. */
int flush_host(const char *run, const struct saved_place *place, int64_t incarnation,
               const struct fence *fence, struct error *error);

#endif
