/* slot_pairing.c - which relay gets which program.
 *
 * Relays of several mpiruns may be connected at once: a dying one, the running one, and a standby
 * that may never take over. So each relay is compared only with those of its own start. */
#include <stddef.h>

#include "core/slots/internal.h"

static struct slot_relay *find_relay(struct program_slots *slots, int64_t id)
{
    for (uint32_t i = 0; id != 0 && i < slots->relay_count; i++)
        if (slots->relays[i].id == id)
            return &slots->relays[i];
    return NULL;
}

/* Returns the start of the program's relay, or 0. */
static int64_t paired_start(struct program_slots *slots, const struct program_slot *slot)
{
    const struct slot_relay *relay = find_relay(slots, slot->relay);
    return relay ? relay->start : 0;
}

static bool is_vacant(const struct slot_relay *relay, int64_t start)
{
    return relay->rank > 0 && relay->start == start && !relay->is_paired;
}

static void take_hello(struct program_slots *slots, const struct slots_event *event)
{
    slots->relays[slots->relay_count++] =
        (struct slot_relay){.id = event->relay, .start = event->start, .rank = event->rank};
    if (event->start > slots->start && event->start > 1)
        slots->is_first = slots->has_failed = false;
    if (event->start > slots->start)
        slots->start = event->start;
    slots->has_new_relay |= event->start == slots->start && event->start > 1;
}

/* A message that names a program may arrive when its relay already has the next one. */
void slot_pairing_record(struct program_slots *slots, const struct slots_event *event)
{
    struct slot_relay *relay = find_relay(slots, event->relay);
    if (event->type == SLOTS_RELAY_HELLO && slots->relay_count < SLOTS_MAX_RELAYS)
        take_hello(slots, event);
    if (!relay)
        return;
    if (event->type == SLOTS_RELAY_WANT || event->type == SLOTS_RELAY_OVER)
        relay->wants = event->type == SLOTS_RELAY_WANT;
    if (event->type == SLOTS_RELAY_GONE)
        *relay = slots->relays[--slots->relay_count];
    for (struct program_slot *slot = slots->list; slot < slots->list + slots->count; slot++) {
        if (slot->relay != event->relay)
            continue;
        if (event->type == SLOTS_RELAY_GONE)
            slot->relay = 0;
        else if (event->type == SLOTS_RELAY_OVER)
            slot_fire(slots, slot, FINISH);
        else if (event->type == SLOTS_RELAY_PROVEN && event->pid == slot->pid)
            slot->is_proven = true;
        else if (event->type == SLOTS_RELAY_DROP && event->pid == slot->pid)
            slot_fire(slots, slot, KILL);
    }
}

uint32_t slot_pairing_demand(const struct program_slots *slots)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < slots->relay_count; i++)
        count += slots->relays[i].start == slots->start && slots->relays[i].rank > 0;
    return count;
}

/* A trainer's script takes the first program for its main process, before any has a rank. */
static int64_t wanted_rank(const struct program_slot *slot)
{
    return slot->rank == 0 && slot->number == 1 ? 1 : slot->rank;
}

/* Returns whether the relay that has this program's former rank is still without a program. */
static bool is_promised(const struct program_slots *slots, const struct program_slot *slot,
                        int64_t start)
{
    for (uint32_t i = 0; i < slots->relay_count; i++)
        if (is_vacant(&slots->relays[i], start) && slots->relays[i].rank == wanted_rank(slot))
            return true;
    return false;
}

/* A program keeps its rank where it can, since the code behind its loop may be meant for rank 0. */
static void serve(struct program_slots *slots, struct slot_relay *relay)
{
    struct program_slot *chosen = NULL;
    bool is_coming = false;
    for (struct program_slot *slot = slots->list; slot < slots->list + slots->count; slot++) {
        bool is_own = wanted_rank(slot) == relay->rank;
        if (slot->state != SLOT_READY || (!is_own && is_promised(slots, slot, relay->start)))
            continue;
        if (slot->relay)
            is_coming |= paired_start(slots, slot) < relay->start;
        else if (!chosen || is_own)
            chosen = slot;
    }
    if (chosen) {
        chosen->relay = relay->id;
        chosen->rank = relay->rank;
        relay->is_paired = relay->is_answered = true;
        relay->is_forsaken = false;
        slots_emit(slots, SLOTS_DO_PAIR, chosen, relay->id, 0);
    } else if (!is_coming && !relay->is_answered) {
        relay->is_answered = true;
        slots_emit(slots, SLOTS_TELL_NONE, NULL, relay->id, 0);
    }
}

static bool is_waiting(const struct slot_relay *relay, int64_t start)
{
    return is_vacant(relay, start) && relay->wants && !relay->is_forsaken;
}

/* Tells a relay for which no program is on its way, so that the task does not wait. */
static void forsake_if_hopeless(struct program_slots *slots, struct slot_relay *relay)
{
    int coming = 0;
    for (const struct program_slot *slot = slots->list; slot < slots->list + slots->count; slot++)
        coming += slot_is_in_use(slots, slot) && paired_start(slots, slot) != relay->start;
    for (const struct slot_relay *other = slots->relays; other < relay; other++)
        coming -= is_waiting(other, relay->start);
    relay->is_forsaken = coming <= 0;
    if (relay->is_forsaken)
        slots_emit(slots, SLOTS_TELL_FORSAKEN, NULL, relay->id, 0);
}

void slot_pairing_review(struct program_slots *slots)
{
    const struct slot_relay *end = slots->relays + slots->relay_count;
    for (struct slot_relay *relay = slots->relays; relay < end; relay++)
        if (relay->wants && !relay->is_paired)
            serve(slots, relay);
    for (struct slot_relay *relay = slots->relays; relay < end; relay++) {
        if (!slots->needs_mpi && is_waiting(relay, relay->start))
            forsake_if_hopeless(slots, relay);
        if (slots->has_failed && is_vacant(relay, slots->start)) {
            slots->has_failed = false;
            slots_emit(slots, SLOTS_TELL_FAILED, NULL, relay->id, slots->failed_status);
        }
    }
}

bool slot_pairing_end(struct program_slots *slots, struct program_slot *slot, int32_t status)
{
    struct slot_relay *relay = find_relay(slots, slot->relay);
    if (!relay)
        return false;
    slots_emit(slots, SLOTS_TELL_ENDED, slot, relay->id, status);
    relay->is_paired = false;
    slot->relay = 0;
    return true;
}
