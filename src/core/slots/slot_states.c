/* slot_states.c - the life of each slot's programs. */
#include <stddef.h>

#include "core/slots/internal.h"

/* clang-format off */
static const struct {
    uint8_t from, trigger, to;
} transitions[] = {
    {SLOT_EMPTY,    FILL,    SLOT_PAUSING},
    {SLOT_PAUSING,  CHECK,   SLOT_CHECKING},
    {SLOT_PAUSING,  LAUNCH,  SLOT_STARTING},
    {SLOT_PAUSING,  DISMISS, SLOT_EMPTY},
    {SLOT_CHECKING, LAUNCH,  SLOT_STARTING},
    {SLOT_CHECKING, DISMISS, SLOT_EMPTY},
    {SLOT_STARTING, DECLARE, SLOT_READY},
    {SLOT_STARTING, KILL,    SLOT_DYING},
    {SLOT_STARTING, DISMISS, SLOT_SURPLUS},
    {SLOT_STARTING, EXIT,    SLOT_EMPTY},
    {SLOT_READY,    UNLINK,  SLOT_UNLINKED},
    {SLOT_READY,    KILL,    SLOT_DYING},
    {SLOT_READY,    FINISH,  SLOT_OVER},
    {SLOT_READY,    DISMISS, SLOT_SURPLUS},
    {SLOT_READY,    EXIT,    SLOT_EMPTY},
    {SLOT_UNLINKED, KILL,    SLOT_DYING},
    {SLOT_UNLINKED, FINISH,  SLOT_OVER},
    {SLOT_UNLINKED, DISMISS, SLOT_SURPLUS},
    {SLOT_UNLINKED, EXIT,    SLOT_EMPTY},
    {SLOT_DYING,    FINISH,  SLOT_SURPLUS},
    {SLOT_DYING,    DISMISS, SLOT_SURPLUS},
    {SLOT_DYING,    EXIT,    SLOT_EMPTY},
    {SLOT_OVER,     KILL,    SLOT_SURPLUS},
    {SLOT_OVER,     DISMISS, SLOT_SURPLUS},
    {SLOT_OVER,     EXIT,    SLOT_EMPTY},
    {SLOT_SURPLUS,  EXIT,    SLOT_EMPTY},
};
/* clang-format on */
const uint32_t slot_transition_count = sizeof transitions / sizeof *transitions;

/* The pause before a successor doubles with each failure. A program that was ready for proving_s
 * is no failure. A wrapper gets wrapper_s to pass on the status of its dead program. */
static const double first_pause_s = 0.25, proving_s = 30, wrapper_s = 0.75;

void slots_emit(struct program_slots *slots, enum slots_action_type type,
                const struct program_slot *slot, int64_t relay, int32_t status)
{
    slots->actions[slots->action_count++] =
        (struct slots_action){type, slot ? (uint32_t)(slot - slots->list) : 0, relay, status};
}

static void enter(struct program_slots *slots, struct program_slot *slot)
{
    slot->since_s = slots->now_s;
    if (slot->state == SLOT_DYING || slot->state == SLOT_SURPLUS) {
        slots_emit(slots, SLOTS_DO_KILL, slot, 0, 0);
    } else if (slot->state == SLOT_CHECKING && !slots->is_checking) {
        slots->is_checking = true;
        slots_emit(slots, SLOTS_DO_CHECK, NULL, 0, 0);
    } else if (slot->state == SLOT_STARTING) {
        slot->number = ++slots->last_number;
        slot->rank = slot->pid = 0;
        slot->is_proven = slot->has_given_up = false;
        slots_emit(slots, SLOTS_DO_START, slot, 0, 0);
    }
}

bool slot_fire(struct program_slots *slots, struct program_slot *slot, enum slot_trigger trigger)
{
    for (uint32_t i = 0; i < slot_transition_count; i++) {
        if (transitions[i].from != slot->state || transitions[i].trigger != trigger)
            continue;
        slot->state = transitions[i].to;
        slots->taken |= UINT64_C(1) << i;
        enter(slots, slot);
        return true;
    }
    return false;
}

static bool is_lost(const struct program_slot *slot)
{
    return slot->state == SLOT_UNLINKED || slot->state == SLOT_DYING;
}

/* The death of such a program is a failed start of the task, and gets no successor. */
static bool opens_task(const struct program_slots *slots, const struct program_slot *slot)
{
    return slots->is_first && slot->is_initial && slot->rank == 0;
}

bool slot_is_in_use(const struct program_slots *slots, const struct program_slot *slot)
{
    return is_lost(slot) ? slots->replaces
                         : slot->state >= SLOT_PAUSING && slot->state <= SLOT_READY;
}

static uint32_t count_in_use(const struct program_slots *slots)
{
    uint32_t count = 0;
    for (const struct program_slot *slot = slots->list; slot < slots->list + slots->count; slot++)
        count += slot_is_in_use(slots, slot);
    return count;
}

static void fill(struct program_slots *slots, uint32_t count)
{
    uint32_t there = count_in_use(slots);
    for (uint32_t i = 0; i < SLOTS_MAX && there < count && !slots->needs_mpi && !slots->is_closed;
         i++) {
        if (i < slots->count && slots->list[i].state != SLOT_EMPTY)
            continue;
        slots->count += i == slots->count;
        slots->list[i] = (struct program_slot){.is_initial = slots->last_number == 0};
        there += slot_fire(slots, &slots->list[i], FILL);
    }
}

