/* import_element.c - see import_element.h. */
#include "import_element.h"

#include <string.h>

size_t element_bytes(int type)
{
    static const size_t bytes[] = {[IDX_UNSIGNED_BYTE] = 1, [IDX_BYTE] = 1,  [IDX_INT16] = 2,
                                   [IDX_INT32] = 4,         [IDX_FLOAT] = 4, [IDX_DOUBLE] = 8};
    return type >= 0 && (size_t)type < sizeof bytes / sizeof bytes[0] ? bytes[type] : 0;
}

double element_value(int type, const uint8_t *bytes)
{
    uint64_t bits = 0;
    uint32_t half;
    float single;
    double number;
    for (size_t i = 0; i < element_bytes(type); i++)
        bits = bits << 8 | bytes[i];
    half = (uint32_t)bits;
    memcpy(&single, &half, sizeof single);
    memcpy(&number, &bits, sizeof number);
    switch (type) {
    case IDX_BYTE:
        return (int8_t)bits;
    case IDX_INT16:
        return (int16_t)bits;
    case IDX_INT32:
        return (int32_t)bits;
    case IDX_FLOAT:
        return (double)single;
    case IDX_DOUBLE:
        return number;
    default:
        return (double)bits;
    }
}
