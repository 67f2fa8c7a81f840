/* mappings.h - the files that this process has mapped for writing. */
#ifndef FILES_MAPPINGS_H
#define FILES_MAPPINGS_H

#include "preload/files/path.h"

struct mapping {
    char *begin;
    size_t length;
    int64_t offset;
    char path[PATH_MAX];
};

/* Calls `visit` for each shared, writable mapping of a file that still has its name. */
void mappings_visit(void (*visit)(struct mapping *));
/* Lets the same addresses show the file at `place`. Unless `is_shared`, no write reaches it. */
bool mapping_move(const struct mapping *mapping, const char *place, bool is_shared);

/* Keeps writes from reaching the real file at `path`: the mapping moves
 * to the scratch tree, or becomes private if the file is large. The caller holds the lock. */
void mapping_protect(const struct mapping *mapping, const char *path);
/* The same for all mappings of a descriptor's file. */
void mappings_protect(int fd, const char *path);
/* The mappings that have become private are shared again. */
void mappings_share_again(void);

#endif
