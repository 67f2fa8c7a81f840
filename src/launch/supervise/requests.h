/* requests.h - what the task is asked for: by operators, whose requests the launcher takes where no
 * controller can; by the batch system; and by the launcher itself. */
#ifndef LAUNCH_REQUESTS_H
#define LAUNCH_REQUESTS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "rundir.h"
#include "rundir_request.h"

struct supervisor;

struct requests {
    int code;             /* how the last look for one went */
    bool owes_checkpoint; /* one that was accepted is not committed yet */
    int64_t owed_step;    /* it is of this step, or a later one */
};

/* The next one, where no controller takes it. False: there is none; a file that is none was moved
 * away, with a warning in the event log. */
bool requests_take(struct supervisor *s, struct run_request *request);
/* Answers it in the event log; reason: why it is refused, or NULL. */
void requests_answer(struct supervisor *s, const struct run_request *request, const char *reason);

/* Asks the controller. While the task waits for hosts there is none, and nothing is asked. */
void requests_put(struct supervisor *s, struct run_request *request);
void requests_put_host(struct supervisor *s, const char *verb, const char *host);
/* Asks the new incarnation for what the one before had accepted, and took along. */
void requests_ask_again(struct supervisor *s);

/* An event of the task: what it accepted, and what it has done by now. */
void requests_event(struct supervisor *s, const json_t *event);

/* What the batch system says: signals to the job, hosts that are to be drained. Listens while an
 * incarnation runs. */
void requests_listen(struct supervisor *s, bool begins);
void requests_look_at_batch(struct supervisor *s);

#endif
