/* answer.h - follows the event log to learn the outcome of a request, such as scale or drain, and
 * describes that outcome in one line. */
#ifndef LAUNCH_ANSWER_H
#define LAUNCH_ANSWER_H

#include "store/rundir/rundir.h"
#include "store/rundir/rundir_request.h"

enum { ANSWER_LIST_MAX = 16, ANSWER_TEXT_BYTES = 768 };

/* `count` covers all members, but only the first ANSWER_LIST_MAX IDs are stored. */
struct member_list {
    uint32_t count;
    uint32_t member[ANSWER_LIST_MAX];
};

struct answer {
    struct run_request request;
    bool taken;             /* the controller has read the request */
    bool accepted, changes; /* changes: the request causes a new epoch */
    bool done;              /* the outcome is final */
    bool ended;             /* the task ended; it may restart unless `done' is set */
    bool restarted;         /* mpirun was started again meanwhile */
    char reason[160];       /* why the request was refused, or how the task ended */
    char obstacle[256];     /* why a requested host is not in use yet, or "" */
    int64_t asked_epoch;    /* the epoch in which the request was taken */
    int64_t expected;       /* the number of workers to wait for; 0 if unknown */
    int64_t limit;          /* the most workers that the task can use; 0 unless more were asked */
    int64_t epoch, step, workers, steps_lost;
    double stall_s;
    struct member_list joined, drained;
};

void answer_start(struct answer *answer, const struct run_request *request);
/* Passes the next event to a struct answer; fits watch_look. A stop is not final, because the
 * launcher may restart the task at once. */
void answer_event(void *answer, const json_t *event);

/* Makes the outcome final. Call it when the launcher has exited. */
void answer_end(struct answer *answer);

/* Describes the request, as in "drain n3". */
void answer_request_text(const struct run_request *request, char *text, size_t text_bytes);
/* Describes the outcome, as in "drain n3: member 4 left the lineup at step 120, 3 workers go on".
 * Returns the verb's exit status. `status` gives the number of workers if nothing changed. */
int answer_text(const struct answer *answer, const struct run_status *status, char *text,
                size_t text_bytes);
/* Returns the outcome for --json. Unknown values are left out. */
json_t *answer_json(const struct answer *answer, const char *task, const char *text);

#endif
