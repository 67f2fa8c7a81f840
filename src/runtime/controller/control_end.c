/* control_end.c - see control_end.h. */
#include "runtime/controller/control_end.h"

#include <stdio.h>
#include <string.h>

#include "base/message.h"
#include "runtime/controller/control.h"
#include "runtime/member/options.h"
#include "store/rundir/rundir_completion.h"

/* Records that the task ends. The members learn of it from the next opening. */
static void decide(struct onward *ow, int code, const char *text)
{
    struct control_end *end = &ow->control->end;
    end->is_decided = true;
    end->code = code;
    snprintf(end->text, sizeof end->text, "%.*s", (int)sizeof end->text - 1, text);
}

bool control_is_fenced(struct onward *ow)
{
    struct error error;
    if (rundir_check_fence(ow->control->rundir, &error) != ONWARD_ERR_FENCED)
        return false;
    if (!ow->control->end.is_decided) {
        decide(ow, ONWARD_ERR_FENCED, error.text);
        if (!epoch_is_changing(ow))
            transport_interrupt(ow->transport);
    }
    return true;
}

/* Writes the completion record. Returns an error instead if the controller is fenced or the final
 * state is unsaved. */
static int record_completion(struct onward *ow, struct error *error)
{
    struct control *control = ow->control;
    struct run_completion completion = {ow->run.incarnation, controller_epoch(control->core),
                                        control_step_count(ow), control_seconds(ow)};
    control_await_log(ow);
    if (!control->end.is_unsaved)
        return rundir_write_completion(control->rundir, &completion, error);
    int code = rundir_check_fence(control->rundir, error);
    if (code == ONWARD_OK && control->attempt.differing_number == control->attempt.number)
        return error_set(error, ONWARD_ERR_GAVE_UP,
                         "the final state is not saved, since the %ss hold different states: "
                         "each has to update a replicated array alike",
                         message_text(MESSAGE_WORKER_NOUN));
    return code != ONWARD_OK ? code
                             : error_set(error, ONWARD_ERR_STOPPED,
                                         "the final state could not be written to %s; make room "
                                         "and resume",
                                         ow->run.path);
}

static void order_end(struct onward *ow, int code)
{
    ow->end.is_known = true;
    ow->end.code = code;
    control_order(ow, (struct message){.kind = ORDER_COMPLETE, .code = code}, false);
}

void control_complete(struct onward *ow)
{
    struct error error = {0};
    int code = record_completion(ow, &error);
    if (code == ONWARD_OK && control_step_count(ow) < RUNDIR_ENDLESS_STEPS)
        snprintf(error.text, sizeof error.text, "%lld step%s complete",
                 (long long)control_step_count(ow), control_step_count(ow) == 1 ? "" : "s");
    else if (code != ONWARD_OK)
        ow->error = error;
    control_write_end(ow, code, error.text);
    order_end(ow, code);
}

void control_end_in_change(struct onward *ow, int code, const char *text)
{
    decide(ow, code, text);
    control_write_end(ow, code, ow->control->end.text);
}

/* Fixed ranks wait at their block once a stop has its checkpoint. They close their files if they
 * hear of the end, and are otherwise killed with mpirun. */
static bool ranks_await_end(const struct onward *ow, int code)
{
    const struct controller *core = ow->control->core;
    return ow->options.fixed_ranks > 0 && code == ONWARD_ERR_STOPPED &&
           controller_checkpoint_step(core) >= 0 &&
           controller_checkpoint_step(core) >= controller_best_step(core);
}

void control_end(struct onward *ow, int code, const char *text)
{
    control_end_in_change(ow, code, text);
    if (epoch_is_changing(ow))
        return;
    /* The workers of a service wait for no peer, so an order reaches them where no change can. */
    if ((ow->options.service || ranks_await_end(ow, code)) && !transport_can_change(ow->transport))
        order_end(ow, control_end_error(ow));
    else
        transport_interrupt(ow->transport);
}

int control_end_error(struct onward *ow)
{
    return error_set(&ow->error, ow->control->end.code, "%s", ow->control->end.text);
}

static int give_up_code(uint8_t reason)
{
    bool stops = reason == GIVE_UP_STOPPED || reason == GIVE_UP_END_TIME;
    bool has_few = reason == GIVE_UP_TOO_FEW || reason == GIVE_UP_STATE_ON_HOSTS;
    return has_few ? ONWARD_ERR_TOO_FEW : stops ? ONWARD_ERR_STOPPED : ONWARD_ERR_GAVE_UP;
}

const char *control_name_minimum(const struct onward *ow)
{
    uint32_t least = controller_get_policy(ow->control->core)->min_workers;
    return least > (uint32_t)ow->options.min_workers ? "the program needs so many" : "--min";
}

static void end_for_need(struct onward *ow, uint8_t reason, uint32_t least)
{
    char text[REPORT_TEXT_BYTES];
    snprintf(text, sizeof text, "the program needs at least %u workers, and %s", least,
             reason == GIVE_UP_TOO_FEW ? "fewer are there"
                                       : "the task has fewer subtasks or a lower --max");
    control_end(ow, reason == GIVE_UP_TOO_FEW ? ONWARD_ERR_TOO_FEW : ONWARD_ERR_INPUT, text);
}

