/* snapshot.h - the memory in which a script hands over its state, and gets it back.
 *
 * A snapshot is a head, a table of blobs, and their bytes. The member does not know what the blobs
 * mean. It only drops the large ones that are equal to a blob of another rank, and fetches them
 * again in a restore. The result is the rank's part of a copy or checkpoint (onward-files(5)). */
#ifndef TORCHRUN_SNAPSHOT_H
#define TORCHRUN_SNAPSHOT_H

#include "base/error.h"
#include "mpi/team_calls.h"
#include "store/checkpoint/script_part.h"

struct snapshot {
    int fd; /* a file in memory, which the script maps and enlarges */
    char *bytes;
    uint64_t mapped_bytes;
};

int snapshot_open(struct snapshot *snapshot, struct error *error);

/* Both functions are collective, and return ONWARD_ERR_LOST if the team gives up. */

/* Turns what the script has written into a part, in place. *size receives the length. */
int snapshot_reduce(struct snapshot *snapshot, const struct team *team, int rank, int ranks,
                    uint64_t *size, struct error *error);
/* Turns a part into a whole snapshot. */
int snapshot_restore(struct snapshot *snapshot, const struct team *team, int rank, int ranks,
                     const void *part, uint64_t size, struct error *error);

#endif
