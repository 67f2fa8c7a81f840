/* service.c - a task whose work is given out in messages by the program's service, beside the
 * controller. This file passes messages between the service and the workers, and turns the
 * service's progress into steps.
 *
 * The core knows steps that workers complete. Here the service alone counts them, and what it
 * counted is safe in its files. In a change, every member therefore counts as having the newest
 * step. The task resumes there and moves no state. Outside a change, rank 0 represents all workers
 * in reports to the core. The last step is announced repeatedly until each worker's report confirms
 * it. The task then ends as usual. A step that was counted is a checkpoint that was committed, so
 * that a stop has nothing to wait for. */
#include <stdlib.h>
#include <string.h>

#include "runtime/controller/control.h"
#include "runtime/member/fault.h"

enum { TELL_NS = 100000000, SERVE_NS = 30000000 };

struct program_head {
    uint32_t kind, member; /* must match the start of struct message */
};

_Static_assert(ONWARD_MAX_MESSAGE_BYTES + sizeof(struct program_head) <=
                   TRANSPORT_MAX_MESSAGE_BYTES,
               "a message of the program fits into one of the transport");

void control_lead_service(struct onward *ow, struct change_report *reports, int count)
{
    struct control *control = ow->control;
    const struct onward_service *service = ow->options.service;
    if (!service)
        return;
    if (!control->served.leads) {
        int64_t step = service->lead(service->context);
        control->served.leads = true;
        control->served.step = step > 0 ? step : 0;
        control->served.told_step = -1;
        if (step < 0 && !control_ends(ow))
            control_end(ow, (int)step, onward_error_message((int)step));
    }
    for (int i = 0; i < count; i++) {
        reports[i].complete_step = control->served.step;
        reports[i].clean = true;
    }
}

void control_tell_service(struct onward *ow)
{
    const struct onward_service *service = ow->options.service;
    uint32_t count = 0;
    if (!service)
        return;
    struct onward_member *list = calloc(ow->seats.count + 1, sizeof *list);
    if (!list) {
        control_end(ow, ONWARD_ERR_MEMORY, "no memory for the list of members");
        return;
    }
    for (uint32_t i = 0; i < ow->seats.count; i++)
        if (!ow->seats.list[i].dedicated)
            list[count++] = (struct onward_member){
                ow->seats.list[i].member, ow->seats.list[i].rank >= 0, ow->seats.list[i].host};
    service->members(service->context, list, count);
    free(list);
    ow->control->served.told_step = -1;
    ow->control->served.tell_ns = 0;
}

static void tell_core(struct onward *ow)
{
    const struct seat *first = seats_of_rank(&ow->seats, 0);
    struct control *control = ow->control;
    control->served.told_step = control->served.step;
    control_feed(ow, (struct controller_event){.type = EVENT_CHECKPOINT_COMMITTED,
                                               .step = control->served.step});
    if (ow->end.is_known || control_ends(ow))
        return;
    control_feed(ow, (struct controller_event){.type = EVENT_REPORT,
                                               .member = first ? first->member : 0,
                                               .step = control->served.step,
                                               .epoch = controller_epoch(control->core),
                                               .clean = true});
    fault_of_controller(ow, control->served.step);
}

/* Sends the service's step to each worker that has not confirmed it. Rank 0 always gets the step,
 * because tell_core() reports in its name. The next call repeats any failed send. */
static void tell_workers(struct onward *ow)
{
    struct control *control = ow->control;
    struct message order = {.kind = ORDER_PROGRESS, .step = control->served.step};
    for (uint32_t i = 0; i < ow->seats.count; i++) {
        const struct core_member *member = controller_find(control->core, ow->seats.list[i].member);
        if (!member || member->rank < 0)
            continue;
        if (ow->seats.list[i].member == ow->member)
            worker_take_order(ow, &order);
        else if (member->complete_step < control->served.step || member->rank == 0)
            transport_send(ow->transport, (int)i, &order, sizeof order);
    }
}

void control_serve(struct onward *ow)
{
    struct control *control = ow->control;
    const struct onward_service *service = ow->options.service;
    int64_t now_ns = clock_ns();
    if (!service || !control->served.leads || epoch_is_changing(ow) ||
        controller_in_change(control->core))
        return;
    int64_t step = service->serve(service->context);
    if (control_ends(ow))
        return;
    control->served.step = step > control->served.step ? step : control->served.step;
    if (control->served.step != control->served.told_step)
        tell_core(ow);
    bool at_end = control->served.step >= ow->options.step_count;
    if (!ow->end.is_known && !control_ends(ow) && (now_ns >= control->served.tell_ns || at_end)) {
        tell_workers(ow);
        control->served.tell_ns = now_ns + TELL_NS;
    }
}

bool service_take(struct onward *ow, const void *bytes, size_t size)
{
    const struct program_head *head = bytes;
    const struct onward_service *service = ow->options.service;
    if (size < sizeof *head || head->kind != MESSAGE_PROGRAM)
        return false;
    if (!service)
        return true;
    if (!ow->control) {
        service->answer(service->context, head + 1, size - sizeof *head);
    } else if (ow->control->served.leads) {
        control_stay_awake(ow, SERVE_NS);
        service->request(service->context, head->member, head + 1, size - sizeof *head);
    }
    return true;
}

void service_changed(struct onward *ow)
{
    if (ow->options.service && !ow->dedicated)
        ow->options.service->changed(ow->options.service->context);
}

void service_idle(struct onward *ow)
{
    const struct onward_service *service = ow->options.service;
    if (service && service->idle && ow->role.epoch > 0 && !ow->end.is_known)
        service->idle(service->context);
}

/* Returns the member's rank in the control communicator, or -1. */
static int rank_of(const struct onward *ow, uint32_t member)
{
    const struct seat *seat = seats_find(&ow->seats, member);
    return seat ? (int)(seat - ow->seats.list) : -1;
}

static int send_to(struct onward *ow, int rank, const void *bytes, size_t size)
{
    static union {
        struct program_head head;
        unsigned char bytes[TRANSPORT_MAX_MESSAGE_BYTES];
    } whole;
    whole.head = (struct program_head){MESSAGE_PROGRAM, ow->member};
    memcpy(&whole.head + 1, bytes, size);
    return transport_send(ow->transport, rank, &whole, sizeof whole.head + size);
}

int onward_send(struct onward *ow, uint32_t member, const void *bytes, size_t size)
{
    const struct onward_service *service = ow->options.service;
    if (!bytes || size > ONWARD_MAX_MESSAGE_BYTES)
        return error_set(&ow->error, ONWARD_ERR_ARGUMENT,
                         "onward_send: expected a message of at most %d bytes",
                         ONWARD_MAX_MESSAGE_BYTES);
    if (!service || ow->role.epoch == 0 || (member != 0 && !ow->control))
        return error_set(&ow->error, ONWARD_ERR_ORDER,
                         "onward_send: expected a task with a service, in a lineup");
    if (transport_loss_seen(ow->transport))
        return ONWARD_ERR_LOST;
    if (member == 0 && ow->control) {
        control_stay_awake(ow, SERVE_NS);
        service->request(service->context, ow->member, bytes, size);
        return ONWARD_OK;
    }
    if (member != 0 && member == ow->member) {
        service->answer(service->context, bytes, size);
        return ONWARD_OK;
    }
    int rank = member == 0 ? 0 : rank_of(ow, member);
    return rank < 0 ? ONWARD_ERR_NOT_FOUND : send_to(ow, rank, bytes, size);
}
