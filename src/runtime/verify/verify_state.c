/* verify_state.c - the checksum of the state, and the copy of the verified one. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/pages.h"
#include "runtime/state/shards.h"
#include "runtime/state/state.h"
#include "runtime/verify/verify_parts.h"
#include "store/io/hash.h"

static uint64_t state_bytes(const struct onward *ow)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < ow->array_count; i++)
        bytes += shards_held_bytes(ow, i);
    return bytes;
}

bool verify_reserve(struct onward *ow)
{
    char text[WARNING_BYTES];
    struct verify_copy *copy = &ow->verify->copy;
    uint64_t bytes = state_bytes(ow);
    if (copy->bytes)
        return true;
    /* A neighbour's shard arrives beside the copy and the result of the first pass. */
    if ((shards_any(ow) ? 2 * bytes : bytes) < state_room(ow))
        copy->bytes = pages_allocate(bytes > 0 ? bytes : 1); /* a worker's parts may be empty */
    copy->size = bytes;
    if (!copy->bytes && !ow->verify->room_told) {
        ow->verify->room_told = true;
        snprintf(text, sizeof text,
                 "--verify is off: host %.63s has no room for one more copy of the state, %llu "
                 "bytes for each worker",
                 ow->host, (unsigned long long)bytes);
        worker_note_warning(ow, text);
    }
    return copy->bytes != NULL;
}

void verify_prepare(struct onward *ow)
{
    if (verify_is_on(ow) && !shards_any(ow) && verify_reserve(ow))
        memset(ow->verify->copy.bytes, 0, ow->verify->copy.size);
}

void verify_keep(struct onward *ow, int64_t sum)
{
    struct verify_copy *copy = &ow->verify->copy;
    unsigned char *to = copy->bytes;
    for (uint32_t i = 0; i < ow->array_count; i++) {
        copy->array_bytes[i] = shards_held_bytes(ow, i);
        if (copy->array_bytes[i] > 0)
            memcpy(to, ow->arrays[i].data, copy->array_bytes[i]);
        to += copy->array_bytes[i];
    }
    copy->sum = sum;
    copy->step = ow->complete_step;
    copy->epoch = ow->role.epoch;
}

void verify_drop_shards(struct onward *ow)
{
    if (!shards_any(ow))
        return;
    free(ow->verify->copy.bytes);
    ow->verify->copy.bytes = NULL;
}

static int rank_after(const struct onward *ow, int places)
{
    const struct onward_role *home = &ow->verify->home;
    return (home->rank + home->size + places) % home->size;
}

/* Sends a part to the worker `places` before this one, and takes the incoming part from the worker
 * as many places after it. */
static bool pass_on(struct onward *ow, uint32_t array, int places, const void *part, uint64_t bytes)
{
    struct checkpoint_array incoming;
    shards_want(ow, array, &incoming);
    return transport_swap(ow->transport, rank_after(ow, -places), part, bytes,
                          rank_after(ow, places), incoming.data,
                          shards_incoming_elements(ow, array) *
                              handle_type_bytes(ow->arrays[array].type)) == ONWARD_OK;
}

/* The copy is restored by the same path as state that arrives in a change of the lineup. */
bool verify_go_back(struct onward *ow, uint32_t turn)
{
    const struct verify_copy *copy = &ow->verify->copy;
    const unsigned char *from = copy->bytes;
    shards_release(ow);
    bool is_fine =
        shards_lay_out(ow, rank_after(ow, (int)turn), ow->verify->home.size) == ONWARD_OK;
    for (uint32_t i = 0; i < ow->array_count; from += copy->array_bytes[i++])
        if (ow->arrays[i].sharded)
            is_fine = is_fine && pass_on(ow, i, (int)turn, from, copy->array_bytes[i]);
        else
            memcpy(slots_incoming(ow, i), from, copy->array_bytes[i]);
    ow->complete_step = copy->step;
    slots_commit(ow);
    shards_commit(ow);
    return is_fine;
}

int64_t verify_state_sum(const struct onward *ow, uint64_t *arrays)
{
    for (uint32_t i = 0; i < ow->array_count; i++)
        arrays[i] = XXH3_64bits(ow->arrays[i].data, shards_held_bytes(ow, i));
    return (int64_t)(XXH3_64bits(arrays, ow->array_count * sizeof *arrays) >> 1 | 1);
}

uint64_t verify_sum_of_state(const struct onward *ow)
{
    const struct verify *verify = ow->verify;
    uint64_t arrays[ONWARD_MAX_ARRAYS];
    if (!verify_is_on(ow) || verify->is_by_processor || shards_any(ow) ||
        verify->every == RHYTHM_OFF)
        return 0;
    bool is_known = verify->copy.step == ow->complete_step && verify->copy.epoch == ow->role.epoch;
    return (uint64_t)(is_known ? verify->copy.sum : verify_state_sum(ow, arrays));
}

bool verify_share_copy(struct onward *ow)
{
    struct verify_copy *copy = &ow->verify->copy;
    int64_t newest = copy->step, holder;
    if (transport_max(ow->transport, &newest, 1) != ONWARD_OK)
        return false;
    holder = newest >= 0 && copy->step == newest ? ow->verify->home.rank : -1;
    if (newest < 0 || transport_max(ow->transport, &holder, 1) != ONWARD_OK ||
        transport_hand_out(ow->transport, (int)holder, copy->bytes, copy->size) != ONWARD_OK ||
        transport_hand_out(ow->transport, (int)holder, &copy->sum, sizeof copy->sum) != ONWARD_OK)
        return false;
    copy->step = newest;
    return true;
}
