/* grow.h - arrays that grow by one element at a time. */
#ifndef BASE_GROW_H
#define BASE_GROW_H

#include <stdlib.h>

/* Makes room for one more element in an array of `count`, and returns the array. Returns NULL if
 * out of memory; the old array is then unchanged. The room doubles at each power of two, so the
 * array must begin as NULL and grow only through this function. */
static inline void *grow_by_one(void *array, size_t count, size_t element_bytes)
{
    if (count & (count - 1))
        return array;
    return realloc(array, (count > 0 ? 2 * count : 1) * element_bytes);
}

#endif
