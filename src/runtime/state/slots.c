/* slots.c - see slots.h. */
#include "runtime/state/slots.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/pages.h"
#include "runtime/state/shards.h"
#include "runtime/state/state.h"
#include "store/io/hash.h"

enum { REMOVAL_CHECK_NS = 20000000 };

/* The program itself keeps an ONWARD_ATOMIC array consistent. A sharded array has no single-step
 * state to go back to. With read-only arrays, a loss can discard step 0 after the program has left
 * it. */
static bool has_no_slots(const struct onward *ow, uint32_t array)
{
    return ow->state->protected[array].flags &
           (ONWARD_SHARDED | (read_only_any(ow) ? 0 : ONWARD_ATOMIC));
}

bool slots_have_all(const struct onward *ow)
{
    for (uint32_t i = 0; i < ow->array_count; i++)
        if (has_no_slots(ow, i))
            return false;
    return true;
}

struct local_id slots_local_id(const struct onward *ow, uint64_t *bytes)
{
    for (uint32_t i = 0; i < ow->array_count; i++)
        bytes[i] = ow->state->protected[i].bytes;
    return (struct local_id){.place = handle_place(ow),
                             .signature = checkpoint_signature(ow->arrays, ow->array_count),
                             .incarnation = ow->run.incarnation,
                             .array_count = ow->array_count,
                             .bytes = bytes,
                             .is_mappable = ow->occupant.is_relay};
}

/* Copies the initial values into the current slots. An array of onward_alloc lives in its slot from
 * now on. */
static void take_initial_values(struct onward *ow)
{
    for (uint32_t i = 0; i < ow->array_count; i++) {
        struct protected_array *array = &ow->state->protected[i];
        if (has_no_slots(ow, i))
            continue;
        if (!ow->occupant.is_relay || array->is_written || !array->is_ours) /* else both are 0 */
            memcpy(local_current(ow->state->slots.local, i), ow->arrays[i].data, array->bytes);
        if (!array->is_ours)
            continue;
        ow->arrays[i].data = local_current(ow->state->slots.local, i);
        if (!shards_any(ow))
            state_free_initial(array);
    }
}

int slots_create(struct onward *ow)
{
    uint64_t bytes[ONWARD_MAX_ARRAYS];
    struct local_id id = slots_local_id(ow, bytes);
    struct error error = {0};
    if (ow->state->slots.local)
        return ONWARD_OK;
    ow->state->slots.outlives = ow->array_count > 0 && slots_have_all(ow);
    if (ow->state->slots.outlives &&
        local_create(&id, &ow->state->slots.local, &error) != ONWARD_OK) {
        ow->state->slots.outlives = false;
        worker_note_warning(ow, error.text);
    }
    id.place.directory = NULL;
    for (uint32_t i = 0; i < ow->array_count; i++)
        if (has_no_slots(ow, i))
            bytes[i] = 0;
    int code =
        ow->state->slots.local ? ONWARD_OK : local_create(&id, &ow->state->slots.local, &ow->error);
    if (code == ONWARD_OK)
        take_initial_values(ow);
    return code;
}

static void drop_arriving(struct onward *ow)
{
    for (uint32_t i = 0; i < ow->array_count; i++) {
        free(ow->state->protected[i].arriving);
        ow->state->protected[i].arriving = NULL;
    }
}

void slots_release(struct onward *ow)
{
    drop_arriving(ow);
    for (uint32_t i = 0; i < ow->array_count; i++)
        state_free_initial(&ow->state->protected[i]);
    local_close(ow->state->slots.local);
    local_close(ow->state->slots.left);
    held_forget(ow);
}

bool slots_keep_state(struct onward *ow)
{
    uint64_t bytes = 0;
    drop_arriving(ow);
    for (uint32_t i = 0; i < ow->array_count; i++)
        bytes += has_no_slots(ow, i) ? ow->state->protected[i].bytes : 0;
    if (shards_any(ow) || bytes >= state_room(ow))
        return false;
    for (uint32_t i = 0; i < ow->array_count; i++) {
        struct protected_array *array = &ow->state->protected[i];
        if (has_no_slots(ow, i) && !(array->arriving = pages_allocate(array->bytes))) {
            drop_arriving(ow);
            return false;
        }
    }
    return true;
}

/* Copies the receive buffers into the program's arrays, and frees them. Swapping pointers would not
 * do, because the program keeps its own. */
static void take_arriving(struct onward *ow)
{
    for (uint32_t i = 0; i < ow->array_count; i++)
        if (ow->state->protected[i].arriving)
            memcpy(ow->arrays[i].data, ow->state->protected[i].arriving,
                   ow->state->protected[i].bytes);
    drop_arriving(ow);
}

void *slots_incoming(struct onward *ow, uint32_t array)
{
    if (ow->state->protected[array].arriving)
        return ow->state->protected[array].arriving;
    return ow->state->protected[array].is_ours ? local_next(ow->state->slots.local, array)
                                               : ow->arrays[array].data;
}

/* Rewrites a state file that was removed. Otherwise no copy would survive the next loss of this
 * host's processes. */
static void renew(struct onward *ow)
{
    uint64_t bytes[ONWARD_MAX_ARRAYS];
    struct local_id id = slots_local_id(ow, bytes);
    struct error error = {0};
    if (local_renew(ow->state->slots.local, &id, &error) == ONWARD_OK)
        snprintf(error.text, sizeof error.text,
                 "somebody removed the copy of the state in %.100s: it is written again",
                 id.place.directory);
    worker_note_warning(ow, error.text);
}

/* Rewrites the state file if it was removed. Checks only every REMOVAL_CHECK_NS, because a system
 * call after each short step is too slow. */
