/* saved.h - the store of saved state: one way to list, search and prune the files of all levels.
 *
 * A level is one kind of file, and is known by its names. On a host, in a directory that only the
 * user can enter (RUN is the run directory's number, which keeps two tasks of one name apart):
 *
 *     LOCALDIR/onward-UID/TASK.RUN/i2.XXXXXX.state                                   slots
 *                                  step-00000120.r003-of-004.i0002.e0007.h5          shard
 *                                  step-00000120.r003-of-004.i0002.e0007.partner.h5  partner
 *                                  i2.PID.trace                                      trace
 *                                  i2.r003.1.snapshot                                snapshot
 * In the run directory:
 *
 *     ckpt/step-00000120.h5                                                          checkpoint
 *          step-00000120.failed                                                      mark
 *          step-00000120.shards                                                      folder
 *          step-00000120.shards/r003-of-004.i0002.e0007.h5                           piece
 *
 * A file is unfinished while its name has a further ending ".tmp-...". Each level has its own
 * format: local.h, copy.h, trace.h and checkpoint.h. Functions return enum onward_error. */
#ifndef STORE_SAVED_H
#define STORE_SAVED_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"

enum saved_level {
    SAVED_SLOTS = 1 << 0,
    SAVED_SHARD = 1 << 1,
    SAVED_PARTNER = 1 << 2,
    SAVED_TRACE = 1 << 3,
    SAVED_CHECKPOINT = 1 << 4,
    SAVED_MARK = 1 << 5,
    SAVED_FOLDER = 1 << 6,
    SAVED_PIECE = 1 << 7,    /* any name: ask for this level only inside a folder */
    SAVED_SNAPSHOT = 1 << 9, /* A rank writes into it. Its shard is a hard link to it. */
    SAVED_COPIES = SAVED_SHARD | SAVED_PARTNER,
    SAVED_ON_HOST = SAVED_SLOTS | SAVED_COPIES | SAVED_TRACE | SAVED_SNAPSHOT,
    SAVED_UNFINISHED = 1 << 8 /* no level: adds the unfinished files of the levels to a list */
};

enum { COPY_NAME_BYTES = 128, SAVED_MAX_SHARDS = 65536 };

#define SAVED_HOME_SUFFIX ".home" /* ends the name of the link in local_strays.h */

/* A task's directory on a host. If `task` is NULL, the place is `directory` itself. */
struct saved_place {
    const char *directory;
    const char *task;
    uint64_t run;
};

/* Which shard of which state. A field is 0 if the level's names do not tell it. */
struct copy_id {
    int64_t incarnation, epoch, step;
    uint32_t shard, shard_count;
    uint32_t is_partner; /* 1: received from another host; 32 bits wide to avoid padding */
    uint32_t is_unread;  /* 1: the member that lists this copy could not read it */
};

struct saved_file {
    struct copy_id id;
    unsigned level;
    bool is_unfinished;
    bool is_unowned; /* for saved_prune: no living member holds the lock of these slots */
    char name[NAME_MAX + 1];
};

/* Returns 1 if a is newer than b, -1 if it is older, and otherwise 0. States are ranked by
 * incarnation, then step, then epoch. */
int saved_compare(const struct copy_id *a, const struct copy_id *b);
/* Returns whether the copy is older than the given epoch of the given incarnation. */
bool copy_is_before(const struct copy_id *id, int64_t incarnation, int64_t epoch);
/* Returns whether the copy is of the given incarnation, and of a later step. */
bool copy_is_ahead(const struct copy_id *id, int64_t incarnation, int64_t step);
/* Writes the name of a shard's or a partner's copy, of up to COPY_NAME_BYTES. */
void copy_name(char *name, const struct copy_id *id);
/* Returns whether `name` belongs to one of the levels, and fills in *file then. */
bool saved_parse(const char *name, unsigned levels, struct saved_file *file);

/* These write a path of up to PATH_MAX bytes. With `make`, the directories of a host are created,
 * and any that other users can access are refused. */
int saved_directory(const struct saved_place *place, bool make, char *path, struct error *error);
int saved_path(const struct saved_place *place, const char *name, char *path, struct error *error);
/* Opens a regular file of this user for reading. For anything else, returns -1 and sets errno. */
int saved_open(const char *path);

struct saved_list {
    struct saved_file *files; /* newest first */
    uint32_t count;
};
/* Lists the files of the levels. A missing directory has none. The caller frees list->files, which
 * after ONWARD_ERR_IO holds the files that could be read. */
int saved_list(const struct saved_place *place, unsigned levels, struct saved_list *list,
               struct error *error);

struct saved_search {
    unsigned levels;
    /* Checks one file, by the level's format. */
    int (*check)(void *context, const struct saved_file *file, struct error *problem);
    /* Takes the outcome of a file's last check. Returns whether the search goes on. */
    bool (*take)(void *context, int code, struct error *problem);
    void *context;
    void (*wait)(void); /* pauses before a second try; NULL: nothing is tried twice */
};
/* Checks the files, newest first. A read that fails with ONWARD_ERR_IO is tried once more, because
 * an older state would lose steps. Only the first such try pauses, since all members are waiting.
 * Returns the outcome of listing the directory. */
int saved_search(const struct saved_place *place, const struct saved_search *search,
                 struct error *error);

typedef bool saved_is_old(void *context, const struct saved_file *file);
/* Removes the files of the levels that is_old selects, or all if is_old is NULL. Unfinished files
 * are offered too. Returns the first error. */
int saved_prune(const struct saved_place *place, unsigned levels, saved_is_old *is_old,
                void *context, struct error *error);
/* Removes a copy, and the file on the local disk if `path` is a link to one. Returns as unlink. */
int saved_unlink(const char *path);
/* Removes all files of the levels from a host and its local disk, and the directories that are
 * empty then. */
void saved_clear(const struct saved_place *place, unsigned levels);
/* Removes the directories TASK.RUN and onward-UID above `path`, if they are empty. */
void saved_remove_empty(const char *path);
/* Returns the space that the files of all levels take, without those on the local disk. */
uint64_t saved_bytes(const struct saved_place *place);

#endif
