/* mirror.h - keeps a task's outputs where its job script and the end of an allocation cannot harm
 * them. The *mirror* is as new as the newest note, so a rollback can begin from it.
 *
 *     the output lies                 the mirror has
 *     on a shared disk                a hard link, and a copy if the script may empty the file
 *     on a node's own disk            a copy
 *     in a shared folder of the job   a hard link outside of that folder, or else a copy
 *
 * The calls do nothing outside of a batch job. The caller holds the lock. */
#ifndef FILES_MIRROR_H
#define FILES_MIRROR_H

#include "preload/files/mirror_index.h"

/* These flags tell what has happened to a path. They share a word with enum output_flag. */
enum mirror_change {
    MIRROR_REWRITTEN = 1 << 8, /* The file has not only grown. */
    MIRROR_TREE = 1 << 9,      /* A directory may have come with files. */
    MIRROR_SETUP = 1 << 10,    /* On a node's own disk the file may be staged data. */
    MIRROR_CREATED = 1 << 11,
    MIRROR_UNLINKED = 1 << 12,   /* A file with a copy loses its link. */
    MIRROR_NEEDS_COPY = 1 << 13, /* also if the file is large */
};

enum { MIRROR_SMALL_BYTES = 4 << 20 };

/* These name a path for the next update. */
void mirror_add(const char *path, unsigned flags);
void mirror_add_entry(enum entry_kind kind, const char *path, const char *other, bool is_setup);
/* The same for an output of the index, whose copy this process takes over. */
void mirror_adopt(const char *path, const struct output *output, unsigned flags);

void mirror_update(void);
/* Updates a rank's outputs and those of its children. `record` has the active files. */
void mirror_note(const struct bytes *record);

/* Returns whether only a copy would outlast the allocation. Such a file may be staged data. */
bool mirror_is_on_jobs_disk(const char *path);
/* Makes a blob of the mirror's copy, if that has the file's present bytes. */
bool mirror_lend(const char *path, const char *blob);
/* Returns the size that the script had given the file before the task wrote to it, or -1. */
int64_t mirror_given_size(const struct output *output);
/* Returns whether the file at `path` has the bytes that the script had given it. */
bool mirror_has_given_bytes(const struct output *output, const char *path, int64_t size);
/* Notes that size. Call this before the line changes the file. A large file that the line removes
 * or replaces gets no such note, since its successor would then need a copy. */
void mirror_look_for_given(const char *path, bool is_removed);
/* Returns whether the file begins with the copy, as far as the copy's last bytes tell. */
bool mirror_has_grown(const char *path, const char *copy, int64_t copy_size);

/* Forgets the present task. */
void mirror_close(void);

#endif
