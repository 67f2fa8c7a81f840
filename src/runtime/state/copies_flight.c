/* copies_flight.c - see copies_flight.h. */
#include "runtime/state/copies_flight.h"

#include <string.h>

#include "runtime/member/options.h"
#include "runtime/state/shards.h"
#include "runtime/state/state.h"

static bool takes_copies(const struct seat *seat)
{
    return !seat->dedicated && !seat->draining;
}

/* Returns the host's first seat that accepts copies, or the number of seats if none does. */
static uint32_t first_taker(const struct seats *seats, const char *host)
{
    uint32_t i = 0;
    while (i < seats->count &&
           !(takes_copies(&seats->list[i]) && !strcmp(seats->list[i].host, host)))
        i++;
    return i;
}

/* Returns the host that receives the copies of `host`, or NULL if no other host accepts copies. The
 * hosts form a ring in the order of first_taker. */
static const char *next_host(const struct onward *ow, const char *host)
{
    const struct seats *seats = &ow->seats;
    uint32_t own = first_taker(seats, host);
    for (uint32_t distance = 0; distance < seats->count; distance++) {
        uint32_t i = (own + distance) % seats->count;
        const char *other = seats->list[i].host;
        if (takes_copies(&seats->list[i]) && strcmp(other, host) != 0 &&
            first_taker(seats, other) == i)
            return other;
    }
    return NULL;
}

/* Adds this worker's partner on a host. A host's workers are assigned round-robin to the members of
 * the other host. */
static void add_partner(struct onward *ow, const char *host)
{
    struct flight *flight = &ow->state->copies.flight;
    uint32_t place = 0, count = 0, senders = 0;
    for (uint32_t i = 0; i < ow->seats.count; i++) {
        const struct seat *seat = &ow->seats.list[i];
        bool sends = seat->rank >= 0 && strcmp(seat->host, ow->host) == 0;
        senders += sends;
        place += sends && seat->rank < ow->role.rank;
        count += takes_copies(seat) && strcmp(seat->host, host) == 0;
    }
    for (uint32_t i = 0, at = 0; i < ow->seats.count; i++)
        if (takes_copies(&ow->seats.list[i]) && strcmp(ow->seats.list[i].host, host) == 0 &&
            at++ == place % count) {
            flight->turn += (senders - 1 - place % count) / count + (flight->to_count > 0);
            flight->to[flight->to_count++] = ow->seats.list[i].partner;
        }
}

_Static_assert((int)CADENCE_MAX_FAILURES <= (int)PARTNER_MAX_RECEIVERS, "a partner for each");

/* Takes one partner on each of the next hosts in the ring, as many as may fail at once. */
static void choose_partners(struct onward *ow)
{
    struct flight *flight = &ow->state->copies.flight;
    const char *host = next_host(ow, ow->host);
    flight->has_partner = host && flight->partner;
    flight->lacks_partner = host && !flight->partner;
    for (int64_t i = 0;
         i < options_partner_hosts(&ow->options) && host && strcmp(host, ow->host) != 0; i++) {
        add_partner(ow, host);
        host = next_host(ow, host);
    }
}

void flight_listen(struct onward *ow, struct partner_address *address)
{
    struct flight *flight = &ow->state->copies.flight;
    struct saved_place place = handle_place(ow);
    struct error error = {0};
    if (!flight->partner && !ow->dedicated && shards_any(ow) &&
        partner_start(&place, ow->run.incarnation, &flight->partner, &error) != ONWARD_OK)
        worker_note_warning(ow, error.text);
    partner_own_address(flight->partner, address);
}

struct partner *flight_partner(const struct onward *ow)
{
    return ow->state->copies.flight.partner;
}

/* Each sender may have several copies under way, which can all be ahead of another one. */
static void name_shards(struct onward *ow)
{
    struct flight *flight = &ow->state->copies.flight;
    uint32_t shards[PARTNER_MAX_SHARDS], count = own_state_shard_count(ow);
    for (uint32_t i = 0; i < count; i++)
        shards[i] = own_state_shard(ow, i).index;
    partner_name_shards(flight->partner, shards, count);
    flight->turn = (flight->turn + 1) * BACKGROUND_MOST_THREADS;
}

void flight_opened(struct onward *ow)
{
    struct partner *partner = ow->state->copies.flight.partner;
    ow->state->copies.flight = (struct flight){.partner = partner, .step = -1, .sent_step = -1};
    if (partner)
        partner_cancel(partner);
    if (ow->role.rank >= 0 && shards_any(ow))
        choose_partners(ow);
    if (ow->state->copies.flight.has_partner && ow->served.rank_count > 0)
        name_shards(ow);
}

void flight_direct(struct onward *ow, enum storage_tier tier)
{
    struct flight *flight = &ow->state->copies.flight;
    flight->is_for_disk = tier == STORAGE_DISK;
    if (tier != STORAGE_NOWHERE)
        return;
    if (flight->partner)
        partner_cancel(flight->partner);
    *flight = (struct flight){.partner = flight->partner, .step = -1, .sent_step = -1};
}

void flight_begin(struct onward *ow, const struct copy_id *id, uint64_t most_bytes)
{
    struct flight *flight = &ow->state->copies.flight;
    const struct partner_turn turn = {flight->turn, most_bytes, flight->is_for_disk};
    if (flight_is_needless(flight) || flight->step >= 0)
        return;
    flight->step = id->step;
    /* A worker that cannot send still records the step, to agree on the outcome with the others. */
    if (flight->has_partner)
        partner_send(flight->partner, flight->to, flight->to_count, id, flight->sent_step, turn);
}

bool flight_is_needless(const struct flight *flight)
{
    return !flight->has_partner && !flight->lacks_partner;
}

bool flight_is_under_way(struct onward *ow)
{
    struct flight *flight = &ow->state->copies.flight;
    char text[256];
    if (flight->step < 0 || !flight->has_partner)
        return false;
    enum partner_state state = partner_look(flight->partner, text);
    if (state == PARTNER_FAILED && !flight->has_failed)
        worker_warn(ow, text);
    flight->has_failed = state == PARTNER_FAILED;
    return state == PARTNER_SENDS;
}

struct run_flight flight_status(const struct onward *ow, uint64_t bytes)
{
    const struct flight *flight = &ow->state->copies.flight;
    char text[256];
    bool sends = flight->has_partner && flight->step >= 0 &&
                 partner_look(flight->partner, text) == PARTNER_SENDS;
    return sends ? (struct run_flight){flight->step, bytes} : (struct run_flight){0};
}
