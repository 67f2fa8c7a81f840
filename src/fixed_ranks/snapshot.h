/* snapshot.h - keeps the blobs that are equal on several ranks only once.
 *
 * A snapshot is a head, a table of blobs, and their bytes: the rank's part of a copy or checkpoint
 * (onward-files(5)). The member does not know what the blobs mean. The members compare the digests,
 * and give each blob a role (protocol.h). A script with a large state follows those roles in its
 * next snapshot, so it never waits for another rank. That snapshot is whole only if some rank has
 * stored each omitted blob. */
#ifndef FIXED_RANKS_SNAPSHOT_H
#define FIXED_RANKS_SNAPSHOT_H

#include "mpi/team_calls.h"
#include "runtime/member/handle.h"
#include "store/checkpoint/script_part.h"

struct snapshot {
    int roles_fd;
    int fetched_fd;      /* the omitted blobs of this host's ranks, in a restore; -1: none */
    uint64_t next_bytes; /* the size of a snapshot that follows the roles */
};

int snapshot_open(struct snapshot *snapshot, struct error *error);

/* Both functions are collective. They return ONWARD_ERR_LOST if the team gives up, and leave the
 * text of other errors in ow->error. `room_bytes` are readable from `part` on. */

/* Gives the blobs their roles, and drops the omitted ones from the part. *is_whole says at first
 * whether all ranks have written more than their tables, and then whether the parts are whole. */
int snapshot_reduce(struct snapshot *snapshot, struct onward *ow, const struct team *team,
                    struct script_part *part, uint64_t room_bytes, bool *is_whole);
/* Fetches the blobs that the part omits, once for each host. */
int snapshot_restore(struct snapshot *snapshot, struct onward *ow, const struct team *team,
                     const struct script_part *part, uint64_t room_bytes);
/* Frees the fetched blobs. Call this once all scripts have loaded their states. */
void snapshot_end_restore(struct snapshot *snapshot);

#endif
