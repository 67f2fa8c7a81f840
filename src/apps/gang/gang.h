/* gang.h - a gang runs one command per rank, all at once. All ranks restart when one fails or the
 * lineup changes. Each start is a new generation.
 *
 * The controller (gang_control.c) waits until no command runs, and then assigns ranks, an address
 * and a port. A worker (gang_worker.c) has one runner per rank. Both sides repeat their whole state
 * at intervals, so any message may be lost. */
#ifndef GANG_GANG_H
#define GANG_GANG_H

#include <stdbool.h>
#include <stdint.h>

#include "apps/frame/member.h"
#include "fixed_ranks/command/rank_settings.h"
#include "onward.h"

enum { GANG_TEXT_BYTES = 256 };

/* The controller's message to a worker: whether its ranks should run. */
struct gang_wish {
    uint64_t sequence; /* grows with each new wish; the worker echoes it */
    bool runs;
    struct rank_order first; /* the worker's first rank; its other ranks are consecutive */
};

/* A worker's message to the controller: the state of its ranks. */
struct gang_standing {
    uint64_t sequence;   /* echoes the newest wish */
    uint32_t generation; /* the newest generation started here, or 0 */
    uint32_t running, succeeded;
    uint32_t port; /* a free port, in case this worker gets rank 0 */
    bool failed;   /* if set, the fields below describe this generation's first failure */
    uint32_t failed_rank;
    int64_t failed_us; /* since 1970 */
    uint8_t exit_status, signal;
};

/* gang_control.c. Functions with a `context` belong to struct onward_service (member.h). */
struct gang_control;
struct gang_control *gang_control_create(const struct rank_settings *settings);
void gang_control_destroy(struct gang_control *control);
int64_t gang_lead(void *context);
void gang_members(void *context, const struct onward_member *members, uint32_t count);
void gang_request(void *context, uint32_t member, const void *bytes, size_t size);
int64_t gang_serve(void *context);

/* gang_worker.c */
struct gang_worker;
struct gang_worker *gang_worker_create(const struct rank_settings *settings,
                                       struct runner **runners);
void gang_worker_destroy(struct gang_worker *worker);
void gang_take_answer(void *context, const void *bytes, size_t size);
void gang_idle(void *context);
int gang_work(struct member *member);

#endif
