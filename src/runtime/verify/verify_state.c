/* verify_state.c - the checksum of the state, and the copy of the verified one. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/pages.h"
#include "runtime/state/state.h"
#include "runtime/verify/verify_parts.h"
#include "store/io/file.h"
#include "store/io/hash.h"

static uint64_t state_bytes(const struct onward *ow)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < ow->array_count; i++)
        bytes += state_array_bytes(ow, i);
    return bytes;
}

bool verify_reserve(struct onward *ow)
{
    char text[WARNING_BYTES];
    struct verify_copy *copy = &ow->verify->copy;
    uint64_t bytes = state_bytes(ow);
    if (copy->bytes)
        return true;
    if (bytes < state_room(ow))
        copy->bytes = pages_allocate(bytes);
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
    if (verify_is_on(ow) && verify_reserve(ow))
        memset(ow->verify->copy.bytes, 0, ow->verify->copy.size);
}

void verify_keep(struct onward *ow, int64_t sum)
{
    struct verify_copy *copy = &ow->verify->copy;
    unsigned char *to = copy->bytes;
    for (uint32_t i = 0; i < ow->array_count; i++) {
        memcpy(to, ow->arrays[i].data, state_array_bytes(ow, i));
        to += state_array_bytes(ow, i);
    }
    copy->sum = sum;
    copy->step = ow->complete_step;
    copy->epoch = ow->role.epoch;
}

/* The copy is restored by the same path as state that arrives in a change of the lineup. */
void verify_go_back(struct onward *ow)
{
    const struct verify_copy *copy = &ow->verify->copy;
    const unsigned char *from = copy->bytes;
    for (uint32_t i = 0; i < ow->array_count; i++) {
        memcpy(slots_incoming(ow, i), from, state_array_bytes(ow, i));
        from += state_array_bytes(ow, i);
    }
    ow->complete_step = copy->step;
    slots_commit(ow);
}

int64_t verify_state_sum(const struct onward *ow, uint64_t *arrays)
{
    for (uint32_t i = 0; i < ow->array_count; i++)
        arrays[i] = XXH3_64bits(ow->arrays[i].data, state_array_bytes(ow, i));
    return (int64_t)(XXH3_64bits(arrays, ow->array_count * sizeof *arrays) >> 1 | 1);
}

uint64_t verify_sum_of_state(const struct onward *ow)
{
    const struct verify *verify = ow->verify;
    uint64_t arrays[ONWARD_MAX_ARRAYS];
    if (!verify_is_on(ow) || verify->is_by_processor)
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
