/* control_act.c - carries out the actions of the decision core: orders to workers, files in the
 * run directory, lines in the event log. Results go back to the core as events, at once; the core
 * bounds how deep that nests (one action leads to at most one result). */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/message.h"
#include "base/say.h"
#include "runtime/controller/control.h"
#include "runtime/member/options.h"

void control_warn(struct onward *ow, const char *format, ...)
{
    char text[512];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    control_tell(ow, MESSAGE(NONE, "%s", text));
}

void control_tell(struct onward *ow, const struct user_message *message)
{
    control_event(ow, "warning", rundir_encode_message(message));
    if (!getenv("ONWARD_INCARNATION")) /* No launcher shows the log. */
        say("warning: %s", message->text);
}

void control_order(struct onward *ow, struct message message, bool workers_only)
{
    for (uint32_t i = 0; i < ow->seats.count; i++) {
        if (workers_only && ow->seats.list[i].rank < 0)
            continue;
        if (ow->seats.list[i].member == ow->member)
            worker_take_order(ow, &message);
        else
            transport_send(ow->transport, (int)i, &message, sizeof message);
    }
}

static void tell_steps_lost(struct onward *ow, const struct controller_action *action)
{
    struct copy_id set;
    char limit[96] = "";
    bool has_set = control_chosen_copy(ow, &set) && set.step == action->step;
    int64_t hosts = options_partner_hosts(&ow->options);
    if (controller_get_policy(ow->control->core)->sharded && !has_set)
        snprintf(limit, sizeof limit,
                 "; the shards outlast the loss of %d host%s at once (--host-failures)", (int)hosts,
                 hosts == 1 ? "" : "s");
    else if (has_set && ow->options.host_failures <= 0)
        snprintf(limit, sizeof limit, "; --host-failures 1 makes a copy after each step");
    control_tell(ow, MESSAGE(STEPS_LOST, "%s %u %s %lld %s",
                             control_knows_reached_step(ow) ? "" : "at least ", action->count,
                             limit[0] && !has_set && action->step > 0 ? "the checkpoint of " : "",
                             (long long)action->step, limit));
}

static void note(struct onward *ow, const struct controller_action *action)
{
    char text[WARNING_BYTES];
    switch (action->note) {
    case NOTE_STEPS_LOST:
        if (action->step == 0 && control_must_not_start_over(ow))
            return; /* control_refuse_to_start_over() prevents the fresh start */
        if (control_needs_unlisted_host(ow, action->step))
            return; /* the task ends instead */
        if (ow->options.service && ow->options.step_count >= RUNDIR_ENDLESS_STEPS)
            return; /* such steps are seconds, and the commands have the state */
        if (control_went_back(ow))
            return; /* the workers have logged the reason */
        tell_steps_lost(ow, action);
        return;
    case NOTE_SPARE_WORKERS:
        if (ow->options.service) /* a service may well have fewer subtasks than workers */
            return;
        control_tell(ow, MESSAGE(SPARE_MEMBERS, "%u", action->count));
        return;
    case NOTE_CHECKPOINT_MISSED:
        control_tell(ow,
                     MESSAGE(CHECKPOINT_LATE, "%lld %u", (long long)action->step, action->member));
        return;
    case NOTE_CHECKPOINT_FAILED:
        snprintf(text, sizeof text,
                 "the checkpoint of step %lld failed, %u in a row; it is tried again later",
                 (long long)action->step, action->count);
        break;
    case NOTE_END_TIME:
        control_tell(ow, MESSAGE(END_TIME, "%u", action->count));
        return;
    case NOTE_WAITING:
        snprintf(text, sizeof text,
                 "%s: %u of at least %u workers (%s) are left: waiting up to %u s for programs "
                 "that are starting",
                 ow->control->cause, action->count,
                 controller_get_policy(ow->control->core)->min_workers, control_name_minimum(ow),
                 controller_get_policy(ow->control->core)->program_wait_s);
        break;
    case NOTE_NO_FINAL_CHECKPOINT:
        if (ow->options.fixed_ranks <=
            0) /* A program with fixed ranks has written its result itself. */
            control_lack_final_state(ow);
        snprintf(text, sizeof text, "the final checkpoint, of step %lld, failed %u times",
                 (long long)action->step, action->count);
        break;
    case NOTE_SPAWN_FAILED:
        if (control_lacks_slots(ow)) /* spawn.c has logged the reason */
            return;
        control_tell(
            ow, MESSAGE(SPAWN_UNJOINED, "%u %s", action->count, "did not come; tried again later"));
        return;
    default:
        snprintf(text, sizeof text, "note %u of step %lld", action->note, (long long)action->step);
        break;
    }
    control_warn(ow, "%s", text);
}

static void act(struct onward *ow, const struct controller_action *action)
{
    switch (action->type) {
    case ACTION_REFORM:
        if (!epoch_is_changing(ow))
            control_plan_change(ow);
        break;
    case ACTION_OPEN_EPOCH:
        ow->control->opened = *action;
        break;
    case ACTION_WAIT:
        ow->control->opened = (struct controller_action){
            .type = ACTION_WAIT, .epoch = controller_epoch(ow->control->core)};
        break;
    case ACTION_SPAWN:
        control_order_spawn(ow, action->count);
        break;
    case ACTION_TAKE_CHECKPOINT:
        control_order_checkpoint(ow, action->step);
        break;
    case ACTION_COMMIT_CHECKPOINT:
        control_commit(ow, action->step);
        break;
    case ACTION_END_HALT:
        control_order(ow, (struct message){.kind = ORDER_CHECKPOINT, .step = -1}, true);
        break;
    case ACTION_FINISH:
        control_order(ow, (struct message){.kind = ORDER_FINISH}, true);
        break;
    case ACTION_COMPLETE:
        control_complete(ow);
        break;
    case ACTION_GIVE_UP:
        control_give_up(ow, action);
        break;
    case ACTION_NOTE:
        note(ow, action);
        break;
    case ACTION_ABANDON_CHECKPOINT: /* the shards are removed before the next checkpoint */
        control_abandon_checkpoint(ow);
        break;
    default:
        break;
    }
}

void control_feed(struct onward *ow, struct controller_event event)
{
    struct controller_actions actions;
    control_excuse_pause(ow, clock_ns() / 1000);
    event.now_us = clock_ns() / 1000;
    if (controller_step(ow->control->core, &event, &actions) != 0)
        return;
    for (uint32_t i = 0; i < actions.count && !ow->end.is_known; i++)
        act(ow, &actions.items[i]);
}
