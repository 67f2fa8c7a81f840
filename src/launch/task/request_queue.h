/* request_queue.h - the launcher's own requests, until the controller fetches them by a call.
 *
 * A controller of an earlier release makes no calls. So the requests are files, like an operator's,
 * until request_queue_begin. */
#ifndef LAUNCH_REQUEST_QUEUE_H
#define LAUNCH_REQUEST_QUEUE_H

#include "launch/hosts/board.h"
#include "store/rundir/rundir_request.h"

struct request_queue {
    struct rundir *rundir;
    struct board *board; /* has REQUESTS_KEY while a request waits */
    json_t *list;        /* NULL before request_queue_begin */
};

/* Returns false if that has happened before. */
bool request_queue_begin(struct request_queue *queue);
void request_queue_close(struct request_queue *queue);

/* Returns the oldest request, which the caller releases, or NULL. */
json_t *request_queue_fetch(struct request_queue *queue);

/* As the functions of rundir_request.h. The last takes an operator's request if none is queued. */
int request_queue_put(struct request_queue *queue, struct run_request *request,
                      struct error *error);
bool request_queue_withdraw(struct request_queue *queue, const char *name);
int request_queue_take(struct request_queue *queue, struct run_request *request, bool *found,
                       struct error *error);

#endif
