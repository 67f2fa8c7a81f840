/* rundir.h - the run directory of a task, all but its HDF5 files: its owner, record, status,
 * members and events. See also rundir_request.h and rundir_completion.h.
 *
 *     DIR/TASK/task.yaml        as started            lock             held by the owner
 *              status.json      replaced atomically   incarnation.json the newest one
 *              events.jsonl     append only           complete.json    the completion record
 *              history.jsonl    append only           metrics.jsonl    by the Python module
 *              members.json     at each epoch         logs/            one file a member
 *              requests/        operator requests     options.yaml     as started
 *              outcome.json     the status's texts, which other users must not read
 *              ckpt/ result.h5  see checkpoint.h and result.h
 *
 * Every file that is not append-only is written to a temporary name, synced and renamed, so that a
 * reader sees the old or the new one, never a part. Functions return enum onward_error. */
#ifndef STORE_RUNDIR_H
#define STORE_RUNDIR_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"
#include "base/message.h"
#include "base/texts.h"
#include "store/io/file.h"
#include "store/rundir/task_kind.h"

/* An empty file by which a program says that it has refused to use the stored state. */
#define RUNDIR_REFUSED "refused"

enum {
    RUNDIR_TASK_BYTES = 64, /* includes the NUL */
    /* From this step_count on, the task has no steps, and `step` counts seconds. */
    RUNDIR_ENDLESS_STEPS = 1000000000,
    RUNDIR_METRICS = 8,
    RUNDIR_SLOW_WORKERS = 8, /* the most that the status names */
    RUNDIR_METRIC_NAME_BYTES = 32,
    RUNDIR_HOST_BYTES = 256,
    RUNDIR_HOSTS_BYTES = 4096 /* the size of a request's host list */
};

struct record_field;
struct rundir;

/* Which checkpoints are kept. */
struct task_keep {
    uint32_t newest; /* how many of the newest */
    int64_t every;   /* also one for every so many steps, or 0 */
    char *best;      /* also the best by a metric: NAME:min or NAME:max */
};

struct task_copies {
    char *directory;     /* the absolute path where each host keeps its copies */
    char *host_failures; /* auto or N; unset means auto */
};

struct task_lost_hosts {
    double wait_s;      /* how long to wait for hosts when there are too few */
    char *health_check; /* the command that tests a host; unset means none */
};

/* The options for a "plain" program, which does not use libonward. */
struct task_plain {
    char *restart_command, *restart_file, *done_file;
    char *final_statuses; /* N,...: a program that ends with one of them is not started again */
};

/* task.yaml: all that `onward resume` needs to start the task again. An unset text is "" or NULL.
 */
struct task_record {
    char *task;
    char *program; /* the name of its kind; see task_kind.h */
    char **arguments;
    uint32_t argument_count;
    char *config;    /* the absolute path of the trainer's config */
    char *directory; /* the absolute working directory of the newest start */
    uint32_t workers, min_workers, max_workers, spares;
    uint32_t subtask_count; /* 0 until the program reports it */
    int64_t step_count;     /* -1 until the program reports it */
    char *checkpoint;       /* auto, N or Ts */
    struct task_keep keep;
    char *hosts; /* NAME[:SLOTS],...; unset means this machine */
    char *agent; /* the command that reaches another host, such as ssh */
    struct task_copies copies;
    char *replace;  /* none, spare or spawn */
    char *recovery; /* in-place (the default) or restart */
    char *verify;   /* auto (the default), off or N */
    struct task_lost_hosts lost_hosts;
    struct task_plain plain;
    struct texts mpirun;  /* the options of mpirun that `onward run` was given */
    struct texts options; /* options.yaml: kept options without a field, as --NAME=VALUE */
    char *created;        /* RFC 3339 */
    char *version;        /* onward's version */
};

/* A task ID consists of letters, digits and . _ -, and does not start with . or -. */
int rundir_check_task(const char *task, struct error *error);

/* Finds the absolute path of DIR: `directory` if not NULL or empty, else $ONWARD_DIR, else
 * ./onward-runs. */
int rundir_base(const char *directory, char *path, size_t path_bytes, struct error *error);
/* Makes that folder. One with the default name gets a .gitignore. */
int rundir_make_base(const char *base, struct error *error);

/* Opens DIR/TASK. With a record, missing directories and task.yaml are created; without one, a
 * missing task is ONWARD_ERR_NOT_FOUND. The task.yaml of another task is ONWARD_ERR_OTHER_TASK. A
 * different subtask_count or step_count is ONWARD_ERR_INPUT. Neither error changes anything. */
