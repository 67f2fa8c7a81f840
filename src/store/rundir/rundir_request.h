/* rundir_request.h - an operator's requests to a running task, such as stop or scale. Each is a
 * file requests/NAME.json, made by atomic rename. */
#ifndef STORE_RUNDIR_REQUEST_H
#define STORE_RUNDIR_REQUEST_H

#include "store/rundir/rundir.h"

/* The field `by` of a stop that a replaced launcher asks for. It counts as a signal. */
#define RUNDIR_BY_FORMER_LAUNCHER "onward, after a signal to the first launcher"
/* The field `by` of the drain of a host that has computed wrong bits. */
#define RUNDIR_BY_VERIFICATION "the verification of steps"

struct run_request {
    char name[64];     /* file name without .json; given by rundir_put_request */
    char request[24];  /* checkpoint stop restart scale drain undrain hosts */
    int64_t count;     /* the number of workers; for "hosts", 0 adds one per new slot */
    int64_t member;    /* 0: none */
    double end_time_s; /* of "end-time", by which the launcher passes on a changed time limit */
    char host[RUNDIR_HOST_BYTES];
    char hosts[RUNDIR_HOSTS_BYTES];  /* NAME:SLOTS,... to use from now on; 0 slots drops a host */
    char by[RUNDIR_HOST_BYTES + 32]; /* user@host, or the source of an automatic request */
    bool is_accepted;                /* by a former controller, whose answer is in the log */
};
/* Writes a request for the task. Fills in request->name, and request->by if that is empty. */
int rundir_put_request(struct rundir *rundir, struct run_request *request, struct error *error);
/* The launcher's own requests travel through the keeper instead. The board has this key while one
 * waits. The first function fills in the request as rundir_put_request does, and may return NULL.
 */
#define REQUESTS_KEY "requests"
json_t *rundir_encode_request(const struct rundir *rundir, struct run_request *request);
bool rundir_decode_request(const struct rundir *rundir, json_t *root, struct run_request *request);
/* Takes the oldest waiting request, and sets *found. A malformed request, a stranger's, or one for
 * another task is moved to NAME.rejected. The result is then ONWARD_ERR_INPUT, with the file's name
 * and what was expected. ONWARD_ERR_FENCED means that a newer incarnation took over; the request is
 * left for it. */
int rundir_take_request(struct rundir *rundir, struct run_request *request, bool *found,
                        struct error *error);
/* Takes the oldest request of this kind, and leaves older ones of other kinds. */
int rundir_take_request_of(struct rundir *rundir, const char *kind, struct run_request *request,
                           bool *found, struct error *error);
/* Visits the requests that the event log shows as accepted in the handle's incarnation, from the
 * given epoch on, and in their order. */
typedef void rundir_request_visitor(void *context, struct run_request *request);
int rundir_visit_accepted(const struct rundir *rundir, int64_t epoch, rundir_request_visitor *visit,
                          void *context, struct error *error);

#endif
