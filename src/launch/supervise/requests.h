/* requests.h - requests to the task from operators, the batch system and the launcher itself. The
 * launcher takes an operator's request when no controller can. */
#ifndef LAUNCH_REQUESTS_H
#define LAUNCH_REQUESTS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "store/rundir/rundir.h"
#include "store/rundir/rundir_request.h"

struct supervision;

/* The launcher's request that the task stop for the next mpirun. */
struct yield {
    char request[64]; /* the name of the request, or "" if none was sent */
    char cause[256];
    bool is_told; /* The run directory says "restarting" in place of `status`. */
    struct run_status status;
};

struct requests {
    struct yield yield;
    double stop_look_s;   /* when to look for a request to stop that no program takes */
    uint32_t heard_on[2]; /* the hosts of the batch system's listener, from 1; 0: none */
    bool is_listening;
    int code;             /* the result of the last attempt to take a request */
    bool owes_checkpoint; /* An accepted checkpoint is not committed yet. */
    int64_t owed_step;    /* The owed checkpoint must be of this step or a later one. */
};

/* Takes the next request in place of the controller, or returns false if there is none. A file that
 * is not a valid request is moved away, with a warning in the event log. */
bool requests_take(struct supervision *s, struct run_request *request);

/* Sends a request to the controller. Does nothing while the task waits for hosts, because no
 * controller runs then. */
void requests_put(struct supervision *s, struct run_request *request);
void requests_put_host(struct supervision *s, const char *verb, const char *host, const char *by);
/* Call this at each start. It repeats a checkpoint that the incarnation before did not finish. */
void requests_begin(struct supervision *s);

void requests_ask_stop(struct supervision *s);
/* Asks the task to stop for the next mpirun. With keeps_copies the task writes no checkpoint. */
void requests_ask_yield(struct supervision *s, bool keeps_copies);
/* Withdraws that request, so that no later incarnation acts on it. Returns true if it was pending.
 */
bool requests_withdraw_yield(struct supervision *s);
/* Sets the status to "restarting", so that readers do not take the task for stopped. */
void requests_tell_yielded(struct supervision *s);

/* Takes an operator's request to stop while the program has not opened its task. */
void requests_look_for_early_stop(struct supervision *s);
/* Answers the next request while the task waits for hosts. */
void requests_answer_while_waiting(struct supervision *s);

/* Follows the task's events to learn which requests were accepted and which are finished. */
void requests_event(struct supervision *s, const json_t *event);

/* These functions receive the batch system's news: signals to the job, and hosts to drain. Call the
 * first at each start, since the listener runs on the task's hosts. */
void requests_listen(struct supervision *s);
void requests_stop_listening(struct supervision *s);
void requests_look_at_batch(struct supervision *s);

#endif
