/* verify_log.c - finds the worker that first contributed wrong bits to a sum.
 *
 * A wrong bit in one worker's state enters its next contribution, and the total spreads it to all
 * states. Only the contributions to that sum identify the worker. So each worker notes a checksum
 * of what it adds to each sum. When the steps are done again, another worker has each rank. The
 * first difference at a rank points to the worker that had the rank in the first pass. */
#include <stdlib.h>
#include <string.h>

#include "runtime/verify/verify_parts.h"
#include "store/io/hash.h"

enum { MAX_ROOM = 1 << 20, FIRST_ROOM = 1 << 10, BLOCK_BYTES = 1024 };

static bool make_room(struct verify_log *log)
{
    uint32_t room = log->room > 0 ? 2 * log->room : FIRST_ROOM;
    if (log->count[log->pass] < log->room)
        return true;
    if (room > MAX_ROOM)
        return false;
    for (int i = 0; i < 2; i++) {
        uint64_t *sums = realloc(log->sums[i], room * sizeof *sums);
        if (!sums)
            return false;
        log->sums[i] = sums;
    }
    int64_t *steps = realloc(log->steps, room * sizeof *steps);
    if (!steps)
        return false;
    log->steps = steps;
    log->room = room;
    return true;
}

void verify_log_begin(struct verify_log *log, int64_t from_step, uint64_t limit_bytes)
{
    log->pass = log->count[0] = log->count[1] = 0;
    log->from_step = from_step;
    log->limit_bytes = limit_bytes;
}

void verify_log_repeat(struct verify_log *log)
{
    log->pass = 1;
    log->count[1] = 0;
}

/* Hashes evenly spaced blocks of a large sum, to keep the bytes read near the limit. */
static uint64_t add_blocks(uint64_t seed, const unsigned char *bytes, size_t size, uint64_t limit)
{
    if (size <= limit)
        return XXH3_64bits_withSeed(bytes, size, seed);
    size_t distance = size / (limit / BLOCK_BYTES + 1);
    for (size_t at = 0; at + BLOCK_BYTES <= size; at += distance)
        seed = XXH3_64bits_withSeed(bytes + at, BLOCK_BYTES, seed);
    return seed;
}

void verify_log_add(struct verify_log *log, const struct sum *sum, int64_t step)
{
    uint32_t at = log->count[log->pass];
    const void *partial;
    size_t size;
    if (log->limit_bytes == 0 || step < log->from_step || !make_room(log))
        return;
    uint64_t seed = at > 0 ? log->sums[log->pass][at - 1] : 1;
    for (uint32_t i = 0; (partial = sum_partial(sum, i, &size)); i++)
        seed = add_blocks(seed, partial, size, log->limit_bytes);
    log->sums[log->pass][at] = seed;
    if (log->pass == 0)
        log->steps[at] = step;
    log->count[log->pass]++;
}

/* Sets *is_equal if each rank contributed the same in both passes, up to and including sum `at`.
 * *wrong is the rank if exactly one differed, else VERDICT_NONE. */
static int compare_at(struct onward *ow, uint32_t at, int64_t *values, bool *is_equal,
                      uint32_t *wrong)
{
    const struct verify_log *log = &ow->verify->log;
    uint32_t size = (uint32_t)ow->verify->home.size;
    memset(values, 0, 2 * size * sizeof *values);
    values[ow->verify->home.rank] = (int64_t)(log->sums[0][at] >> 1);
    values[size + (uint32_t)ow->role.rank] = (int64_t)(log->sums[1][at] >> 1);
    int code = transport_max(ow->transport, values, (int)(2 * size));
    *is_equal = true;
    *wrong = VERDICT_NONE;
    for (uint32_t rank = 0; rank < size && code == ONWARD_OK; rank++)
        if (values[rank] != values[size + rank]) {
            *wrong = *is_equal ? rank : VERDICT_NONE;
            *is_equal = false;
        }
    return code;
}

/* Bisects the sums below `end` for the first one that differs. */
static uint32_t search(struct onward *ow, uint32_t end, int64_t *values, int64_t *step)
{
    uint32_t first = 0, last = end, suspect = VERDICT_NONE, wrong;
    bool is_equal;
    while (first < last) {
        uint32_t middle = first + (last - first) / 2;
        if (compare_at(ow, middle, values, &is_equal, &wrong) != ONWARD_OK)
            return VERDICT_NONE;
        if (is_equal) {
            first = middle + 1;
        } else {
            last = middle;
            suspect = wrong;
        }
    }
    *step = first < end ? ow->verify->log.steps[first] : -1;
    return suspect;
}

uint32_t verify_log_suspect(struct onward *ow, int64_t *step)
{
    const struct verify_log *log = &ow->verify->log;
    int64_t fewest =
        log->count[0] < log->count[1] ? -(int64_t)log->count[0] : -(int64_t)log->count[1];
    uint32_t suspect = VERDICT_NONE;
    *step = -1;
    int64_t *values = calloc(2 * (size_t)ow->verify->home.size, sizeof *values);
    if (!values)
        fewest = 0;
    if (transport_max(ow->transport, &fewest, 1) == ONWARD_OK && fewest < 0)
        suspect = search(ow, (uint32_t)-fewest, values, step);
    free(values);
    return suspect;
}

void verify_log_release(struct verify_log *log)
{
    free(log->sums[0]);
    free(log->sums[1]);
    free(log->steps);
}