void control_give_up(struct onward *ow, const struct controller_action *action)
{
    const char *const reasons[] = {
        [GIVE_UP_TOO_FEW] = message_text(MESSAGE_BELOW_MINIMUM),
        [GIVE_UP_STOPPED] = "stopped as asked; it can be resumed",
        [GIVE_UP_NO_PROGRESS] = message_text(MESSAGE_NO_PROGRESS),
        [GIVE_UP_BUDGET] = "the budget of restarts is used up",
        [GIVE_UP_END_TIME] = "stopped before the end of its time; it can be resumed",
        [GIVE_UP_NO_STATE] = "no whole copy of the state is left anywhere",
        [GIVE_UP_STATE_ON_HOSTS] = message_text(MESSAGE_STATE_ON_LOST_HOSTS),
    };
    uint8_t reason = action->reason;
    uint32_t least = controller_get_policy(ow->control->core)->min_workers;
    if (reason == GIVE_UP_CANNOT_FIT)
        end_for_need(ow, reason, action->count);
    else if (reason == GIVE_UP_TOO_FEW && least > (uint32_t)ow->options.min_workers)
        end_for_need(ow, reason, least);
    else
        control_end(ow, give_up_code(reason), reasons[reason]);
}

/* Returns whether a survivor has reported `step` or a later one in this change. Dead workers may
 * have got further than is known, since workers do not report every step. */
static bool is_witnessed(const struct controller *core, int64_t step)
{
    for (uint32_t i = 0; i < controller_member_count(core); i++) {
        const struct core_member *member = controller_member(core, i);
        if (member->reported && member->complete_step >= step)
            return true;
    }
    return false;
}

/* Returns whether a checkpoint is known to hold the newest step, so that local copies can go. */
static bool newest_is_saved(const struct onward *ow)
{
    const struct controller *core = ow->control->core;
    int64_t step = controller_checkpoint_step(core), best = controller_best_step(core);
    return step >= 0 && step >= best && is_witnessed(core, best);
}

/* Adds the host to the set. Returns false if it was there already. */
static bool add_host(json_t *hosts, const char *host)
{
    bool is_new = json_object_get(hosts, host) == NULL;
    json_object_set_new_nocheck(hosts, host, json_true());
    return is_new;
}

/* Chooses one member per host to save ("leave") the newest state there when the core ends the task
 * early. Replicated state in the program's own memory would otherwise die with its processes.
 * Nobody is chosen if a checkpoint is as new. The other members and the launcher wait for the
 * writes. */
static void choose_leavers(struct onward *ow, const struct change_report *reports, int count,
                           struct opening *opening, struct seat *seats)
{
    int64_t saved = controller_checkpoint_step(ow->control->core), newest = 0;
    int code = ow->control->end.code;
    for (int i = 0; i < count; i++)
        if (reports[i].clean && reports[i].fate == FATE_MAY_LEAVE &&
            reports[i].complete_step > newest)
            newest = reports[i].complete_step;
    bool is_wanted =
        code == ONWARD_ERR_TOO_FEW || code == ONWARD_ERR_STOPPED || code == ONWARD_ERR_GAVE_UP;
    if (!is_wanted || newest == 0 || newest <= saved)
        return;
    json_t *hosts = json_object();
    for (int i = 0; i < count; i++)
        seats[i].leaves = reports[i].clean && reports[i].fate == FATE_MAY_LEAVE &&
                          reports[i].complete_step == newest && add_host(hosts, seats[i].host);
    json_decref(hosts);
    opening->state_bytes = control_state_bytes(reports, count, opening);
    control_event(ow, "leave",
                  json_pack("{s:I, s:f}", "bytes", (json_int_t)opening->state_bytes, "limit_s",
                            options_change_limit_s(&ow->options, opening->state_bytes)));
}

void control_fill_end(struct onward *ow, const struct change_report *reports, int count,
                      struct opening *opening, struct seat *seats)
{
    const struct control_end *end = &ow->control->end;
    opening->end.is_now = true;
    choose_leavers(ow, reports, count, opening, seats);
    opening->saved = newest_is_saved(ow);
    opening->end.restarts = end->restarts && end->code == ONWARD_ERR_STOPPED;
    for (int i = 0; i < count; i++)
        opening->end.drops_programs |= reports[i].refusal_code == ONWARD_ERR_TOO_FEW;
    opening->end.code = end->code;
    memcpy(opening->end.text, end->text, sizeof opening->end.text);
}

bool control_ends(const struct onward *ow)
{
    return ow->control->end.is_decided;
}

void control_lack_final_state(struct onward *ow)
{
    ow->control->end.is_unsaved = true;
}

/* A final stop overrides a stop with a restart, whichever is requested first. */
void control_note_stop(struct onward *ow, bool restarts)
{
    if (!restarts || !controller_is_stopping(ow->control->core))
        ow->control->end.restarts = restarts;
}

enum behind control_behind_checkpoint(const struct onward *ow)
{
    if (!controller_is_stopping(ow->control->core))
        return controller_halts(ow->control->core) ? BEHIND_STOP : BEHIND_STEPS;
    return ow->control->end.restarts ? BEHIND_START : BEHIND_STOP;
}

void control_inherit_end(struct onward *ow)
{
    struct run_completion completion = {.incarnation = -1};
    rundir_read_completion(ow->control->rundir, &completion, &(bool){false}, NULL);
    if (completion.incarnation == ow->run.incarnation)
        decide(ow, ONWARD_OK, "");
}
