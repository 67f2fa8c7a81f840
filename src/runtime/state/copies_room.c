/* copies_room.c - see copies_room.h. */
#include "runtime/state/copies_room.h"

#include <stdlib.h>
#include <string.h>

#include "runtime/controller/epoch.h"
#include "runtime/state/host_room.h"
#include "runtime/state/shards.h"
#include "runtime/state/state.h"
#include "store/copies/local_disk.h"

/* A host holds the newest set, and the next one while that is written and sent. */
enum { SET_COUNT = 2, GROWTH_DIVISOR = 16 };

static const int64_t PLAN_EVERY_NS = 1000000000;

static int64_t larger(int64_t one, int64_t other)
{
    return one > other ? one : other;
}

void copies_room_opened(struct onward *ow)
{
    struct copies_room *room = &ow->state->copies.room;
    *room = (struct copies_room){.told_plan = room->told_plan,
                                 .own_bytes = ow->role.rank >= 0 ? room->own_bytes : 0,
                                 .peak_bytes = room->peak_bytes};
}

bool copies_room_wants_plan(const struct onward *ow)
{
    const struct copies_room *room = &ow->state->copies.room;
    return !own_state_loan(ow) && (clock_ns() >= room->due_ns || room->failure.code != ONWARD_OK ||
                                   (int64_t)shards_copy_bytes(ow) >
                                       room->planned_bytes + room->planned_bytes / GROWTH_DIVISOR);
}

static struct storage_host measure(const struct onward *ow, const struct memory_use *use)
{
    const struct copies_room *room = &ow->state->copies.room;
    struct storage_host host = {.own_bytes = SET_COUNT * room->own_bytes,
                                .others_bytes = SET_COUNT * room->others_bytes};
    host_room_measure(ow, use, room->peak_bytes, &host);
    return host;
}

/* Adds up the copies of this host's workers, and the memory that they have used and given back.
 * The workers plan between two steps, and so never see what a step allocates for a while. */
static bool add_on_host(struct onward *ow, int64_t *returned_bytes)
{
    struct copies_room *room = &ow->state->copies.room;
    int64_t(*sizes)[2] = calloc((size_t)ow->role.size, sizeof *sizes);
    if (!sizes) {
        transport_interrupt(ow->transport); /* releases the other workers */
        return false;
    }
    sizes[ow->role.rank][0] = room->planned_bytes = (int64_t)shards_copy_bytes(ow);
    sizes[ow->role.rank][1] = (int64_t)memory_returned_bytes();
    bool is_done = transport_max(ow->transport, *sizes, 2 * ow->role.size) == ONWARD_OK;
    room->own_bytes = *returned_bytes = 0;
    for (const struct seat *seat = ow->seats.list; seat < ow->seats.list + ow->seats.count; seat++)
        if (seat->rank >= 0 && !strcmp(seat->host, ow->host)) {
            room->own_bytes += sizes[seat->rank][0];
            *returned_bytes += sizes[seat->rank][1];
        }
    free(sizes);
    return is_done;
}

/* Only worker 0 reads the noted peak, so that the calls to the shared disk do not grow with the
 * workers. Small copies do not depend on that note. */
static bool measure_together(struct onward *ow, struct storage_host *host)
{
    struct copies_room *room = &ow->state->copies.room;
    int64_t returned_bytes;
    if (!add_on_host(ow, &returned_bytes))
        return false;
    bool reads = ow->role.rank == 0 &&
                 SET_COUNT * room->own_bytes * (1 + ow->state->copies.flight.to_count) >=
                     STORAGE_SMALL_BYTES;
    int64_t values[] = {room->own_bytes, room->planned_bytes, ow->state->copies.flight.to_count,
                        reads ? host_room_read_peak(ow) : 0};
    if (transport_max(ow->transport, values, sizeof values / sizeof *values) != ONWARD_OK)
        return false;
    struct memory_use use = memory_look("", 0);
    room->others_bytes = values[0] * values[2];
    room->is_large |= values[1] >= STORAGE_SMALL_BYTES;
    room->peak_bytes =
        larger(larger(room->peak_bytes, values[3]), (int64_t)use.private_bytes + returned_bytes);
    room->due_ns = SET_COUNT * (values[0] + room->others_bytes) < STORAGE_SMALL_BYTES ? INT64_MAX
                   : ow->complete_step == epoch_action(ow)->step ? 0 /* No step has run yet. */
                                                                 : clock_ns() + PLAN_EVERY_NS;
    *host = measure(ow, &use);
    return true;
}

