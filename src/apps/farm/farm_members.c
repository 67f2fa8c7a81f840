/* farm_members.c - the controller's view of a farm's members and the subtasks they hold. Applies
 * their reports to the queue and the journal. */
#include <stdio.h>
#include <string.h>

#include "apps/farm/farm_control.h"
#include "apps/frame/member.h"

static uint32_t number_host(struct farm_control *control, const char *name)
{
    uint32_t known = journal_hosts_find(&control->hosts, name);
    if (known != UINT32_MAX)
        return known;
    struct journal_record record = {.kind = JOURNAL_HOST, .host = control->hosts.count};
    snprintf(record.name, sizeof record.name, "%.*s", JOURNAL_HOST_BYTES - 1, name);
    journal_hosts_add(&control->hosts, record.host, name);
    farm_add(control, &record);
    return record.host;
}

/* Returns the member's slot in the queue, or FARM_MAX_MEMBERS if it has none. */
static uint32_t slot_of(const struct farm_control *control, uint32_t member)
{
    for (uint32_t slot = 0; slot < control->member_count; slot++)
        if (control->members[slot].member == member)
            return slot;
    return FARM_MAX_MEMBERS;
}

static void set_aside(struct farm_control *control, uint32_t subtask)
{
    char text[FARM_TEXT_BYTES];
    struct journal_record record = {.subtask = subtask,
                                    .kind = JOURNAL_POISON,
                                    .attempt = queue_attempts(control->queue, subtask)};
    farm_add(control, &record);
    farm_count_failure(control);
    snprintf(text, sizeof text,
             "subtask %u took down the worker that ran it %u times and is set aside", subtask + 1,
             control->settings.max_losses);
    onward_warn(control->ow, text);
}

static void lose(struct farm_control *control, uint32_t slot)
{
    uint32_t blamed;
    struct farm_member *member = &control->members[slot];
    queue_lost(control->queue, slot, &blamed);
    if (blamed != QUEUE_NONE) {
        struct journal_record record = {.subtask = blamed,
                                        .kind = JOURNAL_LOST,
                                        .host = member->host,
                                        .member = member->member};
        farm_add(control, &record);
        if (queue_state(control->queue, blamed) == QUEUE_POISON)
            set_aside(control, blamed);
    }
    *member = (struct farm_member){0};
}

static bool is_listed(const struct onward_member *members, uint32_t count, uint32_t member)
{
    for (uint32_t i = 0; i < count; i++)
        if (members[i].member == member)
            return true;
    return false;
}

static uint32_t take_slot(struct farm_control *control, const struct onward_member *member)
{
    uint32_t slot = slot_of(control, member->member);
    if (slot == FARM_MAX_MEMBERS) {
        slot = slot_of(control, 0);
        if (slot == FARM_MAX_MEMBERS && control->member_count < FARM_MAX_MEMBERS)
            slot = control->member_count++;
    }
    return slot;
}

void farm_members(void *context, const struct onward_member *members, uint32_t count)
{
    struct farm_control *control = ((struct member *)context)->control;
    for (uint32_t slot = 0; slot < control->member_count; slot++)
        if (control->members[slot].member != 0 &&
            !is_listed(members, count, control->members[slot].member))
            lose(control, slot);
    control->hellos_missing = control->worker_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t slot = take_slot(control, &members[i]);
        if (slot == FARM_MAX_MEMBERS)
            continue; /* the core never has this many members */
        struct farm_member *member = &control->members[slot];
        *member = (struct farm_member){.member = members[i].member,
                                       .slot = member->member ? member->slot : 0,
                                       .behind = member->member ? member->behind : 0,
                                       .works = members[i].works,
                                       .host = number_host(control, members[i].host)};
        control->hellos_missing++;
        control->worker_count += members[i].works;
    }
}

static void record_result(struct farm_control *control, uint32_t slot,
                          const struct runner_result *result, enum journal_kind kind)
{
    struct journal_record record = {.subtask = result->name.id,
                                    .kind = (uint8_t)kind,
                                    .exit_status = result->exit_status,
                                    .signal = result->signal,
                                    .timed_out = result->timed_out,
                                    .host = control->members[slot].host,
                                    .start_us = result->start_us,
                                    .run_us = result->run_us,
                                    .out_bytes = result->out_bytes,
                                    .err_bytes = result->err_bytes,
                                    .attempt = result->name.attempt,
                                    .member = control->members[slot].member};
    farm_add(control, &record);
}

