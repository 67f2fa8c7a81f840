/* slab_cover.c - weights, which test whether parts cover an array exactly once; see slab.h.
 *
 * Element (i, j, ...) weighs a^i b^j ... modulo the prime 2^61 - 1, for fixed arbitrary bases a, b,
 * ... A slab's weight is then a product of geometric series, so no element is visited. A wrong
 * cover passes only if the bases are a root of its error polynomial. The chance of that is about
 * the sum of the array's extents over 2^61. */
#include "store/checkpoint/slab.h"

#define PRIME (((uint64_t)1 << 61) - 1)

static const uint64_t bases[ONWARD_MAX_DIMS] = {
    0x0a3b195354a39b70, 0x1b03738712fad5c8, 0x13198a2e03707344, 0x04093822299f31d0,
    0x082efa98ec4e6c89, 0x052821e638d01377, 0x1e5466cf34e90c6c, 0x00ac29b7c97c50dd};

uint64_t slab_weight_sum(uint64_t a, uint64_t b)
{
    uint64_t sum = a + b;
    return sum >= PRIME ? sum - PRIME : sum;
}

static uint64_t times(uint64_t a, uint64_t b)
{
    unsigned __int128 product = (unsigned __int128)a * b;
    return slab_weight_sum((uint64_t)product & PRIME, (uint64_t)(product >> 61));
}

static uint64_t power(uint64_t base, uint64_t exponent)
{
    uint64_t result = 1;
    for (; exponent > 0; exponent >>= 1) {
        if (exponent & 1)
            result = times(result, base);
        base = times(base, base);
    }
    return result;
}

/* Computes 1 + ratio + ... + ratio^(terms - 1) by repeated doubling. */
static uint64_t series(uint64_t ratio, uint64_t terms)
{
    uint64_t sum = 0, next = 1; /* the sum so far, and the next term */
    for (int bit = 63; bit >= 0; bit--) {
        sum = times(sum, slab_weight_sum(next, 1));
        next = times(next, next);
        if (terms >> bit & 1) {
            sum = slab_weight_sum(times(sum, ratio), 1);
            next = times(next, ratio);
        }
    }
    return sum;
}

/* Returns a slab's weight along one dimension: its whole blocks plus any cut block. */
static uint64_t line_weight(const struct onward_slab *slab, int d, const uint64_t *dims)
{
    uint64_t base = bases[d], count = slab->count[d], block = slab->block[d];
    uint64_t rest = slab_extent(slab, d, dims) % (block > 0 ? block : 1);
    uint64_t whole = rest > 0 ? count - 1 : count;
    uint64_t blocks = times(series(power(base, slab->stride[d]), whole), series(base, block));
    uint64_t cut = times(power(base, whole * slab->stride[d]), series(base, rest));
    return times(power(base, slab->start[d]), slab_weight_sum(blocks, cut));
}

uint64_t slab_weight(const struct onward_slab *slab, int ndims, const uint64_t *dims)
{
    uint64_t weight = 1;
    for (int d = 0; d < ndims; d++)
        weight = times(weight, line_weight(slab, d, dims));
    return weight;
}
