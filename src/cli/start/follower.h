/* follower.h - follows a task whose launcher is another process, on any host.
 *
 * The follower reads only the run directory. The launcher that ends the task leaves its exit
 * status in logs/exit.json. */
#ifndef CLI_FOLLOWER_H
#define CLI_FOLLOWER_H

#include "store/rundir/rundir.h"

struct follower_settings {
    int64_t shown_incarnations; /* The output of so many is skipped. */
    bool is_quiet;              /* Only warnings and the program's output are shown. */
    bool is_silent; /* Nothing is shown, because the launcher writes into the same file. */
    bool has_led;   /* This process was the launcher, so a signal to it still stops the task. */
};

/* Shows the task until it ends, and returns its exit status. */
int follower_run(struct rundir *rundir, struct follower_settings settings);

/* Leaves the launcher's exit status for the followers. */
void follower_tell_exit(const struct rundir *rundir, int exit_code);
bool follower_knows_exit(const struct rundir *rundir);

/* Waits a moment, and returns whether the task's first launcher has taken that status. */
bool follower_has_heard(const struct rundir *rundir);

/* Returns whether the task has a launcher, or may be about to get another. Call it repeatedly, with
 * a *missed_s that is 0 at first. */
bool follower_sees_launcher(const struct rundir *rundir, double *missed_s);

#endif