/* A result is ignored if it was already reported, or if another worker now holds its attempt. */
static void take_result(struct farm_control *control, uint32_t slot,
                        const struct runner_result *result)
{
    struct queue *queue = control->queue;
    if (result->name.id >= control->subtask_count ||
        queue_attempts(queue, result->name.id) + 1 != result->name.attempt)
        return;
    if (queue_state(queue, result->name.id) == QUEUE_OPEN)
        queue_hold(queue, slot, result->name.id);
    if (result->ended) {
        queue_return(queue, slot, result->name.id);
    } else if (result->exit_status == 0 && result->signal == 0 && !result->timed_out) {
        if (queue_done(queue, slot, result->name.id)) {
            record_result(control, slot, result, JOURNAL_DONE);
            control->start.done++;
        }
    } else if (queue_failed(queue, slot, result->name.id)) {
        bool final = queue_state(queue, result->name.id) == QUEUE_FAILED;
        record_result(control, slot, result, final ? JOURNAL_FAILED : JOURNAL_TRIED);
        if (final)
            farm_count_failure(control);
    }
}

static bool holds(const uint32_t *held, uint32_t count, uint32_t subtask)
{
    for (uint32_t i = 0; i < count; i++)
        if (held[i] == subtask)
            return true;
    return false;
}

/* After an epoch change, the worker's own list decides which subtasks it holds. */
static void take_hello(struct farm_control *control, uint32_t slot, const uint32_t *held,
                       uint32_t count)
{
    struct queue *queue = control->queue;
    for (uint32_t at = queue_first(queue, slot), next; at != QUEUE_NONE; at = next) {
        next = queue_next(queue, slot, at);
        if (!holds(held, count, at))
            queue_return(queue, slot, at);
    }
    for (uint32_t i = 0; i < count; i++)
        if (queue_state(queue, held[i]) == QUEUE_OPEN)
            queue_hold(queue, slot, held[i]);
    if (!control->members[slot].said_hello && control->hellos_missing > 0)
        control->hellos_missing--;
    control->members[slot].said_hello = true;
    if (control->hellos_missing == 0)
        control->gathers = false;
}

static void tell_background(struct farm_control *control, uint32_t number)
{
    char text[FARM_TEXT_BYTES];
    snprintf(text, sizeof text,
             "the command of subtask %u has ended, but not what it left in the background: waiting "
             "for that, as long as --timeout allows",
             number);
    if (number > 0)
        onward_warn(control->ow, text);
}

void farm_request(void *context, uint32_t member, const void *bytes, size_t size)
{
    struct farm_control *control = ((struct member *)context)->control;
    struct farm_report report;
    uint32_t slot = slot_of(control, member);
    if (size < sizeof report || slot == FARM_MAX_MEMBERS)
        return;
    memcpy(&report, bytes, sizeof report);
    if (report.held_count > FARM_GIVE_LIMIT || report.result_count > RUNNER_MAX_ORDERS ||
        size != sizeof report + report.held_count * sizeof(uint32_t) +
                    report.result_count * sizeof(struct runner_result))
        return;
    const unsigned char *rest = (const unsigned char *)bytes + sizeof report;
    uint32_t held[FARM_GIVE_LIMIT];
    memcpy(held, rest, report.held_count * sizeof *held);
    rest += report.held_count * sizeof *held;
    for (uint32_t i = 0; i < report.result_count; i++) {
        struct runner_result result;
        memcpy(&result, rest + i * sizeof result, sizeof result);
        take_result(control, slot, &result);
    }
    if (report.hello)
        take_hello(control, slot, held, report.held_count);
    struct farm_member *sender = &control->members[slot];
    if (report.slot)
        sender->slot = report.slot;
    if (report.behind != sender->behind)
        tell_background(control, report.behind);
    sender->problem = report.problem;
    sender->behind = report.behind;
    sender->sequence = report.sequence;
    sender->want = report.want;
    sender->due = true;
}

static bool is_slot_taken(const struct farm_control *control, uint16_t slot)
{
    for (uint32_t i = 0; i < control->member_count; i++)
        if (control->members[i].slot == slot)
            return true;
    return false;
}

uint16_t farm_slot(struct farm_control *control, struct farm_member *member)
{
    for (uint16_t slot = 1; member->slot == 0 && slot <= FARM_MAX_MEMBERS; slot++)
        if (!is_slot_taken(control, slot))
            member->slot = slot;
    return member->slot;
}

int farm_output_problem(const struct farm_control *control)
{
    for (uint32_t i = 0; i < control->member_count; i++)
        if (control->members[i].problem)
            return control->members[i].problem;
    return 0;
}

void farm_add(struct farm_control *control, const struct journal_record *record)
{
    if (journal_add(control->journal, record, &control->error) != ONWARD_OK)
        farm_stop_for(control, &control->error);
}

void farm_count_failure(struct farm_control *control)
{
    control->failed++;
    control->start.failed += control->start.is_current;
}

/* A failed write may succeed later, so the task stops in a state that can be resumed. */
void farm_stop_for(struct farm_control *control, const struct error *error)
{
    onward_give_up(control->ow, ONWARD_ERR_STOPPED, error->text);
}
