/* prepared.h - what a script's first setup has prepared, and a repeated one is to find.
 *
 * A file is *prepared* if the first setup has created it, if the task has not touched it since, and
 * if that setup has read it again or its name is that of a cache. A directory is prepared if it has
 * such a file, if nothing in it has been touched, and if it is not named as outputs are. */
#ifndef FILES_PREPARED_H
#define FILES_PREPARED_H

#include "preload/files/journal.h"
#include "preload/files/table.h"

struct prepared {
    struct table created; /* by the first setup */
    struct table wanted;  /* files, and the directories above them */
    struct table touched; /* after the first setup, and the directories above them */
};

/* The first setup opens this path to read it. The caller holds the lock. */
void prepared_read(const char *path);

/* Takes the entries before the note, in their order. Returns false if out of memory. */
bool prepared_add(struct prepared *prepared, const struct entry *entry);
/* Returns whether the first setup has left a file here that is gone now, as from a local disk. */
bool prepared_is_gone(const struct prepared *prepared, const char *path);
/* Adds an ENTRY_PREPARED for each prepared path. */
void prepared_list(const struct prepared *prepared, struct bytes *view);
void prepared_free(struct prepared *prepared);

#endif
