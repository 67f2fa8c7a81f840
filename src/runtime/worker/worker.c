/* worker.c - what a worker tells the controller, and is told, between two steps. */
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "runtime/controller/control.h"
#include "runtime/state/copies.h"
#include "runtime/state/own_state.h"
#include "runtime/state/slots.h"
#include "runtime/verify/verify.h"
#include "runtime/worker/worker.h"

enum { POLL_NS = 1000000, STEP_POLL_NS = 10000000 };
enum { REPORT_NS = 100000000, REPORT_NS_PER_WORKER = 1000000 };

bool worker_send_bytes(struct onward *ow, const void *bytes, size_t size)
{
    if (!ow->control)
        return transport_send(ow->transport, 0, bytes, size) == ONWARD_OK;
    control_take(ow, bytes, size);
    return true;
}

bool worker_send(struct onward *ow, struct message *message)
{
    message->member = ow->member;
    message->epoch = ow->role.epoch;
    message->uncounted = ow->complete_step - marks_counted_step(ow);
    return worker_send_bytes(ow, message, sizeof *message);
}

void worker_add_metrics(const struct onward *ow, struct message *message)
{
    if (ow->role.rank != 0)
        return;
    message->metric_count = ow->worker->telling.metric_count;
    memcpy(message->metrics, ow->worker->telling.metrics, sizeof message->metrics);
}

/* Returns the time between this worker's reports. Worker 0 reports every REPORT_NS. All others
 * together send at most 1,000 reports a second, however many they are. */
static int64_t report_interval_ns(const struct onward *ow)
{
    int64_t shared_ns = (int64_t)ow->role.size * REPORT_NS_PER_WORKER;
    return ow->role.rank > 0 && shared_ns > REPORT_NS ? shared_ns : REPORT_NS;
}

void worker_report(struct onward *ow)
{
    struct message report = {.kind = MESSAGE_REPORT, .step = ow->complete_step};
    report.is_last = ow->complete_step == ow->options.step_count;
    report.stall_s = epoch_take_stall(ow);
    report.shared = worker_shared_flight(ow);
    report.partner = copies_flight(ow);
    if (own_state_is_used(ow)) {
        struct copies_outlook outlook = copies_outlook(ow);
        report.copies = (struct run_copies){true, outlook.own_step, outlook.sent_step};
    }
    report.needs = kept_needs(ow);
    report.pace = speed_take_sample(ow);
    worker_add_metrics(ow, &report);
    worker_send(ow, &report);
    ow->worker->telling.report_ns = clock_ns() + report_interval_ns(ow);
}

_Static_assert(sizeof(struct message) + ONWARD_MAX_ARRAYS * sizeof(struct checkpoint_array) <=
                   TRANSPORT_MAX_MESSAGE_BYTES,
               "the descriptions of all arrays are one message");

/* The controller needs the descriptions for a checkpoint's master file. */
void worker_describe(struct onward *ow, const struct checkpoint_array *arrays, uint32_t count)
{
    size_t tail = count * sizeof *arrays;
    unsigned char *bytes = calloc(1, sizeof(struct message) + tail);
    if (!bytes)
        return;
    struct message message = {.kind = MESSAGE_ARRAYS, .member = ow->member, .array_count = count};
    memcpy(bytes, &message, sizeof message);
    memcpy(bytes + sizeof message, arrays, tail);
    worker_send_bytes(ow, bytes, sizeof message + tail);
    free(bytes);
}

void worker_note_warning(struct onward *ow, const char *text)
{
    snprintf(ow->worker->telling.warning, WARNING_BYTES, "%.255s", text);
}

const char *worker_warning(const struct onward *ow)
{
    return ow->worker->telling.warning;
}

void worker_forget_warning(struct onward *ow)
{
    ow->worker->telling.warning[0] = '\0';
}

static void send_warning(struct onward *ow)
{
    struct message message = {.kind = MESSAGE_WARNING};
    if (!worker_warning(ow)[0])
        return;
    memcpy(message.text, worker_warning(ow), sizeof message.text);
    if (worker_send(ow, &message))
        worker_forget_warning(ow);
}

void worker_warn(struct onward *ow, const char *text)
{
    worker_note_warning(ow, text);
    send_warning(ow);
}

void worker_begin_epoch(struct onward *ow)
{
    if (ow->role.rank == 0)
        worker_describe(ow, ow->arrays, ow->array_count);
    if (ow->role.rank >= 0)
        worker_report(ow);
    send_warning(ow);
}

/* A waiting worker depends on the controller's next order, so its first report of this step goes
 * out at once. */
void worker_report_waiting(struct onward *ow)
{
    if (ow->worker->telling.awaited_step == ow->complete_step)
        return;
    ow->worker->telling.awaited_step = ow->complete_step;
    worker_report(ow);
}

void worker_take_order(struct onward *ow, const struct message *message)
{
    switch (message->kind) {
    case ORDER_CHECKPOINT:
        worker_checkpoint_order(ow, message);
        break;
    case ORDER_FINISH:
        final_work_order(ow);
        break;
    case ORDER_COMPLETE:
        ending_set(ow, message->code, onward_error_message(message->code));
        break;
    case ORDER_SPAWNS:
        ow->heritage.is_spawning = message->code != 0;
        ow->heritage.lost_host_count = (uint32_t)message->step;
        break;
    case ORDER_CHANGE:
        transport_ask_change(ow->transport);
        break;
    case ORDER_COPY:
        copies_order(ow, message->step);
        break;
    case ORDER_SAVED:
        copies_note_saved(ow, message->step);
        slots_saved(ow);
        break;
    case ORDER_COMPARE:
        verify_want_comparison(ow);
        break;
    case ORDER_DEAL:
        deal_take_offer(ow, message);
        break;
    case ORDER_PROGRESS:
        if (message->step > ow->complete_step)
            ow->complete_step = message->step;
        break;
    default:
        break;
    }
}