int rundir_open(const char *base, const char *task, const struct task_record *record,
                struct rundir **rundir, struct error *error);
/* rundir_open for a launcher: takes ownership (see rundir_claim) before reading anything. If two
 * launchers start at once, one gets ONWARD_ERR_IN_USE and changes nothing. */
int rundir_open_owned(const char *base, const char *task, const struct task_record *record,
                      struct rundir **rundir, struct error *error);
/* Undoes a refused start: removes the run directory if this handle created it and no event was
 * logged. Only rundir_close may follow. NULL is allowed. */
void rundir_discard(struct rundir *rundir);
/* Lets rundir_discard undo a start that has logged events, too. NULL is allowed. */
void rundir_forget_events(const struct rundir *rundir);
void rundir_close(struct rundir *rundir); /* drops the ownership too; NULL is allowed */

/* Whether a run directory of any task is at path. */
bool rundir_is_at(const char *path);

const char *rundir_path(const struct rundir *rundir); /* absolute path of DIR/TASK */
int rundir_read_task(const struct rundir *rundir, struct task_record *record, struct error *error);
/* Returns whether the record is that of a script, or of a program with onward_world.h. */
bool task_record_has_fixed_ranks(const struct task_record *record);
bool rundir_has_fixed_ranks(const struct rundir *rundir);
/* Returns whether the site's launcher starts the task's ranks. */
bool task_record_has_job_step(const struct task_record *record);
/* For a job step of `onward mpirun', returns the index of the program among the arguments. Else 0.
 */
uint32_t task_record_find_mpirun_program(const struct task_record *record);
/* Adds record->options, which rundir_read_task leaves empty. A task need not have any. */
int rundir_read_options(const struct rundir *rundir, struct task_record *record,
                        struct error *error);
/* Gives a number that identifies this run directory across incarnations. A directory that is
 * removed and created again gets a new number. */
int rundir_number(const struct rundir *rundir, uint64_t *number, struct error *error);
/* Stores the counts that the program reported in task.yaml. A subtask_count of 0 or a step_count of
 * -1 keeps the stored value. */
int rundir_update_task(const struct rundir *rundir, uint32_t subtask_count, int64_t step_count,
                       struct error *error);
/* Stores the program, arguments, options of mpirun, config and directory of record in task.yaml, so
 * that a resume goes on where the task was started last. */
int rundir_update_command(const struct rundir *rundir, const struct task_record *record,
                          struct error *error);
void task_record_clear(struct task_record *record);
/* Returns where struct task_record holds this key of task.yaml, or NULL for an unknown key. */
const struct record_field *task_record_field(const char *key);
const struct task_kind *task_kind_of(const struct task_record *record);
/* Returns an option's value from the arguments of a task whose member starts commands. The result
 * is "" for an option without a value, and NULL for an absent option. */
const char *task_record_option(const struct task_record *record, const char *name);
/* Returns that value as a number from 0 to INT32_MAX, or else `otherwise`. */
double task_record_number(const struct task_record *record, const char *name, double otherwise);

/* USER,...: the names or numbers of the colleagues whose tasks and requests onward acts on. */
#define RUNDIR_TRUST_VARIABLE "ONWARD_TRUST"
/* Returns ONWARD_ERR_INPUT unless the run directory and its record belong to this user, to root or
 * to such a colleague. Taking ownership includes this check. */
int rundir_check_trust(const struct rundir *rundir, struct error *error);
/* If any colleague is trusted, lets the directory's group leave requests. */
void rundir_admit_colleagues(const struct rundir *rundir);

/* Makes this process the task's owner, and starts the next incarnation. Each further call starts
 * another one. The owner's lock ends with its process or host. ONWARD_ERR_IN_USE names another
 * living owner. ONWARD_ERR_FENCED means that another launcher took over since the last call. */
int rundir_claim(struct rundir *rundir, int64_t *incarnation, struct error *error);
/* The newest incarnation that was started here; 0: none. */
int rundir_newest_incarnation(const struct rundir *rundir, int64_t *incarnation,
                              struct error *error);
/* Whether a living process owns the task; never waits, changes nothing. */
int rundir_is_owned(const struct rundir *rundir, bool *owned, struct error *error);
/* Returns whether the file system at `path` shows one host's locks to other hosts. */
bool rundir_shares_locks(const char *path);
/* Releases the lock, so that every host sees the task as free at once. */
void rundir_let_go(struct rundir *rundir);
/* Shows that the owner is alive, for hosts that cannot see its lock. Call at least every 30 s. */
void rundir_live(struct rundir *rundir);
/* Reads the host name and process ID of the last owner, which may be dead by now. host needs
 * RUNDIR_HOST_BYTES. */
