/* journal.h - entries: what a process is about to do to a file, so that it can be undone.
 *
 * Each process appends to its own journal, RUN/files/START/journal.RANK.*, before it acts. A
 * record of onward_files_note and a start's view are lists of entries too. An entry is a struct
 * entry_head and two strings. The first entry of each list is ENTRY_HOME.
 *
 * A *blob* is a file in the run directory that holds bytes which a user's file has lost. */
#ifndef FILES_JOURNAL_H
#define FILES_JOURNAL_H

#include "preload/files/process.h"

/* The numbers are stored. */
enum entry_kind {
    ENTRY_HOME = 1, /* path: the run directory. start, step: of a note. number: task_begin_s */
    /* In journals: */
    ENTRY_CREATE, /* path does not exist yet. other: the shape of its name (alias.h).
                   * number: 1 if a script creates it to append */
    ENTRY_LENGTH, /* path has `number` bytes, and may grow */
    ENTRY_PATCH,  /* the blob `other` has the bytes of path from offset `number` on */
    ENTRY_WHOLE,  /* the blob `other` has all bytes of path */
    ENTRY_MOVE,   /* path is renamed to `other`, which may be a blob */
    ENTRY_RMDIR,  /* the directory path, of mode `number`, is removed */
    ENTRY_ROLLED, /* the files are now as at the note of start `other` and step `number` */
    /* In records, with ENTRY_LENGTH: */
    ENTRY_POSITION, /* a descriptor of path stands at `number`. other: see stamp_take_end */
    ENTRY_OPAQUE,   /* path is open in a library that holds a part of it in memory */
    /* In the journals of scripts: */
    ENTRY_BASE,   /* the task begins anew, and the files of earlier starts are originals now */
    ENTRY_APPEND, /* the process has appended from offset `number` on; see appends.h */
    ENTRY_READ,   /* the first setup reads path, which is younger than the task */
    ENTRY_OUTPUT, /* path is still open for writing at the end of the first setup */
    /* In views: */
    ENTRY_PREPARED, /* see prepared.h */
    /* In a batch job: */
    ENTRY_INPUT,  /* in journals; see made_inputs.h */
    ENTRY_HOST,   /* in records: `host` is the rank's */
    ENTRY_LEADER, /* in views: rank `number` puts back the own disk of `rank` */
    ENTRY_KEPT,   /* see mirror_index.h */
    /* For a script's waypoints; see past.h: */
    ENTRY_WAYPOINT, /* in records: when the rank has passed the waypoint `number` */
    ENTRY_SIZE,     /* in journals: path is open at a waypoint, and has `number` bytes */
    ENTRY_CHANGED,  /* in views: the task has changed path since its setup */
    ENTRY_PAST,     /* in views: `other` says what path was at the waypoint `number` */
    /* In journals; see stamps.h: */
    ENTRY_FOUND,   /* path has the stamp `other`, and is about to change */
    ENTRY_LEFT,    /* path has the stamp `other`. number: 1 if the change built on what it had */
    ENTRY_RESTORE, /* in journals: `number` is an enum restore_stage */
    ENTRY_DOUBT,   /* in records: `other` says why a restore of this note cannot put path back */
    ENTRY_LOCK     /* in journals: `number` is an enum lock_kind; see locks.h */
};

enum { MOVES_DIRECTORY = 1 }; /* as the number of an ENTRY_MOVE */
enum restore_stage { RESTORE_BEGUN, RESTORE_ARRIVED, RESTORE_FAILED, RESTORE_TAKEN_BACK };

struct entry_head {
    uint32_t kind, path_bytes, other_bytes;
    int32_t rank;
    uint64_t host; /* a hash of the host's name if only that host has the file, or 0 */
    int64_t start, step, time_ns, number;
};

struct entry {
    struct entry_head head;
    char *path, *other;
};

struct entries {
    struct entry *at;
    size_t count;
};

struct journal_place {
    ino_t inode;
    off_t offset;
};

struct bytes {
    char *data;
    size_t size, room;
    bool has_failed; /* for lack of memory */
};

void bytes_append(struct bytes *bytes, const void *data, size_t size);
/* Replaces the bytes by those of a file. A zero follows them. Returns false, with errno. */
bool bytes_read(struct bytes *bytes, const char *path);
bool entry_changes_file(enum entry_kind kind);
struct entry_head entry_head(enum entry_kind kind, int64_t number);
void entry_encode(struct bytes *bytes, struct entry_head head, const char *path, const char *other);
/* Empties `bytes`, and begins a list. */
void entries_begin(struct bytes *bytes);

/* These append to `entries`, and return an enum onward_error. If the run directory has been moved
 * together with the working directory, the paths are moved too. A torn last entry is left out. */
int entries_parse(struct entries *entries, const void *bytes, size_t size, const char *source);
int entries_read(struct entries *entries, const char *path);
/* Orders them by start and step. Between two notes only the clocks can order the entries of
 * different processes. */
void entries_sort(struct entries *entries);
void entries_free(struct entries *entries);
/* Makes the file RUN/files/START/NAME appear whole. Returns an enum onward_error. */
int entries_publish(const char *name, const void *bytes, size_t size);

/* Returns a time behind this process's entries so far, and before its later ones. */
int64_t journal_next_time_ns(void);
int64_t journal_newest_time_ns(void);
/* Appends to this process's journal. A failure is a warning that names `path`. */
bool journal_add(enum entry_kind kind, const char *path, const char *other, int64_t number);
/* The same in a second journal, for which no file server is awaited. journal_amend overwrites the
 * first bytes of `other`, and returns false if this process has not written that entry. */
bool journal_add_amendable(enum entry_kind kind, const char *path, const char *other,
                           int64_t number, struct journal_place *place);
bool journal_amend(const struct journal_place *place, const char *text);
/* Adds an entry with that time to the second journal. The newest entry stays what it was. */
bool journal_add_stamp(enum entry_kind kind, const char *path, const char *stamp, int64_t number,
                       int64_t time_ns);
void journal_sync_amendable(void);
/* Takes back the newest entry, whose operation has failed. */
void journal_retract(void);
/* A *mark* is an empty file or directory that the newest entry has created, if this thread has
 * hardly computed since. The first call needs no lock. The second takes the mark's entry back. */
bool journal_may_have_mark(void);
void journal_spare_mark(void);
/* An executed program such as touch ends. Its mark counts as the rank's for a moment. */
void journal_pass_mark(void);
bool journal_is_own(ino_t inode);
/* The next entry begins a new journal. For a forked child. */
void journal_close(void);
/* Returns the field `host` for an entry about this path. */
uint64_t entry_host(const char *path);
/* Returns whether the entry's file can be reached from this host. */
bool entry_is_reachable(const struct entry *entry);

#endif
