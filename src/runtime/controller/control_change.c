/* control_change.c - begins a planned change of the lineup between two steps, so that no work is
 * lost. If that takes longer than reform_limit_s, the change interrupts the step.
 *
 * Replicated state stays in the workers' memory, so one worker simply begins the change between its
 * steps.
 *
 * Sharded state is restored from copies, which are usually some steps old. The controller therefore
 * picks a future step, where all workers write a copy and wait. The change begins when all have
 * answered. If a worker is already past that step, a later step is tried, up to COPY_TRIES times.
 * If a worker cannot write, the change begins at once.
 *
 * Relays, and the workers of a hand-over, wait at such a step too, but have nothing to write. No
 * program is then in the middle of the next step, and all local copies hold the same one.
 *
 * Workers that leave a task with kept shards have halted behind a checkpoint already. A lineup
 * that the program has found too small does not wait for a later step either. */
#include "runtime/controller/control.h"

/* FIRST_MARGIN is the first try's lead, in the units of controller_order_step(). The lead is
 * generous: a late worker delays all others, and a planned change is not urgent. */
enum { COPY_TRIES = 4, FIRST_MARGIN = 4, LATE_FACTOR = 3 };

static void begin(struct onward *ow)
{
    struct message order = {.kind = ORDER_CHANGE};
    const struct seat *first = ow->dedicated ? seats_of_rank(&ow->seats, 0) : NULL;
    if (first && transport_send(ow->transport, (int)(first - ow->seats.list), &order,
                                sizeof order) == ONWARD_OK)
        return;
    transport_ask_change(ow->transport); /* a controller that also works is between steps here */
}

/* Returns whether the step lies ahead and should be reached within half of reform_limit_s. */
static bool is_near(const struct onward *ow, int64_t step)
{
    double rate = control_steps_per_s(ow);
    int64_t distance = step - controller_order_step(ow->control->core, 0);
    return distance > 0 && (rate <= 0 || (double)distance <= rate * ow->options.reform_limit_s / 2);
}

static void order_copy(struct onward *ow)
{
    struct control *control = ow->control;
    control->change.copy_step =
        controller_order_step(control->core, FIRST_MARGIN << control->change.copy_tries);
    /* A late try shows how many steps an order takes to arrive, whatever the step time seems. */
    int64_t current = controller_current_step(control->core);
    if (control->change.copy_tries > 0)
        control->change.copy_step += LATE_FACTOR * (current - control->change.ordered_at_step);
    control->change.ordered_at_step = current;
    control->change.copy_count = 0;
    control->change.copy_tries++;
    if (control->change.copy_step >= ow->options.step_count)
        control->change.copy_step = ow->options.step_count - 1;
    if (!is_near(ow, control->change.copy_step)) {
        begin(ow);
        return;
    }
    control_order(ow, (struct message){.kind = ORDER_COPY, .step = control->change.copy_step},
                  true);
}

void control_plan_change(struct onward *ow)
{
    struct control *control = ow->control;
    control->change.epoch = controller_epoch(control->core);
    control->change.limit_ns = clock_ns() + duration_ns(ow->options.reform_limit_s);
    control->change.copy_tries = 0;
    bool halts = control_has_shards(control) || ow->occupant.is_relay ||
                 controller_hands_over(control->core);
    bool is_urgent =
        controller_halts(control->core) ||
        controller_worker_count(control->core) < controller_get_policy(control->core)->min_workers;
    if (halts && !is_urgent && !ow->options.service && !epoch_is_waiting(ow))
        order_copy(ow);
    else
        begin(ow);
}

void control_take_copied(struct onward *ow, const struct message *message)
{
    struct control *control = ow->control;
    if (message->epoch != controller_epoch(control->core) ||
        message->step != control->change.copy_step)
        return;
    bool is_late = message->code == ONWARD_ERR_ORDER && control->change.copy_tries < COPY_TRIES;
    control->change.copy_count++;
    if (message->code == ONWARD_OK &&
        control->change.copy_count < controller_worker_count(control->core))
        return;
    control->change.copy_step = -1;
    if (is_late)
        order_copy(ow);
    else
        begin(ow);
}

/* A program that finishes by itself never reaches a step that was picked beyond its end. */
void control_take_last_step(struct onward *ow, int64_t step)
{
    if (!control_awaits_change(ow) || ow->control->change.copy_step < step)
        return;
    ow->control->change.copy_step = -1;
    begin(ow);
}

bool control_awaits_change(const struct onward *ow)
{
    const struct control *control = ow->control;
    return control->change.limit_ns != 0 &&
           control->change.epoch == controller_epoch(control->core);
}

void control_forget_change(struct onward *ow)
{
    ow->control->change.limit_ns = 0;
}

void control_change_overdue(struct onward *ow)
{
    if (!control_awaits_change(ow) || clock_ns() < ow->control->change.limit_ns)
        return;
    control_forget_change(ow);
    transport_interrupt(ow->transport);
}
