/* snapshot_files.h - the files that a rank writes its state into, again and again.
 *
 * A file becomes the host's copy by a second name (copy_adopt), so the state is written once. When
 * the runtime has removed that name, the file is free for the next snapshot. Its pages stay
 * reserved, mapped and pinned meanwhile. A file in the run directory becomes a checkpoint's shard,
 * and serves only once. */
#ifndef RUNTIME_SNAPSHOT_FILES_H
#define RUNTIME_SNAPSHOT_FILES_H

#include <limits.h>

#include "base/background.h"
#include "core/storage.h"
#include "runtime/member/handle.h"

enum { SNAPSHOT_MOST_FILES = 8 };

struct snapshot_file {
    char path[PATH_MAX]; /* "": this entry is unused */
    int fd;
    enum storage_tier tier;
    bool is_in_memory, is_handed_out, is_preparing, is_read;
    bool is_offered; /* by SCRIPT_PREPARE, at its present length */
    char *bytes;     /* the mapping, or NULL */
    uint64_t mapped_bytes, pinned_bytes, prepared_bytes;
    int64_t step; /* of the snapshot in it */
    struct background_task preparing;
    atomic_bool is_given_up; /* ends the preparing */
};

struct snapshot_files {
    struct onward *ow;
    struct snapshot_file list[SNAPSHOT_MOST_FILES];
    uint64_t offset;     /* of the part in each file */
    uint64_t generation; /* counts the files that were given up */
    uint32_t rank, made_count;
    /* Names the step that a checkpoint still reads in place. NULL: checkpoints never do that. */
    struct run_flight (*get_saving)(const struct onward *ow);
};

/* Removes the files that earlier starts have left, and finds the offset for new ones. */
int snapshot_files_clear(struct onward *ow, uint64_t *offset, struct error *error);
/* Removes the files' own names. The copies stay. */
void snapshot_files_close(struct snapshot_files *files);
/* The same, and empties the list. Nobody may be using the files' descriptors. */
void snapshot_files_forget(struct snapshot_files *files);

uint32_t snapshot_files_count(const struct snapshot_files *files, enum storage_tier tier);
/* Returns a free file of the tier, or NULL. A file whose pages are still being reserved is left
 * out, unless the caller `waits` for it. */
struct snapshot_file *snapshot_files_find(struct snapshot_files *files, enum storage_tier tier,
                                          bool waits);
/* Returns whether a file still has the snapshot of that step. It is then never freed. */
bool snapshot_files_hold(struct snapshot_files *files, int64_t step);
bool snapshot_files_are_preparing(const struct snapshot_files *files);
/* Makes an empty file, or returns NULL with an error. */
struct snapshot_file *snapshot_files_add(struct snapshot_files *files, enum storage_tier tier,
                                         struct error *error);
/* Returns whether a free file needs no new pages for so many bytes. Otherwise a thread reserves
 * them, and maps the file if the caller `reads` it. */
bool snapshot_file_prepare(struct snapshot_file *file, uint64_t bytes, bool reads);
/* Gives up the free files of all tiers but `kept`, which may be STORAGE_TIER_COUNT. So it does
 * with a file that somebody has removed, as systemd does at a logout. */
void snapshot_files_release(struct snapshot_files *files, enum storage_tier kept);
/* Maps all that the script has written. */
int snapshot_file_map(struct snapshot_file *file, uint64_t *file_bytes, struct error *error);

#endif