int rundir_read_owner(const struct rundir *rundir, char *host, int64_t *pid, struct error *error);
/* Ties the next claim to one start of mpirun, numbered from 1. Members of an abandoned start of the
 * same incarnation then cannot join. */
void rundir_name_start(struct rundir *rundir, int64_t start);
/* Names a successor's term of the lease. The successor's first claim fails after a later term. */
void rundir_name_term(struct rundir *rundir, int64_t term);
/* Lets a member write under the incarnation that its launcher claimed. `start` is the number of the
 * member's mpirun, or 0. Returns ONWARD_ERR_FENCED if the claim was for another start. */
int rundir_join(struct rundir *rundir, int64_t incarnation, int64_t start, struct error *error);
/* Adds {HOST: true}, the hosts that the owner's incarnation has lost, to its claim. */
int rundir_fence_hosts(const struct rundir *rundir, json_t *hosts, struct error *error);
/* Returns ONWARD_ERR_FENCED if a newer incarnation has started, or if this host is fenced. Call it
 * before each commit. Any thread may call it, except during a claim, join or close. */
int rundir_check_fence(const struct rundir *rundir, struct error *error);
/* Wraps rundir_check_fence for the writers of file.h. The fence borrows rundir. */
struct fence rundir_fence(const struct rundir *rundir);

struct run_metric {
    char name[RUNDIR_METRIC_NAME_BYTES];
    double value;
};

/* A checkpoint that is still being copied. */
struct run_flight {
    int64_t step;
    uint64_t bytes; /* the memory that all workers hold for it; 0 if nothing is being copied */
};

/* The newest copies of the ranks' own states. A step is -1 if there is no such copy. */
struct run_copies {
    bool are_known;
    int64_t own_step;  /* This copy outlives all processes. */
    int64_t sent_step; /* This one outlives a host. */
};

/* The steps that a failure would lose now. */
struct run_risk {
    bool is_known;
    uint32_t process_steps, host_steps;
};

struct run_flights {
    struct run_flight partner; /* to the memory of another host */
    struct run_flight shared;  /* to the run directory */
};

struct run_pace {
    double progress;    /* 0 to 1 */
    double eta_s;       /* negative if unknown */
    double steps_per_s; /* a recent average */
};

/* The time between checkpoints, and the measurements that determine it. */
struct run_interval {
    double seconds; /* 0 if checkpoints are not taken by time */
    char reason[160];
    double cost_s;     /* how long a checkpoint delays the steps; 0 until measured */
    uint32_t failures; /* the failures that changed the lineup during observed_s */
    double observed_s; /* the running time of all incarnations */
};

struct run_slow_worker {
    uint32_t member, rank, subtasks;
    double factor; /* it needs so many times as long as the others */
    char host[64];
};

struct run_slow {
    uint32_t count;   /* may be more than the list holds */
    uint32_t removed; /* members that are drained for now, because they were slow */
    double cost;      /* steps are longer by this part: 0.2 is a fifth */
    struct run_slow_worker list[RUNDIR_SLOW_WORKERS];
};

/* status.json: the current state of a task. */
struct run_status {
    char task[RUNDIR_TASK_BYTES];
    char state[16]; /* such as running, complete, stopped or failed */
    char time[40];  /* RFC 3339; rundir_write_status writes the current time instead */
    int64_t incarnation, epoch, step, step_count;
    int64_t checkpoint_step; /* -1 if there is no checkpoint */
    struct {
        uint32_t workers, members, losses;
        uint32_t least_workers; /* --min, or more if the program needs more */
        bool keeps_shards;      /* no worker may leave without a checkpoint */
    };
    struct { /* the members outside of the lineup */
        uint32_t spares, draining;
        uint32_t vacant; /* relays without a program */
    };
    bool spawns_barred; /* slots are free, but no member can be spawned there */
    struct run_pace pace;
    struct run_slow slow;
    struct run_interval interval;
    struct run_flights in_flight;
    struct run_risk at_risk;
    double stop_in_s; /* the time until the task stops for its time limit; negative: never */
    double detect_s;  /* a member that is silent for so long is lost; 0: no detection */
    char host[RUNDIR_HOST_BYTES]; /* the controller's host */
    int64_t pid;                  /* the controller's process */
    int64_t exit_code;            /* the launcher's exit status; -1 while the task runs */
    char text[256];               /* why the task ended */
    char told[256];               /* the same in the words of a user with fixed ranks, or "" */
    uint32_t metric_count;
    struct run_metric metrics[RUNDIR_METRICS];
};
/* Only the newest incarnation can write the status. */
int rundir_write_status(struct rundir *rundir, const struct run_status *status,
                        struct error *error);
