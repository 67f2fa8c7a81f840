/* room.h - keeps a task's snapshots within the room that its scripts leave.
 *
 * The members agree on a plan (core/storage.h) once they know the sizes, and again when a size has
 * changed or memory runs short. A start never goes back to an earlier plan.
 *
 * A large state has two files for each rank. One holds the newest copy. The other one takes the
 * next snapshot, once all partners have that copy and no checkpoint reads the file any more. */
#ifndef FIXED_RANKS_ROOM_H
#define FIXED_RANKS_ROOM_H

#include "base/memory.h"
#include "fixed_ranks/member/protocol.h"
#include "fixed_ranks/member/snapshot.h"
#include "mpi/team_calls.h"
#include "runtime/state/snapshot_files.h"

enum { ROOM_LOOK_NS = 100000000 };

struct room_rank {
    struct snapshot_files files;
    uint64_t planned_bytes; /* of its part */
};

struct room {
    struct onward *ow;
    struct room_rank *ranks; /* of this member */
    uint32_t count;
    enum storage_plan plan;
    bool is_planned, is_large;       /* these and the plan are the same for all members */
    bool is_short;                   /* the script has needed the memory of the free files */
    struct error failure;            /* a file of this plan could not be made */
    int64_t own_bytes, others_bytes; /* of one set of this host, and of the largest host */
    pid_t script;                    /* 0: it has not connected */
    bool is_apart;                   /* from this member's control groups */
    int64_t peak_bytes, noted_bytes; /* of the scripts' memory (runtime/state/host_room.h) */
    bool is_note_a_guess;
    int64_t look_ns;
    uint64_t kill_count;
    struct {
        int64_t step;
        struct storage_host host;
        struct memory_use use;
    } measured; /* once for the snapshots of a step */
};

int room_open(struct room *room, struct onward *ow, struct error *error);
/* Removes the files' own names. The copies stay. */
void room_close(struct room *room);
/* Returns the file for _script/spill.py, on the local disk if there is one; -1 with an error. */
int room_open_spill(const struct onward *ow, bool *has_disk, struct error *error);
/* Call this often, with each script in turn. Gives memory back when the scripts need it. */
void room_watch(struct room *room, pid_t script);
/* Call this if SIGKILL has ended the script. After a kill for memory the next start takes none. */
void room_note_kill(struct room *room);
/* Call this if the script has found the file's disk full. */
void room_note_full(struct room *room, const struct snapshot_file *file);

/* Returns whether this member needs a new plan, for the sizes of its next snapshots. */
bool room_wants_plan(const struct room *room, const struct snapshot *snapshot);
/* Collective. Returns false if the team gives up. */
bool room_plan(struct room *room, const struct team *team, const struct snapshot *snapshot);

/* Returns whether a file is ready for a copy, and otherwise prepares one if there is room. A large
 * state's file is put into *ready. */
bool room_prepare(struct room *room, uint32_t part, struct snapshot_file **ready);

enum room_need {
    ROOM_FOR_COPY,
    ROOM_FOR_CHECKPOINT, /* which can be ordered again */
    ROOM_AT_ANY_COST     /* even if the script has to write into the run directory */
};
/* Returns the file for a snapshot, or NULL. Unless `may_displace`, older copies stay. */
struct snapshot_file *room_take(struct room *room, uint32_t part, enum room_need need,
                                bool may_displace, struct script_target *target);

#endif
