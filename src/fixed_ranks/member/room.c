/* room.c - see room.h. */
#include "fixed_ranks/member/room.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/process.h"
#include "runtime/member/options.h"
#include "runtime/state/copies.h"
#include "runtime/state/host_room.h"
#include "runtime/state/own_state.h"
#include "runtime/worker/worker_checkpoint.h"
#include "store/copies/local_disk.h"
#include "store/rundir/script_record.h"

enum { LEAST_DIRTY_BYTES = 16 << 20 };
/* A plan leaves room for parts that grow by this share, and by so many bytes. */
enum { GROWTH_DIVISOR = 16, GROWTH_BYTES = 1 << 20 };

int room_open(struct room *room, struct onward *ow, struct error *error)
{
    memset(room, 0, sizeof *room);
    room->ow = ow;
    room->peak_bytes = room->noted_bytes = host_room_read_peak(ow);
    room->kill_count = memory_count_kills();
    if (!(room->ranks = calloc(own_state_shard_count(ow), sizeof *room->ranks)))
        return error_set(error, ONWARD_ERR_MEMORY, "no memory for the ranks' files");
    room->count = own_state_shard_count(ow);
    uint64_t offset = 0;
    int code = snapshot_files_clear(ow, &offset, error);
    for (uint32_t i = 0; i < room->count; i++)
        room->ranks[i].files = (struct snapshot_files){.ow = ow,
                                                       .offset = offset,
                                                       .rank = own_state_shard(ow, i).index,
                                                       .get_saving = worker_shared_flight};
    return code;
}

/* A thread may still prepare a file, so the memory stays. */
void room_close(struct room *room)
{
    for (uint32_t i = 0; i < room->count; i++)
        snapshot_files_close(&room->ranks[i].files);
}

int room_open_spill(const struct onward *ow, bool *has_disk, struct error *error)
{
    int fd = host_room_open_unnamed(ow, STORAGE_DISK, NULL);
    *has_disk = fd >= 0;
    if (fd < 0)
        fd = host_room_open_unnamed(ow, STORAGE_NOWHERE, NULL);
    return fd >= 0 ? fd : host_room_open_unnamed(ow, STORAGE_LOCAL, error);
}

/* The script may run in another control group than its member, and each of them reserves pages. */
static struct memory_use look(struct room *room)
{
    struct memory_use use = memory_look("", room->script);
    uint64_t own_bytes = room->is_apart ? memory_available_bytes("") : UINT64_MAX;
    use.available_bytes = own_bytes < use.available_bytes ? own_bytes : use.available_bytes;
    if ((int64_t)use.private_bytes > room->peak_bytes)
        room->peak_bytes = (int64_t)use.private_bytes;
    return use;
}

/* The script may need all that the copies take, for all that is known. */
static void guess_peak(struct room *room)
{
    struct memory_use use = look(room);
    if (!room->is_note_a_guess && use.limit_bytes < INT64_MAX)
        script_record_note_peak(room->ow->run.path, (int64_t)use.limit_bytes);
    room->is_note_a_guess = true;
}

/* All hosts share the note, so a host only ever raises it, or takes back its own guess. */
static void note_peak(struct room *room)
{
    struct onward *ow = room->ow;
    bool has_risen = room->peak_bytes > room->noted_bytes + room->noted_bytes / GROWTH_DIVISOR &&
                     seats_is_first_of_host(&ow->seats, ow->host, ow->role.rank);
    if (room->is_note_a_guess || (has_risen && room->peak_bytes > host_room_read_peak(ow)))
        script_record_note_peak(ow->run.path, room->peak_bytes);
    room->noted_bytes = has_risen ? room->peak_bytes : room->noted_bytes;
    room->is_note_a_guess = false;
}

static bool takes_memory(const struct room *room)
{
    return room->is_large && storage_own_tier(room->plan) == STORAGE_LOCAL &&
           local_is_in_memory(room->ow->options.local_directory);
}

static bool has_same_groups(pid_t script)
{
    char own[4096], other[4096];
    process_read_file(getpid(), "cgroup", own, sizeof own);
    process_read_file(script, "cgroup", other, sizeof other);
    return strcmp(own, other) == 0;
}

