/* family.h - the memory that a rank shares with its children and with the programs that they
 * execute. No call here needs the lock or allocates, so a child of vfork may make it. */
#ifndef FILES_FAMILY_H
#define FILES_FAMILY_H

#include "preload/files/process.h"

enum { FAMILY_SLOTS = 128, SLOT_BYTES = 1024 };

enum shelf {
    SHELF_PRIVATE, /* temporary files and folders that are not followed */
    SHELF_OPEN,    /* files that a child has opened for writing */
    SHELF_WARNED,  /* a child's warnings: the path, a zero, and the reason */
    SHELF_WAITING, /* programs that await a new phase. `fd` is the phase that they know */
    SHELVES
};

struct slot {
    atomic_int state;
    pid_t pid;
    atomic_int fd;
    bool appends, is_of_setup;
    ino_t inode;
    char text[SLOT_BYTES];
};

struct progress {
    atomic_int phase;
    _Atomic int64_t step;           /* of the newest note */
    _Atomic int64_t waypoint;       /* that the rank has passed or repeated last, or 0 */
    atomic_bool shows_past;         /* The rank sees the files as they were at that waypoint. */
    atomic_bool repeats_steps;      /* An earlier start has begun the rank's present step, too. */
    atomic_bool has_run_unfollowed; /* a program, in the repeated setup */
    struct files_process rank;      /* as it was when it began */
    int fd;                         /* of this memory, in the rank, or -1 */
    _Atomic int64_t mark_ns;        /* when a program has ended that left an empty file, or 0 */
    off_t mark_offset;              /* of that file's entry, which is the last of */
    char mark_journal[PATH_MAX];
    int64_t mark_step;                   /* `step` at mark_ns */
    int64_t mark_rank_time_ns;           /* the rank's processor time at mark_ns */
    atomic_uint child_entries;           /* in the children's journals, since the last note */
    atomic_int input_looks, input_count; /* see made_inputs.c */
    _Atomic int64_t input_bytes;
    struct slot slots[SHELVES][FAMILY_SLOTS];
};

/* Makes the memory, and sets files.progress. */
bool family_begin(void);
/* Sets `files` in an executed program. `address` is the path of the rank's descriptor. */
bool family_join(const char *address);
bool family_is_child(void);

/* The rank tells its phase, and a child waits for one that differs from `known`. */
void family_announce(enum files_phase phase);
void family_await(enum files_phase known);

/* Returns false if the shelf is full. */
bool family_put(enum shelf shelf, const struct slot *slot);
/* Returns the shelf's next slot in use, or the first for NULL. */
struct slot *family_next(enum shelf shelf, struct slot *slot);
void family_drop(struct slot *slot);
/* Passes a warning to the rank, as files_warn would give it. */
void family_warn(const char *path, const char *reason);

#endif
