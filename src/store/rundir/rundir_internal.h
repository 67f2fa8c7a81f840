/* rundir_internal.h - what the parts of rundir share: the handle, and bounded reading and atomic
 * writing of its files by name. Not for others. */
#ifndef STORE_RUNDIR_INTERNAL_H
#define STORE_RUNDIR_INTERNAL_H

#include <limits.h>
#include <time.h>

#include "file.h"
#include "rundir.h"

enum { RUNDIR_FILE_LIMIT_BYTES = 1 << 23 }; /* more than any file of ours ever needs */

struct rundir {
    char path[PATH_MAX]; /* absolute, of DIR/TASK */
    char task[RUNDIR_TASK_BYTES];
    int lock_fd;         /* -1: not the owner */
    bool shares_locks;   /* other hosts see the owner's lock (rundir_life.c) */
    time_t touched;      /* when the owner last touched the lock file, if locks are not shared */
    int events_fd;       /* -1: not open yet */
    int64_t incarnation; /* 0: neither claimed nor joined */
    int64_t start;       /* of mpirun, which the next claim is for; 0: whichever */
    char *kept;          /* lines for events.jsonl, with a newline before them */
    size_t kept_bytes;   /* 0: none waits */
    int64_t history_begin_ns, history_due_ns, history_step; /* these pace history.jsonl */
    uint32_t dropped;                                       /* lines that were too many to keep */
    bool made, made_base; /* this opening made DIR/TASK, and DIR */
};

/* Takes the lock that rundir_claim needs. With `create`, first makes a missing DIR/TASK and sets
 * rundir->made. Waits half a second for an owner that may be about to be refused. */
int rundir_own(struct rundir *rundir, bool create, struct error *error);

/* Returns whether the file system at `path` shows one host's locks to other hosts. */
bool rundir_shares_locks(const char *path);
/* Returns whether the task has a living owner although no lock is visible. has_locks says whether
 * the file system supports locks at all. */
bool rundir_owner_lives(const struct rundir *rundir, bool has_locks);
/* Releases the lock, so that every host sees the task as free at once. */
void rundir_let_go(struct rundir *rundir);

/* A run directory that this user may not write is bad input, and that is said. Returns the code. */
int rundir_judge_access(int code, struct error *error);

/* The whole file with a NUL behind it; *bytes is the caller's to free(). ONWARD_ERR_NOT_FOUND when
 * it is not there, ONWARD_ERR_CORRUPT when it is no file or larger than the limit. */
int rundir_read_bytes(const char *path, char **bytes, size_t *size, struct error *error);

/* A file of the run directory that holds one JSON object; *root is the caller's to json_decref. */
int rundir_read_json(const struct rundir *rundir, const char *name, json_t **root,
                     struct error *error);

/* Replaces a file of the run directory by root (stolen; NULL counts as out of memory), if the fence
 * (NULL: none) allows it once all is written. */
int rundir_write_json(const struct rundir *rundir, const char *name, json_t *root,
                      const struct fence *fence, struct error *error);

/* The same without sync, for what serves readers of the living task: the controller, which answers
 * failures within milliseconds, must not wait for a disk. */
int rundir_write_unsynced(const struct rundir *rundir, const char *name, json_t *root,
                          const struct fence *fence, struct error *error);
/* task.yaml: reads it, or creates it. */
int rundir_load_task(const char *path, struct task_record *record, struct error *error);
int rundir_save_task(const char *path, const struct task_record *record, struct error *error);

#endif
