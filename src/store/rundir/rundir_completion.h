/* rundir_completion.h - complete.json, the record that a task is complete. Only the newest
 * incarnation can write it. */
#ifndef STORE_RUNDIR_COMPLETION_H
#define STORE_RUNDIR_COMPLETION_H

#include "store/rundir/rundir.h"

struct run_completion {
    int64_t incarnation, epoch, step;
    double seconds;
};
int rundir_write_completion(struct rundir *rundir, const struct run_completion *completion,
                            struct error *error);
/* Fills in `completion` if the record exists. *complete is false while the program is awaited. */
int rundir_read_completion(const struct rundir *rundir, struct run_completion *completion,
                           bool *complete, struct error *error);

/* The user's program still runs when the controller writes the record. So the record does not count
 * between these two calls of the launcher, nor if the launcher dies between them. The second call
 * removes the record if the program has not succeeded. */
int rundir_await_program(struct rundir *rundir, struct error *error);
int rundir_end_program(struct rundir *rundir, bool has_succeeded, struct error *error);
/* Removes a record that has never counted. A new incarnation does that. */
void rundir_drop_unfinished(struct rundir *rundir);

/* Makes the task incomplete, and records in rewound.json that it goes back to an older checkpoint.
 * Copies on the hosts from before `incarnation` then no longer count. */
int rundir_write_rewind(struct rundir *rundir, int64_t incarnation, struct error *error);
/* Returns that incarnation, or 0. */
int64_t rundir_read_rewind(const struct rundir *rundir);
/* The same for a worker, which knows only the path. */
int64_t rundir_read_rewind_at(const char *run);

#endif
