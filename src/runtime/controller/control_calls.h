/* control_calls.h - the controller's calls to the launcher (base/keeper_call.h).
 *
 * The launcher writes the event log, and gives its own requests through the keeper. A controller
 * without a keeper, as under a plain mpirun, writes the log itself. */
#ifndef RUNTIME_CONTROL_CALLS_H
#define RUNTIME_CONTROL_CALLS_H

#include <jansson.h>
#include <stdbool.h>

struct change_report;
struct onward;
struct run_request;

struct control_calls {
    int event;    /* the call of the newest event, until the launcher has logged that; or -1 */
    bool is_late; /* The launcher has left an event unanswered for long, and none answered since. */
    int request;  /* the call that waits for the launcher's next request, or -1 */
    bool is_taking; /* That call fetches the request. Before, it only waits until there is one. */
};

void control_begin_calls(struct onward *ow);
void control_end_calls(struct onward *ow);

/* Log an event, and release `extra`. The second is for a step that the core does not know yet. */
void control_event(struct onward *ow, const char *event, json_t *extra);
void control_event_at(struct onward *ow, const char *event, int64_t step, json_t *extra);
/* Waits briefly until all events are in the log. Call this before writing a record, so that a
 * reader of that record also finds the events that led to it. */
void control_await_log(struct onward *ow);

/* Returns whether the launcher has given a request. */
bool control_fetch_request(struct onward *ow, struct run_request *request);

/* Returns {HOST: SLOTS} for the hosts that cannot take all their listed slots now, because they are
 * silent, drained or sick. Returns NULL if the launcher does not answer. */
json_t *control_ask_slot_limits(const struct onward *ow);

/* Has the launcher put the newcomers' environment on its board under `key`, and write their hosts
 * into a file that mpirun can read. Returns whether `host_file` has received that file's path. */
bool control_announce_spawn(const struct onward *ow, const char *key, const char *environment,
                            const char *host_lines, char *host_file, size_t host_file_bytes);

/* A member that is cut off from its launcher sees the other hosts vanish, and would go on alone. So
 * the launcher has to confirm the incarnation first. Without that the member kills itself. The
 * first call is for a member that takes over, and the second for the reports of a change. */
void control_confirm_takeover(const struct onward *ow);
void control_confirm_hosts(const struct onward *ow, const struct change_report *reports, int count);

#endif
