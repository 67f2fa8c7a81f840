/* rundir_internal.h - the handle and the file helpers, private to this folder. */
#ifndef STORE_RUNDIR_INTERNAL_H
#define STORE_RUNDIR_INTERNAL_H

#include <limits.h>
#include <time.h>

#include "store/io/file.h"
#include "store/rundir/rundir.h"

enum { RUNDIR_FILE_LIMIT_BYTES = 1 << 25 }; /* twice a members.json with the most ranks */

struct rundir {
    char path[PATH_MAX]; /* absolute, of DIR/TASK */
    char task[RUNDIR_TASK_BYTES];
    int lock_fd;         /* -1: not the owner */
    bool shares_locks;   /* other hosts see the owner's lock (rundir_life.c) */
    time_t touched;      /* when the owner last touched the lock file, if locks are not shared */
    json_t *unread;      /* see rundir_remember_events; NULL: none are remembered */
    int64_t incarnation; /* 0: neither claimed nor joined */
    int64_t start;       /* see rundir_name_start; 0: any start */
    int64_t term;        /* see rundir_name_term */
    char *kept;          /* unwritten lines for events.jsonl, after a newline */
    size_t kept_bytes;   /* 0 if all events are written */
    int64_t history_begin_ns, history_due_ns, history_step; /* these pace history.jsonl */
    uint32_t dropped;                                       /* lines that were too many to keep */
    bool made, made_base; /* this handle created DIR/TASK, and DIR */
};

/* Takes the lock that rundir_claim needs. With `create`, first makes a missing DIR/TASK and sets
 * rundir->made. Waits half a second for an owner that may be about to be refused. */
int rundir_own(struct rundir *rundir, bool create, struct error *error);

/* Returns whether the task has a living owner although no lock is visible. has_locks says whether
 * the file system supports locks at all. */
bool rundir_owner_lives(const struct rundir *rundir, bool has_locks);

/* If the request at `path` is a stranger's, names that user and the remedy. Else gives "". */
enum { RUNDIR_STRANGER_BYTES = 320 };
int rundir_check_asker(const struct rundir *rundir, const char *path,
                       char stranger[RUNDIR_STRANGER_BYTES], struct error *error);

/* Turns a permission error into ONWARD_ERR_INPUT with advice. Returns the resulting code. */
int rundir_judge_access(int code, struct error *error);

/* Reads a whole file and appends a NUL; the caller frees *bytes. A missing file is
 * ONWARD_ERR_NOT_FOUND. An oversized or special file is ONWARD_ERR_CORRUPT. */
int rundir_read_bytes(const char *path, char **bytes, size_t *size, struct error *error);

/* Reads a file that holds one JSON object. The caller releases *root. */
int rundir_read_json(const struct rundir *rundir, const char *name, json_t **root,
                     struct error *error);

/* Replaces a file atomically, and releases root; a NULL root counts as out of memory. The fence, if
 * not NULL, is checked just before the rename. */
int rundir_write_json(const struct rundir *rundir, const char *name, json_t *root,
                      const struct fence *fence, struct error *error);

/* As rundir_write_json, but without a sync. The controller must answer failures within
 * milliseconds, so it cannot wait for a disk. */
int rundir_write_unsynced(const struct rundir *rundir, const char *name, json_t *root,
                          const struct fence *fence, struct error *error);
int rundir_load_task(const char *path, struct task_record *record, struct error *error);
int rundir_save_options(const char *run, const struct task_record *record, struct error *error);
int rundir_save_task(const char *path, const struct task_record *record, struct error *error);

#endif
