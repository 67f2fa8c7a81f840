/* requests.h - requests to the task from operators, the batch system and the launcher itself. The
 * launcher takes an operator's request when no controller can. */
#ifndef LAUNCH_REQUESTS_H
#define LAUNCH_REQUESTS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "store/rundir/rundir.h"
#include "store/rundir/rundir_request.h"

struct supervisor;

struct requests {
    int code;             /* the result of the last attempt to take a request */
    bool owes_checkpoint; /* An accepted checkpoint is not committed yet. */
    int64_t owed_step;    /* The owed checkpoint must be of this step or a later one. */
};

/* Takes the next request in place of the controller, or returns false if there is none. A file that
 * is not a valid request is moved away, with a warning in the event log. */
bool requests_take(struct supervisor *s, struct run_request *request);
/* Answers the request in the event log. reason explains a refusal, and is NULL otherwise. */
void requests_answer(struct supervisor *s, const struct run_request *request, const char *reason);

/* Sends a request to the controller. Does nothing while the task waits for hosts, because no
 * controller runs then. */
void requests_put(struct supervisor *s, struct run_request *request);
void requests_put_host(struct supervisor *s, const char *verb, const char *host);
/* Repeats the requests that the previous incarnation accepted but did not finish. */
void requests_ask_again(struct supervisor *s);

/* Follows the task's events to learn which requests were accepted and which are finished. */
void requests_event(struct supervisor *s, const json_t *event);

/* These functions receive the batch system's news while an incarnation runs: signals to the job,
 * and hosts to drain. */
void requests_listen(struct supervisor *s, bool begins);
void requests_look_at_batch(struct supervisor *s);

#endif
