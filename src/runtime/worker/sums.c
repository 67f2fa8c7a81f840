/* sums.c - see sums.h.
 *
 * A worker has the total of a sum only when every subtask was added. A step with a sum is therefore
 * complete for all workers once it is for one. In a step without a sum the library sees no
 * communication. The workers would drift apart, and the subtasks of a worker that dies in its step
 * would never be done. So such a step ends for all workers together, with one empty message to each
 * of a few others. Tasks with an ONWARD_ATOMIC or sharded array skip this barrier. An atomic array
 * has no older state to go back to, and its contract requires communication in each step. A sharded
 * array goes back to a copy that all workers wrote. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE 1 /* sched_getaffinity */
#endif
#include "runtime/worker/sums.h"
#include "runtime/member/fault.h"

#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/element.h"
#include "base/process.h"
#include "mpi/sum_exchange.h"
#include "mpi/yielding.h"
#include "runtime/controller/control.h"
#include "runtime/state/slots.h"
#include "runtime/verify/verify.h"
#include "runtime/worker/worker.h"

static const int64_t tell_pause_ns = 1000000000;

/* Sets ow->error and returns code. Also keeps the sum's first error for sums_are_whole, in case the
 * program ignores it. */
static int refuse(struct onward *ow, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static int refuse(struct onward *ow, int code, const char *format, ...)
{
    char text[REFUSED_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (ow->worker->sums.refused[0] == '\0')
        snprintf(ow->worker->sums.refused, sizeof ow->worker->sums.refused, "%s", text);
    return error_set(&ow->error, code, "%s", text);
}

static int lose(struct onward *ow, const char *call)
{
    transport_note_loss(ow->transport);
    return error_set(&ow->error, ONWARD_ERR_LOST, "%s: %s", call,
                     onward_error_message(ONWARD_ERR_LOST));
}

/* The other programs may still wait for this one on a connection of their own, and then never come
 * to the sum. */
static bool has_lost_program(const struct onward *ow)
{
    pid_t program = ow->occupant.pid;
    return ow->kept && ow->kept->is_summing && program > 0 &&
           ((kill(program, 0) != 0 && errno == ESRCH) || process_killed_status(program) != 0);
}

/* Tells the controller where this worker waits for the others. */
static void tell_wait(struct onward *ow)
{
    struct message message = {.kind = MESSAGE_WAITS, .wait = ow->worker->sums.wait};
    message.wait.exchanges = ow->worker->sums.exchanges;
    if (!ow->worker->sums.stands_by)
        worker_send(ow, &message);
    if (has_lost_program(ow))
        transport_interrupt(ow->transport);
    else if (ow->control) /* a controller must receive the other workers' messages while it waits */
        worker_poll(ow);
    else if (transport_is_called_off(ow->transport))
        transport_interrupt(ow->transport);
}

static void watch_exchange(void *context, int64_t since_ns)
{
    struct onward *ow = context;
    mark_waiting(ow, ow->worker->sums.stands_by ? 0 : since_ns);
    if (since_ns != 0)
        tell_wait(ow);
}

static void count_exchange(struct sums *sums)
{
    sums->exchanges = deadlock_count(sums->exchanges, sums->wait.place);
}

void sums_tell_end(struct onward *ow)
{
    struct sums *sums = &ow->worker->sums;
    int64_t now_ns = clock_ns();
    struct wait_point point = {
        .step = ow->complete_step, .place = WAIT_END, .is_final = final_work_has_begun(ow)};
    if (memcmp(&sums->wait, &point, sizeof point) != 0) {
        sums->wait = point;
        sums->wait_told_ns = now_ns;
    }
    if (now_ns - sums->wait_told_ns < tell_pause_ns)
        return;
    sums->wait_told_ns = now_ns;
    tell_wait(ow);
}

bool sums_create(struct onward *ow)
{
    ow->worker->sums.sum = sum_create((struct sum_watcher){watch_exchange, ow});
    return ow->worker->sums.sum != NULL;
}

void sums_release(struct onward *ow)
{
    sum_destroy(ow->worker->sums.sum);
}

void sums_make_mappable(struct onward *ow)
{
    sum_make_mappable(ow->worker->sums.sum);
}

struct pages_file sums_find_file(const struct onward *ow, const void *address)
{
    return sum_find_file(ow->worker->sums.sum, address);
}

void sums_cancel(struct onward *ow)
{
    stopwatch_set_sum(&ow->marks.stopwatch, false);
    sum_cancel(ow->worker->sums.sum);
}

void sums_opened(struct onward *ow)
{
    cpu_set_t cores;
    ow->worker->sums.exchanges = 0;
    sum_confine(ow->worker->sums.sum, NULL, NULL, 0, 0);
    int here = (int)seats_count_workers(&ow->seats, ow->host);
    /* A relay that spins takes a core from the programs that it waits for. */
    sum_expect_crowd(ow->worker->sums.sum,
                     ow->occupant.is_relay || (sched_getaffinity(0, sizeof cores, &cores) == 0 &&
                                               here > CPU_COUNT(&cores)));
    /* A bound worker's own cores say nothing of the others' cores. */
    yielding_expect_crowd(ow->occupant.is_relay || here > sysconf(_SC_NPROCESSORS_ONLN));
}

void sums_start(struct onward *ow)
{
    ow->worker->sums.ended = 0;
    ow->worker->sums.is_refused = false;
    ow->worker->sums.refused[0] = '\0';
}

bool sums_are_whole(struct onward *ow)
{
    char text[WARNING_BYTES];
    if (!ow->worker->sums.is_refused && !sum_is_open(ow->worker->sums.sum))
        return true;
    sum_cancel(ow->worker->sums.sum);
    snprintf(text, sizeof text, "worker %d of %d, step %lld: %s", ow->role.rank, ow->role.size,
             (long long)ow->complete_step,
             ow->worker->sums.refused[0]
                 ? ow->worker->sums.refused
                 : "onward_sum_begin was called, and onward_sum_end was not");
    onward_give_up(ow, ONWARD_ERR_ORDER, text);
    return false;
}

static int pass_gate(struct onward *ow)
{
    return transport_pass_gate(ow->transport, sum_await, ow->worker->sums.sum);
}

bool sums_meet(struct onward *ow)
{
    if (ow->worker->sums.ended > 0 || ow->role.size == 1 || !slots_have_all(ow))
        return true;
    struct wait_point point = {.step = ow->complete_step, .place = WAIT_STEP_END};
    ow->worker->sums.wait = point;
    if (pass_gate(ow) == ONWARD_OK && sum_meet(ow->worker->sums.sum, transport_team(ow->transport),
                                               deadlock_number(&point)) == ONWARD_OK) {
        count_exchange(&ow->worker->sums);
        return true;
    }
    transport_note_loss(ow->transport);
    return false;
}

void sums_confine(struct onward *ow, const int *ranks, uint32_t count, uint32_t index)
{
    sum_confine(ow->worker->sums.sum, ranks, NULL, count, index);
}

void sums_deal(struct onward *ow, const int *ranks, const uint32_t *bounds, uint32_t index)
{
    sum_confine(ow->worker->sums.sum, ranks, bounds, (uint32_t)ow->role.size, index);
}

int sums_broadcast(struct onward *ow, void *bytes, size_t size)
{
    return sum_spread(ow->worker->sums.sum, transport_team(ow->transport),
                      deadlock_number(&ow->worker->sums.wait), NULL, (uint32_t)ow->role.size, bytes,
                      size);
}

/* A newcomer may wait for long, and must not make the launcher take the others for hanging. */
static void stand_by(struct onward *ow, bool stands_by)
{
    ow->worker->sums.stands_by = stands_by;
    mark_place(ow, BEAT_INSIDE);
    if (stands_by)
        mark_without_role(ow);
    sum_expect_long_wait(ow->worker->sums.sum, stands_by);
}

void sums_stand_by(struct onward *ow)
{
    stand_by(ow, true);
    pass_gate(ow);
    stand_by(ow, false);
}

bool sums_collect(struct onward *ow, void *bytes, size_t size, bool is_newcomer)
{
    ow->worker->sums.wait = (struct wait_point){.place = WAIT_ROLL};
    stand_by(ow, is_newcomer);
    sum_expect_long_wait(ow->worker->sums.sum, true);
    int code = transport_loss_seen(ow->transport) ? ONWARD_ERR_LOST : pass_gate(ow);
    if (code == ONWARD_OK)
        code = sum_collect(ow->worker->sums.sum, transport_team(ow->transport),
                           deadlock_number(&ow->worker->sums.wait), bytes, size);
    stand_by(ow, false);
    count_exchange(&ow->worker->sums);
    if (code != ONWARD_OK)
        transport_interrupt(ow->transport);
    return code == ONWARD_OK;
}

/* The receivers tell the controller of no wait, since the other workers may be in their next sum.
 */
bool sums_spread(struct onward *ow, const int *ranks, uint32_t count, void *bytes, size_t size)
{
    ow->worker->sums.stands_by = true;
    int code = sum_spread(ow->worker->sums.sum, transport_team(ow->transport),
                          deadlock_number(&ow->worker->sums.wait), ranks, count, bytes, size);
    ow->worker->sums.stands_by = false;
    return code == ONWARD_OK;
}

void sums_start_round(struct onward *ow, int64_t round)
{
    sums_start(ow);
    ow->worker->sums.ended = (uint32_t)round;
}

/* Records in the trace that the program now computes `subtask`, if it is this worker's. Callers
 * know the subtask because contributions come in order. */
static void enter_subtask(struct onward *ow, uint32_t subtask)
{
    bool is_own = ow->in_step && subtask - ow->role.first < ow->role.count;
    mark_subtask(ow, is_own ? (int64_t)subtask : TRACE_NO_SUBTASK);
}

int sums_begin(struct onward *ow, enum onward_type type, size_t length, bool keeps)
{
    if (!ow->in_step && !final_work_has_begun(ow))
        return error_set(&ow->error, ONWARD_ERR_ORDER,
                         "onward_sum_begin was called outside of a step");
    ow->worker->sums.refused[0] = '\0';
    ow->worker->sums.is_refused = true;
    if (element_reals(type) == 0)
        return refuse(ow, ONWARD_ERR_ARGUMENT,
                      "onward_sum_begin: type %d, expected ONWARD_FLOAT, ONWARD_DOUBLE, "
                      "ONWARD_FLOAT_COMPLEX or ONWARD_DOUBLE_COMPLEX",
                      (int)type);
    /* A complex sum is a real sum of twice the length. sum_begin refuses SIZE_MAX. */
    size_t reals = length <= SIZE_MAX / 2 ? length * element_reals(type) : SIZE_MAX;
    bool is_double = element_of(type)->real_bytes == sizeof(double);
    int code = keeps ? ONWARD_OK
                     : sum_begin(ow->worker->sums.sum, is_double, reals, ow->options.subtask_count,
                                 ow->role.first, ow->role.count);
    if (code != ONWARD_OK)
        return refuse(ow, code, "onward_sum_begin of %zu elements: %s", length,
                      onward_error_message(code));
    ow->worker->sums.is_refused = false;
    ow->worker->sums.wait = (struct wait_point){.step = ow->complete_step,
                                                .place = WAIT_SUM,
                                                .sum = ow->worker->sums.ended,
                                                .is_final = final_work_has_begun(ow),
                                                .type = is_double ? ONWARD_DOUBLE : ONWARD_FLOAT,
                                                .length = reals};
    enter_subtask(ow, ow->role.first);
    stopwatch_set_sum(&ow->marks.stopwatch, true);
    return ONWARD_OK;
}

int onward_sum_begin(struct onward *ow, enum onward_type type, size_t length)
{
    return sums_begin(ow, type, length, false);
}

struct salvage_holding sums_holding(const struct onward *ow)
{
    return sum_holding(ow->worker->sums.sum);
}

void sums_go_on(struct onward *ow, const struct salvage_piece *pieces, uint32_t count)
{
    sum_go_on(ow->worker->sums.sum, ow->role.first, ow->role.count, pieces, count);
    enter_subtask(ow, ow->role.first);
}

bool sums_lack_subtasks(const struct onward *ow)
{
    return sum_next(ow->worker->sums.sum) != ow->role.first + ow->role.count;
}

void *onward_sum_buffer(struct onward *ow)
{
    return sum_buffer(ow->worker->sums.sum);
}

static int refuse_subtask(struct onward *ow, int code, uint32_t subtask)
{
    uint32_t expected = sum_next(ow->worker->sums.sum);
    if (!sum_is_open(ow->worker->sums.sum))
        return refuse(ow, code, "onward_sum_add came without onward_sum_begin");
    if (code != ONWARD_ERR_ORDER)
        return refuse(ow, code, "onward_sum_add: %s", onward_error_message(code));
    if (expected == ow->role.first + ow->role.count)
        return refuse(ow, code, "onward_sum_add got subtask %u after all of this worker (%u of %u)",
                      subtask, ow->role.count, ow->options.subtask_count);
    return refuse(ow, code, "onward_sum_add got subtask %u, expected %u", subtask, expected);
}

uint32_t onward_sum_span(struct onward *ow, uint32_t subtask, uint32_t most)
{
    return verify_wants_each_subtask(ow) ? 1 : sum_span(ow->worker->sums.sum, subtask, most);
}

int onward_sum_add_span(struct onward *ow, uint32_t subtask, uint32_t span,
                        const void *contribution)
{
    struct sum *sum = ow->worker->sums.sum;
    if (!contribution)
        return refuse(ow, ONWARD_ERR_ARGUMENT, "onward_sum_add: the contribution is NULL");
    uint32_t allowed = onward_sum_span(ow, subtask, span);
    if (span != allowed && sum_is_open(sum))
        return refuse(ow, ONWARD_ERR_ARGUMENT,
                      "onward_sum_add_span got %u subtasks from %u on, expected %u as "
                      "onward_sum_span says",
                      span, subtask, allowed);
    int code = sum_add(sum, subtask, span, verify_contribution(ow, sum, subtask, contribution));
    if (code != ONWARD_OK)
        return refuse_subtask(ow, code, subtask);
    enter_subtask(ow, subtask + span);
    return ONWARD_OK;
}

int onward_sum_add(struct onward *ow, uint32_t subtask, const void *contribution)
{
    return onward_sum_add_span(ow, subtask, 1, contribution);
}

/* Returns the error for an onward_sum_end that came too early. An open sum stays open, so the
 * program can still add the missing subtask. */
static int refuse_end(struct onward *ow)
{
    if (!sum_is_open(ow->worker->sums.sum))
        return error_set(&ow->error, ONWARD_ERR_ORDER,
                         "onward_sum_end came without onward_sum_begin");
    return refuse(ow, ONWARD_ERR_ORDER, "onward_sum_end: subtask %u was not added",
                  sum_next(ow->worker->sums.sum));
}

int onward_sum_end(struct onward *ow, void *total)
{
    if (transport_loss_seen(ow->transport)) {
        sum_cancel(ow->worker->sums.sum);
        return lose(ow, "onward_sum_end");
    }
    if (!sum_is_open(ow->worker->sums.sum) || sums_lack_subtasks(ow))
        return refuse_end(ow);
    fault_at_phase(ow, INJECT_PHASE_SUM);
    mark_place(ow, BEAT_INSIDE);
    stopwatch_set_sum(&ow->marks.stopwatch, false);
    verify_sum(ow, ow->worker->sums.sum);
    int code = pass_gate(ow);
    if (code == ONWARD_OK)
        code = deal_meet(ow);
    if (code == ONWARD_OK)
        code = sum_end(ow->worker->sums.sum, transport_team(ow->transport),
                       deadlock_number(&ow->worker->sums.wait), total);
    sum_cancel(ow->worker->sums.sum);
    mark_place(ow, ow->in_step ? BEAT_STEP : BEAT_FINAL);
    if (code == ONWARD_ERR_LOST)
        return lose(ow, "onward_sum_end");
    if (code != ONWARD_OK) {
        ow->worker->sums.is_refused = true;
        return refuse(ow, code, "onward_sum_end: %s", onward_error_message(code));
    }
    count_exchange(&ow->worker->sums);
    ow->worker->sums.ended++;
    ow->worker->sums.refused[0] = '\0';
    return ONWARD_OK;
}
