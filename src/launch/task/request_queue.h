/* request_queue.h - the launcher's own requests, until the controller fetches them by a call. */
#ifndef LAUNCH_REQUEST_QUEUE_H
#define LAUNCH_REQUEST_QUEUE_H

#include "launch/hosts/board.h"
#include "store/rundir/rundir_request.h"

struct request_queue {
    struct rundir *rundir;
    struct board *board; /* has REQUESTS_KEY while a request waits */
    json_t *list;
};

/* If memory is short, each request_queue_put fails. */
struct request_queue request_queue_open(struct rundir *rundir, struct board *board);
void request_queue_close(struct request_queue *queue);

/* Returns the oldest request, which the caller releases, or NULL. */
json_t *request_queue_fetch(struct request_queue *queue);

/* Gives the request its name. */
int request_queue_put(struct request_queue *queue, struct run_request *request,
                      struct error *error);
/* Returns false if the controller has fetched the request. */
bool request_queue_withdraw(struct request_queue *queue, const char *name);
/* Takes the oldest request, or else an operator's as rundir_take_request does. */
int request_queue_take(struct request_queue *queue, struct run_request *request, bool *found,
                       struct error *error);

#endif