/* A program that has completed a step has the state. One that has had a relay may have it. The
 * culprit has found its own GPU broken, and is about to end anyway. */
static int worth(const struct program_slot *slot, int32_t culprit_pid)
{
    if (slot->state == SLOT_READY && slot->pid == culprit_pid)
        return 0;
    if (slot->state != SLOT_READY)
        return is_lost(slot) ? 0 : (int)slot->state;
    return SLOT_READY + 4 * slot->is_proven + 2 * (slot->relay != 0) + (slot->rank > 0);
}

static void shrink(struct program_slots *slots, uint32_t count, int32_t culprit_pid)
{
    for (uint32_t there = count_in_use(slots); there > count; there--) {
        struct program_slot *least = NULL;
        for (struct program_slot *slot = slots->list; slot < slots->list + slots->count; slot++)
            if (slot_is_in_use(slots, slot) &&
                (!least || worth(slot, culprit_pid) <= worth(least, culprit_pid)))
                least = slot;
        if (least)
            slot_fire(slots, least, DISMISS);
    }
}

/* Only the relays of the first mpirun can open the task for a program that has given up. */
static void take_ready(struct program_slots *slots, struct program_slot *slot,
                       const struct slots_event *event)
{
    if ((event->flag && !opens_task(slots, slot)) || !slot_fire(slots, slot, DECLARE))
        return;
    slot->pid = event->pid;
    slot->ready_s = slots->now_s;
    slot->has_given_up = event->flag;
    slots->is_declared |= !event->flag;
}

static void plan_successor(struct program_slots *slots, struct program_slot *slot, int32_t status)
{
    bool is_proven = slot->is_proven || (slot->pid && slots->now_s - slot->ready_s > proving_s);
    slot->failures = is_proven ? 0 : slot->failures + 1;
    if (slot->failures == SLOTS_MAX_FAILURES) {
        slots_emit(slots, SLOTS_WARN_GIVEN_UP, slot, 0, status);
        return;
    }
    slot_fire(slots, slot, FILL);
    slot->since_s += is_proven ? 0 : first_pause_s * (1 << (slot->failures - 1));
    slot->is_successor = true;
    slot->is_initial = false;
}

static void take_exit(struct program_slots *slots, struct program_slot *slot, int32_t status)
{
    bool is_loss = slot->state < SLOT_OVER && !slots->needs_mpi;
    bool had_relay = slot_pairing_end(slots, slot, status), fails_start = opens_task(slots, slot);
    if (!slot_fire(slots, slot, EXIT) || !is_loss)
        return;
    if (!fails_start && !had_relay)
        slots_emit(slots,
                   slot->pid            ? SLOTS_WARN_UNPAIRED
                   : slot->is_successor ? SLOTS_WARN_SUCCESSOR
                                        : SLOTS_WARN_NEW,
                   slot, 0, status);
    if (!fails_start && slots->replaces)
        plan_successor(slots, slot, status);
    /* Without any program the relays might wait for a declaration for ever. */
    if (fails_start || (!slots->is_first && !slots->is_declared && count_in_use(slots) == 0)) {
        slots->has_failed = true;
        slots->failed_status = status;
    }
}

static void review(struct program_slots *slots)
{
    for (struct program_slot *slot = slots->list; slot < slots->list + slots->count; slot++)
        if ((slot->state == SLOT_UNLINKED && !slot->relay &&
             slots->now_s - slot->since_s > wrapper_s) ||
            (slot->state == SLOT_READY && slot->has_given_up && !slots->is_first))
            slot_fire(slots, slot, KILL);
    /* A new mpirun gets a program for each relay, even where a lost program gets no successor. */
    if (slots->has_new_relay)
        fill(slots, slot_pairing_demand(slots));
    slots->has_new_relay = false;
    for (struct program_slot *slot = slots->list; slot < slots->list + slots->count; slot++)
        if (slot->state == SLOT_PAUSING && slots->now_s >= slot->since_s)
            slot_fire(slots, slot, slots->checks && !slot->is_initial ? CHECK : LAUNCH);
    slot_pairing_review(slots);
}

void slots_step(struct program_slots *slots, const struct slots_event *event)
{
    slots->now_s = event->now_s;
    slots->action_count = 0;
    switch (event->type) {
    case SLOTS_TICK:
        review(slots);
        break;
    case SLOTS_WANT:
        fill(slots, event->count);
        shrink(slots, event->count, event->pid);
        break;
    case SLOTS_CLOSE:
        slots->is_closed = true;
        for (struct program_slot *slot = slots->list; slot < slots->list + slots->count; slot++)
            if (slot->state != SLOT_OVER || !event->flag)
                slot_fire(slots, slot, DISMISS);
        break;
    case SLOTS_CHECKED:
        slots->is_checking = false;
        for (struct program_slot *slot = slots->list; slot < slots->list + slots->count; slot++)
            if (slot->state == SLOT_CHECKING)
                slot_fire(slots, slot, event->flag ? LAUNCH : DISMISS);
        break;
    case SLOTS_NEEDS_MPI:
        slots->needs_mpi = true;
        break;
    case SLOTS_READY:
        take_ready(slots, &slots->list[event->slot], event);
        break;
    case SLOTS_UNLINKED:
    case SLOTS_STUCK:
        slot_fire(slots, &slots->list[event->slot], event->type == SLOTS_STUCK ? KILL : UNLINK);
        break;
    case SLOTS_EXITED:
        take_exit(slots, &slots->list[event->slot], event->status);
        break;
    default:
        slot_pairing_record(slots, event);
    }
}
