/* nan.h - finds a NaN among floating-point numbers. An infinity is none: it may be a mask, or the
 * best loss so far. */
#ifndef BASE_NAN_H
#define BASE_NAN_H

#include <stdbool.h>
#include <stdint.h>

/* python/onward/_script/model.py has the same numbers. Those of C's types are their sizes. */
enum nan_format { NAN_NONE, NAN_BFLOAT16, NAN_FLOAT16, NAN_FLOAT32 = 4, NAN_FLOAT64 = 8 };

/* Returns false for any format that is not named above. */
bool nan_is_in(const void *data, uint64_t bytes, int format);

/* A look at a state gives one bit to each of its arrays. Many arrays share the 64 bits. */
static inline uint64_t nan_bit(uint64_t array)
{
    return UINT64_C(1) << array % 64;
}

#endif