static void take_messages(struct onward *ow)
{
    static union {
        struct message message;
        unsigned char bytes[TRANSPORT_MAX_MESSAGE_BYTES];
    } received;
    size_t size;
    int source;
    while (!ow->end.is_known && transport_receive(ow->transport, &received, &size, &source)) {
        if (service_take(ow, &received, size))
            continue;
        if (ow->control)
            control_take(ow, &received, size);
        else if (size >= sizeof received.message)
            worker_take_order(ow, &received.message);
    }
}

/* Returns whether the lineup must change, and records that for the member's next calls. */
static bool notice_change(struct onward *ow)
{
    if (!transport_change_due(ow->transport))
        return false;
    transport_note_loss(ow->transport);
    return true;
}

/* Repeats the message until a change seats the program, because a change may drop it. */
static void offer_program(struct onward *ow, int64_t now_ns)
{
    struct occupant *occupant = &ow->occupant;
    if (occupant->pid == 0 || occupant->is_seated || now_ns < occupant->tell_ns)
        return;
    occupant->tell_ns = now_ns + REPORT_NS;
    worker_send(ow, &(struct message){.kind = MESSAGE_OCCUPIED});
}

/* Polls at most a thousand times a second, because onward_next must cost about a microsecond. A
 * controller also does its periodic work here. */
void worker_poll(struct onward *ow)
{
    int64_t now = clock_ns();
    if (now < ow->worker->telling.poll_ns)
        return;
    ow->worker->telling.poll_ns = now + POLL_NS;
    take_messages(ow);
    if (ow->control)
        control_tick(ow);
    if (notice_change(ow))
        return;
    if (ow->role.rank >= 0 && now >= ow->worker->telling.report_ns)
        worker_report(ow);
    send_warning(ow);
    ending_tell_give_up(ow, now);
    offer_program(ow, now);
}

/* A ring can arrive before MPI reports the change, and all members wait for this one. The bell
 * ignores further rings for a while, so false ones cannot keep the member spinning. */
void worker_sleep(struct onward *ow, int64_t pause_ns)
{
    if (ow->occupant.idle)
        ow->occupant.idle(ow->occupant.context);
    if (transport_loss_seen(ow->transport) || !bell_sleep(&ow->worker->bell, pause_ns))
        return;
    for (int64_t until_ns = clock_ns() + POLL_NS; !ow->end.is_known && clock_ns() < until_ns;
         sched_yield()) {
        take_messages(ow);
        if (notice_change(ow))
            return;
    }
}

/* A poll after a step finds cold caches, and takes up to 20 us. The step's own MPI calls notice a
 * loss. An order may need two polls to arrive, and both fit into its lead of 50 ms. A controller or
 * a service must answer sooner. */
void worker_poll_after_step(struct onward *ow)
{
    if (ow->control || ow->options.service ||
        clock_ns() >= ow->worker->telling.poll_ns + (STEP_POLL_NS - POLL_NS))
        worker_poll(ow);
}

int onward_metric(struct onward *ow, const char *name, double value)
{
    struct telling *telling = &ow->worker->telling;
    if (!name || !*name || strlen(name) >= RUNDIR_METRIC_NAME_BYTES)
        return error_set(&ow->error, ONWARD_ERR_ARGUMENT,
                         "onward_metric: the name has to have 1 to %d bytes",
                         RUNDIR_METRIC_NAME_BYTES - 1);
    uint32_t i = 0;
    while (i < telling->metric_count && strcmp(telling->metrics[i].name, name) != 0)
        i++;
    if (i == RUNDIR_METRICS)
        return error_set(&ow->error, ONWARD_ERR_LIMIT, "onward_metric: more than %d names",
                         RUNDIR_METRICS);
    strcpy(telling->metrics[i].name, name);
    telling->metrics[i].value = value;
    if (i == telling->metric_count)
        telling->metric_count++;
    return ONWARD_OK;
}

void onward_warn(struct onward *ow, const char *text)
{
    if (ow->control) {
        control_warn(ow, "%.255s", text);
        return;
    }
    worker_warn(ow, text);
}

void worker_forget_epoch(struct onward *ow)
{
    worker_checkpoint_forget(ow);
    ending_forget_epoch(ow);
    sums_cancel(ow);
    pieces_end(ow);
    deal_forget(ow);
    ow->in_step = ow->worker->nan.is_told = false;
    ow->worker->telling.poll_ns = ow->worker->telling.report_ns = 0;
    ow->worker->telling.awaited_step = -1;
}

void worker_note_complete(struct onward *ow)
{
    int64_t now_ns = clock_ns();
    epoch_note_step(ow, now_ns);
    speed_note_step(ow, now_ns);
}

/* Using the poll time saves a clock call and is off by at most one poll interval. An epoch's first
 * step has no poll time yet. */
void worker_note_step(struct onward *ow)
{
    int64_t polled_ns = ow->worker->telling.poll_ns;
    epoch_note_step(ow, polled_ns ? polled_ns : clock_ns());
}
