/* requests.h - requests to the task from operators and from the launcher itself. The
 * launcher takes an operator's request when no controller can. */
#ifndef LAUNCH_REQUESTS_H
#define LAUNCH_REQUESTS_H

#include "launch/task/task.h"

/* The launcher's request that the task stop for the next mpirun. */
struct yield {
    char request[64]; /* the name of the request, or "" if none was sent */
    char cause[256];
    bool is_told; /* The run directory says "restarting" in place of `status`. */
    struct run_status status;
};

struct requests {
    struct task *task;
    struct yield yield;
    double stop_look_s;   /* when to look for a request to stop that no program takes */
    bool owes_checkpoint; /* An accepted checkpoint is not committed yet. */
    int64_t owed_step;    /* The owed checkpoint must be of this step or a later one. */
    bool had_peers; /* Several workers held the state, and no checkpoint has made up for it. */
    double peers_seen_s;
};

/* Call this at each start. It repeats a checkpoint that the incarnation before did not finish. */
void requests_begin(struct requests *requests);

void requests_ask_stop(struct task *task);
/* Asks the task to stop for the next mpirun. With keeps_copies the task writes no checkpoint. */
void requests_ask_yield(struct requests *requests, bool keeps_copies);
/* Withdraws that request, so that no later incarnation acts on it. Returns true if it was pending.
 */
bool requests_withdraw_yield(struct requests *requests);
/* Sets the status to "restarting", so that readers do not take the task for stopped. */
void requests_tell_yielded(struct requests *requests);

/* Takes an operator's request to stop while the program has not opened its task. */
void requests_look_for_early_stop(struct requests *requests);
/* Asks for a checkpoint if the state of several workers has come to depend on one. */
void requests_look_for_lone_worker(struct requests *requests);
/* Answers the next request while the task waits for hosts. */
void requests_answer_while_waiting(struct requests *requests);

/* Follows the task's events to learn which requests were accepted and which are finished. */
void requests_event(struct requests *requests, const json_t *event);

#endif