/* A plan counts on the room that the copies of an earlier lineup or plan still take. The files
 * that wait for the next set are part of the plan. */
static bool is_crowded(struct onward *ow, const struct storage_host *host)
{
    const struct copies_room *room = &ow->state->copies.room;
    int64_t held_bytes =
        host->held_bytes[STORAGE_LOCAL] - (copies_files_have_free(ow) ? room->own_bytes : 0);
    return held_bytes > 0 && host->room_bytes[STORAGE_LOCAL] - held_bytes <
                                 storage_needed_bytes(host, room->plan, STORAGE_LOCAL) / SET_COUNT;
}

static bool choose(struct onward *ow)
{
    struct copies_room *room = &ow->state->copies.room;
    struct storage_host host;
    char path[PATH_MAX];
    const enum storage_plan before = room->plan;
    int64_t objections[STORAGE_PLAN_COUNT], own = ow->role.size - ow->role.rank;
    if (!measure_together(ow, &host))
        return false;
    storage_object(&host, before, room->failure.code != ONWARD_OK, own, objections);
    if (transport_max(ow->transport, objections, STORAGE_PLAN_COUNT) != ONWARD_OK)
        return false;
    room->plan = storage_choose(before, objections);
    if (objections[before] == own && room->plan > room->told_plan)
        host_room_tell_plan(ow, &host, room->plan, &room->failure);
    room->told_plan = room->plan > room->told_plan ? room->plan : room->told_plan;
    room->failure.code = ONWARD_OK;
    if (room->plan != before)
        copies_follow_plan(ow, room->plan);
    if (room->plan != before && storage_others_tier(room->plan) == STORAGE_DISK)
        host_room_make(ow, STORAGE_DISK, path, NULL); /* A copy that fails reports the reason. */
    if (is_crowded(ow, &host)) {
        if (snapshot_files_count(&ow->state->files, STORAGE_LOCAL) > copies_files_have_free(ow))
            copies_files_release(ow); /* A second name would keep a moved copy in memory. */
        if (!host_room_move_to_disk(ow))
            copies_trim(ow);
    }
    /* No copy of another host may arrive before this one has made room. */
    return transport_max(ow->transport, &own, 1) == ONWARD_OK;
}

bool copies_room_plan(struct onward *ow)
{
    if (choose(ow))
        return true;
    transport_note_loss(ow->transport);
    return false;
}

/* A program often has arrays of its own that grow with its part. */
void copies_room_yield(struct onward *ow, const struct seats *seats, uint32_t size)
{
    const struct copies_room *room = &ow->state->copies.room;
    struct saved_place place = handle_place(ow);
    uint64_t replicated_bytes, sharded_bytes;
    if (!shards_any(ow) || own_state_loan(ow) || saved_bytes(&place) < STORAGE_SMALL_BYTES)
        return;
    state_sizes(ow, &replicated_bytes, &sharded_bytes);
    int64_t growth_bytes =
        (int64_t)(sharded_bytes / size * seats_count_workers(seats, ow->host)) - room->own_bytes;
    int64_t peak_bytes = larger(room->peak_bytes, (int64_t)memory_look("", 0).private_bytes);
    host_room_clear(ow, peak_bytes + HOST_ROOM_PEAK_FACTOR * larger(growth_bytes, 0));
}

enum storage_tier copies_room_find_extra(const struct onward *ow)
{
    struct memory_use use = memory_look("", 0);
    struct storage_host host = measure(ow, &use);
    int64_t bytes = (int64_t)shards_copy_bytes(ow) * seats_count_workers(&ow->seats, ow->host);
    enum storage_tier tier = STORAGE_LOCAL;
    while (tier < STORAGE_NOWHERE &&
           storage_spare_bytes(&host, ow->state->copies.room.plan, tier) < bytes)
        tier++;
    return tier;
}

int64_t copies_room_free_memory(const struct onward *ow)
{
    struct memory_use use = memory_look("", 0);
    struct storage_host host = measure(ow, &use);
    int64_t coming_bytes = storage_needed_bytes(&host, ow->state->copies.room.plan, STORAGE_LOCAL) -
                           host.held_bytes[STORAGE_LOCAL];
    return host_room_free_memory(&use, 0) -
           (local_is_in_memory(ow->options.local_directory) ? larger(coming_bytes, 0) : 0);
}
