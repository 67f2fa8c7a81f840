/* marks.c - see marks.h. Each mark is a single store, because only the main thread writes marks. */
#include "runtime/member/marks.h"

#include "base/signal_handler.h"
#include "base/stack_dump.h"
#include "runtime/member/handle.h"
#include "store/copies/local_strays.h"

int marks_begin(struct onward *ow)
{
    int code =
        heart_start(&ow->marks.now, ow->host, ow->run.incarnation, &ow->marks.heart, &ow->error);
    if (marks_reach_launcher(ow))
        stack_dump_offer();
    return code;
}

void marks_end(struct onward *ow)
{
    heart_stop(ow->marks.heart);
}

void marks_close_trace(struct onward *ow)
{
    trace_close(ow->marks.trace);
}

void marks_tell_exit(const struct onward *ow, int status)
{
    heart_tell_exit(ow->marks.heart, status, NOTICE_NO_REQUEST);
}

bool marks_reach_launcher(const struct onward *ow)
{
    return ow->marks.heart != NULL;
}

/* mpirun needs a moment to pass the last words of an aborting program on. */
void marks_ask_launcher(const struct onward *ow, enum notice_request request, int status)
{
    static const double output_s = 0.3, answer_s = 5;
    if (!marks_reach_launcher(ow))
        return;
    if (request == NOTICE_ABORT) {
        sleep_s(output_s);
        signal_handler_die_if_inside(); /* A crash is a loss, and no failure on purpose. */
    }
    heart_tell_exit(ow->marks.heart, status, request);
    sleep_s(answer_s);
}

static void move(struct onward *ow, enum beat_place place)
{
    struct heart_marks *marks = &ow->marks.now;
    stopwatch_run(&ow->marks.stopwatch, place == BEAT_STEP);
    uint64_t moves = atomic_load_explicit(&marks->moves, memory_order_relaxed);
    atomic_store_explicit(&marks->place, (uint8_t)place, memory_order_relaxed);
    atomic_store_explicit(&marks->moves, moves + 1, memory_order_relaxed);
    atomic_store_explicit(&marks->member, ow->member, memory_order_relaxed);
    atomic_store_explicit(&marks->rank,
                          ow->marks.has_watched_rank ? ow->marks.watched_rank : ow->role.rank,
                          memory_order_relaxed);
    atomic_store_explicit(&marks->epoch, ow->role.epoch, memory_order_relaxed);
    mark_complete_step(ow);
    mark_busy(ow, 0);
}

void mark_place(struct onward *ow, enum beat_place place)
{
    move(ow, place);
    mark_waiting(ow, 0);
}

void mark_waiting(struct onward *ow, int64_t since_ns)
{
    atomic_store_explicit(&ow->marks.now.waits_since_ns, since_ns, memory_order_relaxed);
}

void mark_still_waiting(struct onward *ow)
{
    move(ow, BEAT_INSIDE);
    if (atomic_load_explicit(&ow->marks.now.waits_since_ns, memory_order_relaxed) == 0)
        mark_waiting(ow, clock_ns());
}

void mark_holding(struct onward *ow, enum beat_holding holding)
{
    atomic_store_explicit(&ow->marks.now.holding, (uint8_t)holding, memory_order_relaxed);
}

void mark_without_role(struct onward *ow)
{
    atomic_store_explicit(&ow->marks.now.rank, -1, memory_order_relaxed);
}

void mark_step(struct onward *ow, int64_t step)
{
    trace_step(ow->marks.trace, step);
}

void mark_subtask(struct onward *ow, int64_t subtask)
{
    trace_subtask(ow->marks.trace, subtask);
}

void mark_counted_limit(struct onward *ow, int64_t step)
{
    ow->marks.has_counted_limit = step >= 0;
    ow->marks.counted_limit = step;
    trace_counted_limit(ow->marks.trace, step);
    mark_complete_step(ow);
}

int64_t marks_counted_step(const struct onward *ow)
{
    bool is_limited = ow->marks.has_counted_limit && ow->marks.counted_limit < ow->complete_step;
    return is_limited ? ow->marks.counted_limit : ow->complete_step;
}

void mark_complete_step(struct onward *ow)
{
    atomic_store_explicit(&ow->marks.now.complete_step, marks_counted_step(ow),
                          memory_order_relaxed);
}

void mark_busy(struct onward *ow, int64_t until_ns)
{
    atomic_store_explicit(&ow->marks.now.busy_until_ns, until_ns, memory_order_relaxed);
}

void mark_telling(struct onward *ow, int disk_errno)
{
    struct heart_marks *marks = &ow->marks.now;
    atomic_store_explicit(&marks->disk_errno, disk_errno, memory_order_relaxed);
    atomic_fetch_add_explicit(&marks->tellings, 1, memory_order_relaxed);
}

void mark_watched(struct onward *ow, int32_t rank, int32_t pid)
{
    ow->marks.has_watched_rank = true;
    ow->marks.watched_rank = rank;
    atomic_store(&ow->marks.now.rank, rank);
    atomic_store(&ow->marks.now.program, pid);
}

void mark_program(struct onward *ow)
{
    atomic_store_explicit(&ow->marks.now.program, ow->occupant.pid, memory_order_relaxed);
}

const _Atomic int64_t *marks_busy_until(const struct onward *ow)
{
    return &ow->marks.now.busy_until_ns;
}

void mark_blocked(struct onward *ow, bool is_blocked)
{
    atomic_store_explicit(&ow->marks.now.is_blocked, is_blocked, memory_order_relaxed);
}

struct local_id marks_trace_id(const struct onward *ow)
{
    return (struct local_id){.place = handle_place(ow), .incarnation = ow->run.incarnation};
}

void marks_open_trace(struct onward *ow)
{
    struct local_id id = marks_trace_id(ow);
    if (ow->marks.trace || ow->dedicated)
        return;
    /* If this fails, the position at which this member dies stays unknown. */
    trace_open(&id, &ow->marks.trace, NULL);
    local_note_home(&id.place, ow->run.path);
}