static void renew_if_removed(struct onward *ow)
{
    int64_t now_ns = clock_ns();
    if (now_ns < ow->state->slots.check_ns)
        return;
    ow->state->slots.check_ns = now_ns + REMOVAL_CHECK_NS;
    if (local_is_removed(ow->state->slots.local))
        renew(ow);
}

bool slots_has_changed(const struct onward *ow, uint32_t array)
{
    return !has_no_slots(ow, array) &&
           memcmp(local_current(ow->state->slots.local, array), ow->arrays[array].data,
                  ow->state->protected[array].bytes) != 0;
}

void slots_commit(struct onward *ow)
{
    ow->state->slots.has_step_before =
        ow->state->slots.has_step && ow->state->slots.step + 1 == ow->complete_step;
    ow->state->slots.step = ow->complete_step;
    ow->state->slots.has_step = true;
    ow->state->slots.lost_initial = false;
    take_arriving(ow);
    for (uint32_t i = 0; i < ow->array_count; i++)
        if (!has_no_slots(ow, i) && !ow->state->protected[i].is_ours)
            memcpy(local_next(ow->state->slots.local, i), ow->arrays[i].data,
                   ow->state->protected[i].bytes);
    local_commit(ow->state->slots.local, ow->role.epoch, ow->complete_step);
    renew_if_removed(ow);
    for (uint32_t i = 0; i < ow->array_count; i++)
        if (ow->state->protected[i].is_ours)
            ow->arrays[i].data = local_current(ow->state->slots.local, i);
}

void slots_discard(struct onward *ow)
{
    drop_arriving(ow);
    if (!ow->state->slots.local)
        return;
    local_discard(ow->state->slots.local);
    for (uint32_t i = 0; i < ow->array_count; i++)
        if (!has_no_slots(ow, i) && !ow->state->protected[i].is_ours)
            memcpy(ow->arrays[i].data, local_current(ow->state->slots.local, i),
                   ow->state->protected[i].bytes);
}

bool slots_may_leave(const struct onward *ow)
{
    return !ow->dedicated && !ow->state->slots.outlives && !shards_any(ow) && ow->array_count > 0;
}

bool slots_are_kept(const struct onward *ow)
{
    return ow->state->slots.outlives && local_is_linked(ow->state->slots.local);
}

static void remove_older(const struct onward *ow)
{
    uint64_t bytes[ONWARD_MAX_ARRAYS];
    struct local_id id = slots_local_id(ow, bytes);
    local_remove_older(&id);
}

void slots_leave(struct onward *ow)
{
    uint64_t bytes[ONWARD_MAX_ARRAYS];
    struct local_id id = slots_local_id(ow, bytes);
    const void *data[ONWARD_MAX_ARRAYS];
    struct error error;
    if (!slots_may_leave(ow))
        return;
    for (uint32_t i = 0; i < ow->array_count; i++)
        data[i] = ow->arrays[i].data;
    /* Remove the file of an earlier attempt, since there may be room for only one. */
    local_remove(ow->state->slots.left);
    if (local_leave(&id, data, ow->role.epoch, ow->complete_step, &ow->state->slots.left, &error) ==
        ONWARD_OK)
        remove_older(ow); /* older files go only now, since the new one might not have fitted */
    else
        worker_note_warning(ow, error.text);
}

void slots_remove_older(const struct onward *ow, bool is_saved)
{
    if (is_saved || ow->state->slots.outlives)
        remove_older(ow);
}

void slots_saved(const struct onward *ow)
{
    if (ow->role.rank >= 0 && slots_may_leave(ow))
        remove_older(ow);
}

bool slots_are_there(const struct onward *ow)
{
    return ow->state->slots.local != NULL;
}

struct pages_file slots_file(const struct onward *ow)
{
    return slots_are_there(ow) ? local_file(ow->state->slots.local) : (struct pages_file){0};
}

bool slots_have_step(const struct onward *ow)
{
    return ow->state->slots.has_step;
}

bool slots_lost_initial(const struct onward *ow)
{
    return ow->state->slots.lost_initial;
}

/* The sender may die during the transfer, and this member's state may then be the newest left. So
 * ONWARD_ATOMIC arrays are received into separate buffers. Without memory for these, the arrays are
 * invalid until slots_commit. A member that already has the sender's step needs no buffers, because
 * it receives identical bits. */
void slots_expose(struct onward *ow, int64_t step, bool is_of_memory, bool is_initial)
{
    struct slots *slots = &ow->state->slots;
    bool has_them = is_of_memory && ow->complete_step == step;
    if (slots_have_all(ow))
        return;
    if (slots->has_step && ow->complete_step >= 0 && (has_them || slots_keep_state(ow)))
        return;
    slots->has_step = false;
    /* Any other state overwrites the initial values. Only a task with sharded arrays has a copy of
     * them, made by shards_keep_initial(). */
    if (!is_initial && !shards_any(ow))
        slots->lost_initial = true;
}

void slots_disown(struct onward *ow)
{
    local_remove(ow->state->slots.left);
    local_remove(ow->state->slots.local);
}

uint64_t slots_checksum(const struct onward *ow, uint32_t array)
{
    return XXH3_64bits(ow->arrays[array].data, state_array_bytes(ow, array)) | 1;
}

uint64_t slots_checksum_before(const struct onward *ow, uint32_t array)
{
    const struct slots *slots = &ow->state->slots;
    if (!slots->has_step_before || has_no_slots(ow, array) || ow->state->protected[array].is_ours)
        return 0;
    return XXH3_64bits(local_other(slots->local, array), state_array_bytes(ow, array)) | 1;
}
