/* marks.h - records where this member's main thread is. Heartbeats carry the marks to the launcher.
 * A trace on the host keeps them in case the member dies. Setting a mark costs at most one look at
 * the clock. */
#ifndef RUNTIME_MARKS_H
#define RUNTIME_MARKS_H

#include "base/heart.h"
#include "runtime/member/stopwatch.h"
#include "store/copies/local.h"
#include "store/copies/trace.h"

struct onward;

/* marks.c alone knows the fields, but for the stopwatch. */
struct marks {
    bool has_watched_rank; /* The heartbeats name that rank in place of the worker. */
    int32_t watched_rank;
    struct heart_marks now;
    struct stopwatch stopwatch; /* runs while the place is BEAT_STEP */
    struct heart *heart;        /* NULL: there is no launcher */
    struct trace *trace;        /* NULL: there is none */
    struct watchdog *watchdog;  /* ends this process if a change of the lineup is stuck */
    bool has_counted_limit;
    int64_t counted_limit;
};

int marks_begin(struct onward *ow);
void marks_end(struct onward *ow);
/* Tells the launcher the intended exit status of this process, which is about to end by a
 * signal. */
void marks_tell_exit(const struct onward *ow, int status);
bool marks_reach_launcher(const struct onward *ow);
/* Asks the launcher to end mpirun, and waits a few seconds for that. Returns if nothing happens.
 * Any thread may call this. */
void marks_ask_launcher(const struct onward *ow, enum notice_request request, int status);

/* The main thread is now at `place` (enum beat_place). */
void mark_place(struct onward *ow, enum beat_place place);
/* This worker has waited for the same transfer since then; 0: for none. mark_place ends
 * the wait. mark_still_waiting marks BEAT_INSIDE, and begins a wait or lets it go on. */
void mark_waiting(struct onward *ow, int64_t since_ns);
void mark_still_waiting(struct onward *ow);
void mark_holding(struct onward *ow, enum beat_holding holding);
/* Shows this worker as a spare, until the next mark_place. */
void mark_without_role(struct onward *ow);
/* Record the current step and subtask in the trace. TRACE_NO_SUBTASK means that no subtask runs. */
void mark_step(struct onward *ow, int64_t step);
void mark_subtask(struct onward *ow, int64_t subtask);
/* Steps beyond `step` do not count yet, because their copies are not safe; -1: all steps count. */
void mark_counted_limit(struct onward *ow, int64_t step);
/* Returns the newest step that counts: ow->complete_step, or the limit. */
int64_t marks_counted_step(const struct onward *ow);
/* Publishes that step without changing the place. */
void mark_complete_step(struct onward *ow);
/* Tells the launcher not to take a lack of progress for a hang before until_ns. */
void mark_busy(struct onward *ow, int64_t until_ns);
/* Records that the controller has tried to write the status. The launcher learns this even if the
 * write failed, along with disk_errno. */
void mark_telling(struct onward *ow, int disk_errno);
/* Records whether a spawn or a change blocks the controller. Meanwhile its heartbeats stand in for
 * status updates. */
void mark_blocked(struct onward *ow, bool is_blocked);
/* Publishes the process ID of a relay's program. */
void mark_program(struct onward *ow);
/* Returns where mark_busy stores its time, for another thread. */
const _Atomic int64_t *marks_busy_until(const struct onward *ow);

/* Open the trace once this member knows its identity. marks_trace_id locates the traces of the
 * other members on this host. */
void marks_open_trace(struct onward *ow);
struct local_id marks_trace_id(const struct onward *ow);
void marks_close_trace(struct onward *ow);

/* Lets the heartbeats speak of one of the fixed ranks that this worker serves. */
void mark_watched(struct onward *ow, int32_t rank, int32_t pid);

#endif