int rundir_read_status(const struct rundir *rundir, struct run_status *status, struct error *error);
/* Adds a line to history.jsonl if one is due. */
void rundir_write_history(struct rundir *rundir, const struct run_status *status);
/* Returns the object of status.json. Returns NULL if memory runs out or a text is not UTF-8. */
json_t *rundir_encode_status(const struct run_status *status);
/* Returns the metrics as a JSON object {NAME: VALUE}. */
json_t *rundir_encode_metrics(const struct run_status *status);

/* An entry of members.json, which is replaced when an epoch opens. */
struct run_member {
    uint32_t member;
    int32_t rank;                 /* -1 for a member outside the lineup */
    bool is_controller;           /* also true for a worker that took over */
    char role[16];                /* worker, spare, vacant, draining or controller */
    char host[RUNDIR_HOST_BYTES]; /* the result of gethostname */
    int64_t pid;                  /* of the program; of the relay while it is vacant */
    int64_t relay_pid;            /* 0: the member is no relay */
    int64_t epoch;                /* the epoch in which the member joined */
    bool has_mpi_rank;            /* false for a spawned member */
    int32_t mpi_rank;             /* among the processes that mpirun has started */
};
struct run_members {
    int64_t incarnation, epoch;
    uint32_t count;
    struct run_member *list; /* in the order of registration */
    json_t *drained_hosts;   /* [NAME]: drained hosts that have no members; or NULL */
    /* {NAME: HOST} for hosts whose name in the task's list differs from their own; or NULL */
    json_t *host_names;
};
/* Does not sync the file. Writes the incarnation of rundir, not that of members. */
int rundir_write_members(struct rundir *rundir, const struct run_members *members,
                         struct error *error);
/* The caller clears members, also after a failure. */
int rundir_read_members(const struct rundir *rundir, struct run_members *members,
                        struct error *error);
void run_members_clear(struct run_members *members);
/* Returns the array "members" of members.json, or NULL on failure. */
json_t *run_members_encode(const struct run_members *members);
/* Returns an object whose keys are the members' hosts, in order. The caller releases it. */
json_t *run_members_hosts(const struct run_members *members);

/* Appends one line to events.jsonl with one write: {"time","incarnation","epoch","step","event"}
 * and what `extra` holds (an object, borrowed; may be NULL). event is one of start registered epoch
 * lost ended joined drained spawned restore leave relaunch checkpoint request warning complete
 * failed stopped slow shares heavy. An event that cannot be written returns an error and is kept.
 * The next successful write of an event or status also writes the kept events. */
int rundir_event(struct rundir *rundir, const char *event, int64_t epoch, int64_t step,
                 json_t *extra, struct error *error);
/* Returns the keys "text", "message" and "fields" for such an event, as a new object. */
json_t *rundir_encode_message(const struct user_message *message);

/* The two halves of rundir_event, for an event that travels to the log's writer. The first returns
 * a new reference, or NULL. The second borrows the event. */
json_t *rundir_make_event(const struct rundir *rundir, const char *event, int64_t epoch,
                          int64_t step, json_t *extra);
int rundir_log(struct rundir *rundir, json_t *event, struct error *error);
/* From now on each event that this handle logs is also kept for rundir_take_events. */
void rundir_remember_events(struct rundir *rundir);
/* Returns the events since the call before, which the caller releases. NULL: none are remembered.
 */
json_t *rundir_take_events(struct rundir *rundir);

/* Writes the events that could not be written when they came. */
int rundir_write_kept(struct rundir *rundir, struct error *error);

/* Returns whether waiting may help: the file system is full, read-only or unreachable. */
bool rundir_may_recover(const struct error *error);
/* Tests the run directory by writing and removing a small file. */
int rundir_try_write(const struct rundir *rundir, struct error *error);

/* The losses and the newest epoch that the event log already records for this incarnation. */
struct run_told {
    uint32_t *losses; /* member IDs; the caller frees them, also after a failure */
    uint32_t loss_count;
    uint32_t lost_ever; /* the members lost over all incarnations */
    int64_t epoch;      /* 0 if no epoch is logged */
};
int rundir_read_told(const struct rundir *rundir, struct run_told *told, struct error *error);

#endif