void room_watch(struct room *room, pid_t script)
{
    if (script != room->script)
        room->is_apart = !has_same_groups(script);
    room->script = script;
    if (clock_ns() < room->look_ns)
        return;
    room->look_ns = clock_ns() + ROOM_LOOK_NS;
    struct memory_use use = look(room);
    if (use.available_bytes < (uint64_t)storage_reserve_bytes(room->peak_bytes) / 2 &&
        takes_memory(room)) {
        room->is_short = true;
        guess_peak(room);
        for (uint32_t i = 0; i < room->count; i++)
            snapshot_files_release(&room->ranks[i].files, STORAGE_TIER_COUNT);
    } else if (room->is_planned && !room->is_short) {
        note_peak(room);
    }
}

void room_note_kill(struct room *room)
{
    if (memory_count_kills() > room->kill_count && takes_memory(room))
        guess_peak(room);
}

void room_note_full(struct room *room, const struct snapshot_file *file)
{
    char text[WARNING_BYTES], buffer[PATH_MAX];
    const char *directory = file->tier == STORAGE_NOWHERE
                                ? room->ow->run.path
                                : host_room_place(room->ow, file->tier, buffer).directory;
    snprintf(text, sizeof text, "%.60s has no space left in %.160s", room->ow->host, directory);
    if (file->tier == STORAGE_NOWHERE)
        onward_warn(room->ow, text);
    else
        error_set(&room->failure, ONWARD_ERR_NO_SPACE, "%s", text);
}

static uint64_t with_growth(uint64_t bytes)
{
    return bytes + bytes / GROWTH_DIVISOR + GROWTH_BYTES;
}

bool room_wants_plan(const struct room *room, const struct snapshot *snapshot)
{
    for (uint32_t i = 0; i < room->count; i++) {
        uint64_t bytes = snapshot->ranks[i].next_bytes, planned = room->ranks[i].planned_bytes;
        if (bytes > 0 &&
            (!room->is_planned || bytes > with_growth(planned) || with_growth(bytes) < planned / 2))
            return true;
    }
    return room->is_short || room->failure.code != ONWARD_OK;
}

/* While a set follows each step, a snapshot begins before the set before it has arrived. */
static uint32_t count_files(const struct room *room)
{
    return copies_outlook(room->ow).is_each_step ? 3 : 2;
}

static struct storage_host measure(struct room *room, struct memory_use *use)
{
    struct storage_host host = {.own_bytes = count_files(room) * room->own_bytes,
                                .others_bytes = 2 * room->others_bytes};
    *use = look(room);
    host_room_measure(room->ow, use, room->peak_bytes, &host);
    return host;
}

static bool add_sizes(struct room *room, const struct team *team)
{
    struct onward *ow = room->ow;
    int64_t size = 0, *sizes = calloc((size_t)ow->role.size, sizeof size);
    bool is_large = false;
    for (uint32_t i = 0; i < room->count; i++) {
        size += (int64_t)with_growth(room->ranks[i].planned_bytes);
        is_large |= room->ranks[i].planned_bytes >= SCRIPT_LARGE_STATE_BYTES / 2;
    }
    bool is_done = sizes && team_gather_all(team, &size, sizeof size, sizes);
    room->own_bytes = 0;
    for (uint32_t i = 0; is_done && i < ow->seats.count; i++)
        if (ow->seats.list[i].rank >= 0 && !strcmp(ow->seats.list[i].host, ow->host))
            room->own_bytes += sizes[ow->seats.list[i].rank];
    free(sizes);
    int64_t values[] = {room->own_bytes, is_large};
    if (!is_done || !team_max(team, values, 2))
        return false;
    room->others_bytes =
        copies_outlook(ow).has_partners ? values[0] * options_partner_hosts(&ow->options) : 0;
    room->is_large = values[1];
    return true;
}

/* A member objects to a plan with a number that is higher for a lower rank. So the first member
 * that the old plan does not fit says why. */
bool room_plan(struct room *room, const struct team *team, const struct snapshot *snapshot)
{
    struct onward *ow = room->ow;
    struct memory_use use;
    enum storage_plan before = room->plan;
    int64_t objections[STORAGE_PLAN_COUNT], own = ow->role.size - ow->role.rank;
    for (uint32_t i = 0; i < room->count; i++)
        room->ranks[i].planned_bytes = snapshot->ranks[i].next_bytes;
    if (!add_sizes(room, team))
        return false;
    struct storage_host host = measure(room, &use);
    storage_object(&host, before, room->failure.code != ONWARD_OK, own, objections);
    if (!team_max(team, objections, STORAGE_PLAN_COUNT))
        return false;
    room->plan = storage_choose(before, objections);
    if (objections[before] == own)
        host_room_tell_plan(ow, &host, room->plan, &room->failure);
    if (room->plan != before)
        copies_follow_plan(ow, room->plan);
    room->is_planned = true;
    room->is_short = false;
    room->failure.code = ONWARD_OK;
    note_peak(room);
    return true;
}

