/* element.h - the one table of the types that an array's elements may have. */
#ifndef BASE_ELEMENT_H
#define BASE_ELEMENT_H

#include "onward.h"

struct element {
    const char *name;    /* as NumPy calls the type; also for messages */
    const char *npy;     /* the type in the header of an .npy file */
    unsigned bytes;      /* 0: no such type */
    unsigned real_bytes; /* of each floating-point number in the element; 0 for an integer */
};

enum { ELEMENT_LAST_TYPE = ONWARD_DOUBLE_COMPLEX, ELEMENT_MOST_BYTES = 16 };

/* Describes an enum onward_type. Any other number gives an element of 0 bytes. */
static inline const struct element *element_of(int type)
{
    static const struct element elements[ELEMENT_LAST_TYPE + 1] = {
        {"unknown", "", 0, 0},
        [ONWARD_FLOAT] = {"float32", "<f4", 4, 4},
        [ONWARD_DOUBLE] = {"float64", "<f8", 8, 8},
        [ONWARD_INT32] = {"int32", "<i4", 4, 0},
        [ONWARD_INT64] = {"int64", "<i8", 8, 0},
        [ONWARD_UINT64] = {"uint64", "<u8", 8, 0},
        [ONWARD_BYTE] = {"uint8", "|u1", 1, 0},
        [ONWARD_FLOAT_COMPLEX] = {"complex64", "<c8", 8, 4},
        [ONWARD_DOUBLE_COMPLEX] = {"complex128", "<c16", 16, 8}};
    return &elements[type > 0 && type <= ELEMENT_LAST_TYPE ? type : 0];
}

/* Returns how many floating-point numbers an element has: 2 if complex, and 0 for an integer. */
static inline unsigned element_reals(int type)
{
    const struct element *element = element_of(type);
    return element->real_bytes > 0 ? element->bytes / element->real_bytes : 0;
}

#endif
