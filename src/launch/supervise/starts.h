/* starts.h - claims an incarnation, and starts its mpirun on the hosts of the supervisor's plan. */
#ifndef LAUNCH_STARTS_H
#define LAUNCH_STARTS_H

#include "launch/follow/watch.h"

struct supervision;

struct starts {
    int64_t count;                      /* of mpirun, including standbys that were given up */
    int64_t best_step, best_checkpoint; /* the furthest that earlier incarnations got */
    int64_t last_step;                  /* how far the last incarnation with a lineup got */
    /* This watch begins before the claim, which lets a standby controller log at once. */
    struct watch next_watch;
    struct error disk_error; /* why the newest claim could not be written */
};

/* Claims the next incarnation, and logs the relaunch. is_again says that an attempt has failed. */
void starts_claim(struct supervision *s, bool is_again);
/* Begins to watch the claimed incarnation. Starts its mpirun, unless the standby takes over. */
void starts_start(struct supervision *s, bool by_standby);
/* Starts the mpirun of the next incarnation, whose controller waits for the claim. */
void starts_start_standby(struct supervision *s);
/* Warns of a program or an input that has changed. Each start does that by itself. */
void starts_look_at_files(struct supervision *s);

#endif