static struct snapshot_file *add_file(struct room *room, struct room_rank *rank)
{
    enum storage_tier tier = storage_own_tier(room->plan);
    uint32_t most = room->is_large ? count_files(room) - copies_outlook(room->ow).has_earlier_sets
                                   : SNAPSHOT_MOST_FILES - 1;
    if (tier == STORAGE_NOWHERE || room->is_short ||
        snapshot_files_count(&rank->files, tier) >= most)
        return NULL;
    if (room->is_large)
        copies_trim(room->ow);
    return snapshot_files_add(&rank->files, tier, &room->failure);
}

bool room_prepare(struct room *room, uint32_t part, struct snapshot_file **ready)
{
    struct room_rank *rank = &room->ranks[part];
    enum storage_tier tier = storage_own_tier(room->plan);
    snapshot_files_release(&rank->files, tier == STORAGE_NOWHERE ? STORAGE_TIER_COUNT : tier);
    if (!room->is_large)
        return true;
    struct snapshot_file *file = snapshot_files_find(&rank->files, tier, false);
    if (!file && !snapshot_files_are_preparing(&rank->files))
        file = add_file(room, rank);
    *ready = file;
    return file && snapshot_file_prepare(file, rank->files.offset + rank->planned_bytes, true);
}

/* A part may outgrow the plan by its share of the room that the plan has left. */
static void fill_target(struct room *room, const struct room_rank *rank,
                        const struct snapshot_file *file, struct script_target *target)
{
    if (room->measured.step != room->ow->complete_step)
        room->measured.host = measure(room, &room->measured.use);
    room->measured.step = room->ow->complete_step;
    int64_t ranks = own_state_ranks_on_host(room->ow);
    int64_t left_bytes = storage_left_bytes(&room->measured.host, room->plan, file->tier);
    int64_t copies = count_files(room) + 2 * copies_outlook(room->ow).has_partners *
                                             options_partner_hosts(&room->ow->options);
    int64_t dirty_bytes = host_room_free_memory(&room->measured.use, room->peak_bytes) / ranks / 2;
    *target = (struct script_target){
        .offset = rank->files.offset,
        .most_bytes = (room->is_planned ? with_growth(rank->planned_bytes) : 0) +
                      (uint64_t)(left_bytes > 0 ? left_bytes / ranks / copies : 0),
        .dirty_bytes =
            file->is_in_memory
                ? 0
                : (uint64_t)(dirty_bytes > LEAST_DIRTY_BYTES ? dirty_bytes : LEAST_DIRTY_BYTES),
        .generation = rank->files.generation};
}

struct snapshot_file *room_take(struct room *room, uint32_t part, enum room_need need,
                                bool may_displace, struct script_target *target)
{
    struct room_rank *rank = &room->ranks[part];
    enum storage_tier tier = storage_own_tier(room->plan);
    bool is_stuck = tier == STORAGE_NOWHERE || !may_displace;
    snapshot_files_release(&rank->files, tier == STORAGE_NOWHERE ? STORAGE_TIER_COUNT : tier);
    struct snapshot_file *file = snapshot_files_find(&rank->files, tier, true);
    if (!file && (may_displace || !room->is_large))
        file = add_file(room, rank);
    if (!file && (need == ROOM_AT_ANY_COST ||
                  (need == ROOM_FOR_CHECKPOINT && (is_stuck || !room->is_large))))
        file = snapshot_files_add(&rank->files, STORAGE_NOWHERE, &room->ow->error);
    if (!file)
        return NULL;
    fill_target(room, rank, file, target);
    target->may_be_put_off = need == ROOM_FOR_COPY && !copies_outlook(room->ow).is_each_step;
    /* A large state first gives only its sizes, so that its pages are made beside the steps. */
    if (!room->is_planned && target->may_be_put_off &&
        target->most_bytes > SCRIPT_LARGE_STATE_BYTES)
        target->most_bytes = SCRIPT_LARGE_STATE_BYTES;
    file->is_handed_out = true;
    file->step = room->ow->complete_step;
    return file;
}
