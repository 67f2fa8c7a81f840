/* rundir_request.h - an operator's requests to a running task, such as stop or scale. Each is a
 * file requests/NAME.json, made by atomic rename. */
#ifndef STORE_RUNDIR_REQUEST_H
#define STORE_RUNDIR_REQUEST_H

#include "rundir.h"

struct run_request {
    char name[64];    /* file name without .json; given by rundir_put_request */
    char request[24]; /* checkpoint stop restart scale drain undrain hosts */
    int64_t count;    /* of workers; for hosts 0: as many more as slots are added */
    int64_t member;   /* 0: none */
    char host[RUNDIR_HOST_BYTES];
    char hosts[RUNDIR_HOSTS_BYTES];  /* NAME:SLOTS,... to be used from now on; 0 slots: no more */
    char by[RUNDIR_HOST_BYTES + 32]; /* user@host, or what asks by itself */
};
/* Writes it for the task of rundir; request->name is filled in, and request->by where that is "".
 */
int rundir_put_request(struct rundir *rundir, struct run_request *request, struct error *error);
/* Takes back the request of that name. False: somebody has taken it. */
bool rundir_withdraw_request(const struct rundir *rundir, const char *name);
/* The oldest request that is waiting: ONWARD_OK and *found. A file that is no request, or one for
 * another task, is moved to NAME.rejected and reported as ONWARD_ERR_INPUT with its name and what
 * was expected. ONWARD_ERR_FENCED: it is for the incarnation that took over, and stays. */
int rundir_take_request(struct rundir *rundir, struct run_request *request, bool *found,
                        struct error *error);
/* Takes the oldest request only if it is of this kind. */
int rundir_take_request_of(struct rundir *rundir, const char *kind, struct run_request *request,
                           bool *found, struct error *error);

#endif
