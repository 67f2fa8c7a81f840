/* process.h - what all parts of the room share: the task, its phase, one lock, and warnings. */
#ifndef FILES_PROCESS_H
#define FILES_PROCESS_H

#include <stdatomic.h>
#include <sys/types.h>

#include "base/error.h"
#include "preload/files/path.h"

enum files_phase {
    FILES_INERT,
    FILES_FIRST_SETUP,    /* follows, and notes the shape of new names (alias.h) */
    FILES_FOLLOWING,      /* follows */
    FILES_REPEATED_SETUP, /* writes to the scratch tree, and hides what the task has created */
    FILES_REPEATING,      /* writes to the scratch tree */
    FILES_DETACHED        /* writes to a new scratch tree, until the process ends */
};

/* The steps of a start before its first note. */
enum { STEP_ROLLBACK = -2, STEP_SETUP = -1 };
#define STEP_END INT64_MAX /* The launcher acts behind all steps of a start. */

/* see job.h. The times are by the clock of the hosts. */
struct files_job {
    bool is_on, takes_new_inputs;
    bool keeps_made_inputs; /* see line.h */
    /* when the allocation and each of these began */
    int64_t begin_ns, script_ns, line_ns, step_ns, rank_ns;
    int64_t ended_ns; /* when the line has left its outputs; -1 once they are back */
    int64_t left_ns;  /* when that allocation has ended */
    int64_t skew_ns;  /* by which the file server's clock is ahead */
};

struct files_process {
    struct progress *progress; /* see family.h; NULL before onward_files_begin */
    enum files_phase phase;    /* as far as this process has caught up */
    int64_t step;
    int64_t start;
    int64_t task_begin_s; /* files from before this time are the user's originals */
    int rank, ranks;
    char candidate[160]; /* see onward_files_label_candidate; "" in a rank */
    pid_t pid;
    char host[HOST_NAME_MAX + 1];
    char run[PATH_MAX];
    char own[PATH_MAX];     /* RUN/files/START */
    char scratch[PATH_MAX]; /* RUN/files/START/scratch in a restoring start, or ""; see detach.h */
    char first_directory[PATH_MAX];
    char sandbox[PATH_MAX]; /* see sandbox.h; or "" */
    dev_t run_device;
    bool is_run_on_network;
    bool is_script;     /* see onward_files_begin_script */
    bool is_executed;   /* this is a program that a rank has executed */
    unsigned options;   /* enum onward_files_option */
    ino_t inherited[2]; /* the rank's standard output and error */
    struct files_job job;
    struct error error;
};

extern struct files_process files;

/* Calls of the C library pass through unchanged while this is positive. */
extern _Thread_local int files_suspended __attribute__((tls_model("initial-exec")));

/* The lock guards all state of the room, and suspends its holder. Unlocking restores errno to its
 * value at the time of locking. */
void files_lock(void);
void files_unlock(void);

/* Sets the paths and facts of the task and this host. Returns an enum onward_error. */
int files_describe_task(const char *run_directory);
/* Makes RUN/files. A failure shows when the first journal is written. */
void files_make_folder(void);

bool files_are_repeated(void);

/* Queues "PATH: TEXT" for onward_files_warning, once for each path. */
void files_warn(const char *path, const char *format, ...) __attribute__((format(printf, 2, 3)));
const char *files_next_warning(void);
void files_forget_warnings(void);

/* Returns whether a canonical path is followed. */
bool files_follow(const char *path);
/* The same for a path as the program spells it; true only means that it may be followed. */
bool files_may_follow(const char *path);
/* Returns whether only the path's name keeps it from being followed. */
bool files_has_foreign_name(const char *path);
void files_find_unfollowed(void);
void files_find_memory_folders(void);
bool files_is_cache_variable(const char *name);
/* A path and all below it are not followed from now on, or are so again. */
void files_leave_alone(const char *path, bool is_left);
/* Returns whether the path lies in a temporary file or folder that the script has made itself. */
bool files_is_scripts_temporary(const char *path);
/* Returns whether the path's parent is a directory for temporary files. */
bool files_is_temporary(const char *path);

#endif
