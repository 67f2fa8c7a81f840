/* nan.c - see nan.h.
 *
 * Without its sign, a NaN is any pattern above that of infinity. Adding a full mantissa then
 * carries into the place of the sign. So one sum tests all numbers of a word, in any format. */
#include "base/nan.h"

#include <string.h>

enum { BLOCK_WORDS = 64 };

static const struct masks {
    uint64_t signs, mantissas;
} formats[] = {[NAN_BFLOAT16] = {0x8000800080008000, 0x007f007f007f007f},
               [NAN_FLOAT16] = {0x8000800080008000, 0x03ff03ff03ff03ff},
               [NAN_FLOAT32] = {0x8000000080000000, 0x007fffff007fffff},
               [NAN_FLOAT64] = {0x8000000000000000, 0x000fffffffffffff}};

static bool is_in_block(const char *block, struct masks masks)
{
    uint64_t carries = 0;
    for (int i = 0; i < BLOCK_WORDS; i++) {
        uint64_t word;
        memcpy(&word, block + i * sizeof word, sizeof word);
        carries |= (word & ~masks.signs) + masks.mantissas;
    }
    return (carries & masks.signs) != 0;
}

bool nan_is_in(const void *data, uint64_t bytes, int format)
{
    char rest[BLOCK_WORDS * sizeof(uint64_t)] = {0};
    const char *next = data;
    if (format <= NAN_NONE || format > NAN_FLOAT64 || bytes == 0)
        return false;
    for (; bytes >= sizeof rest; bytes -= sizeof rest, next += sizeof rest)
        if (is_in_block(next, formats[format]))
            return true;
    memcpy(rest, next, bytes);
    return is_in_block(rest, formats[format]);
}
