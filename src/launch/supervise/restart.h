/* restart.h - decides after each incarnation whether the task ends or restarts. */
#ifndef LAUNCH_RESTART_H
#define LAUNCH_RESTART_H

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "launch/supervise/cause.h"

struct supervisor;

struct restart {
    bool is_planned;   /* The coming start was not caused by a failure. */
    bool is_free;      /* The coming start has no pause, and costs nothing of the budget. */
    bool lost_nothing; /* No host has failed: the start is planned, or mpirun never ran. */
    int64_t best_step, best_checkpoint; /* the furthest that earlier incarnations got */
};

/* Prepares the first start: probes the hosts, reports the unusable ones and builds the command. Too
 * few workers give ONWARD_ERR_INPUT if the task is new and lacks --wait, or if a host name is
 * unknown. Otherwise the launcher waits for hosts, and ends the task unstarted if none come. */
int restart_begin(struct supervisor *s, bool *starts, struct error *error);

/* Records in the run directory that the launcher cannot continue, unless another launcher has taken
 * over. */
void restart_fail(struct supervisor *s, const struct error *error);

/* Call this after each incarnation. It either ends the task and fills in the result, or prepares
 * the next incarnation and sets *again. */
int restart_decide(struct supervisor *s, enum outcome outcome, bool *again, struct error *error);

/* Returns true if one subtask of the current step killed so many workers that no further worker
 * should try it. */
bool restart_is_poisoned(const struct supervisor *s);

/* The newest step that any incarnation has reached. */
int64_t restart_reached_step(const struct supervisor *s);

#endif
