/* snapshot.h - keeps the blobs that are equal on several ranks only once.
 *
 * A snapshot is a head, a table of blobs, and their bytes: the rank's part of a copy or checkpoint
 * (onward-files(5)). The member does not know what the blobs mean. The members compare the digests,
 * and give each blob a role (protocol.h). A script with a large state follows those roles in its
 * next snapshot, so it never waits for another rank. That snapshot is whole only if some rank has
 * stored each omitted blob. */
#ifndef FIXED_RANKS_SNAPSHOT_H
#define FIXED_RANKS_SNAPSHOT_H

#include "fixed_ranks/member/protocol.h"
#include "mpi/team_calls.h"
#include "runtime/member/handle.h"
#include "store/checkpoint/script_part.h"

struct snapshot_rank {
    int32_t number;
    int roles_fd;
    uint64_t next_bytes; /* the size of a snapshot that follows the roles */
    struct script_part *part;
    uint64_t room_bytes;            /* So many are readable from `part` on. */
    struct script_blob_role *roles; /* only while they are worked out */
};

/* The snapshots of a member's ranks. */
struct snapshot {
    int fetched_fd; /* the omitted blobs of this host's ranks, in a restore; -1: none */
    uint32_t count;
    struct snapshot_rank ranks[JOB_STEP_MAX_MEMBER_RANKS];
};

int snapshot_open(struct snapshot *snapshot, struct onward *ow);

/* Both functions are collective. They return ONWARD_ERR_LOST if the team gives up, and leave the
 * text of other errors in ow->error. The caller sets each rank's part and room_bytes first. */

/* Gives the blobs their roles, and drops the omitted ones from the parts. *is_whole says at first
 * whether all ranks have written more than their tables, and then whether the parts are whole. */
int snapshot_reduce(struct snapshot *snapshot, struct onward *ow, const struct team *team,
                    bool *is_whole);
/* Fetches the blobs that the parts omit, once for each host. The parts are only read. */
int snapshot_restore(struct snapshot *snapshot, struct onward *ow, const struct team *team);
/* Frees the fetched blobs. Call this once all scripts have loaded their states. */
void snapshot_end_restore(struct snapshot *snapshot);

#endif
