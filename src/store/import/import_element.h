/* import_element.h - the elements of an IDX file: whole numbers of 1 to 4 bytes, float32 or
 * float64, all with the highest byte first. */
#ifndef STORE_IMPORT_ELEMENT_H
#define STORE_IMPORT_ELEMENT_H

#include <stddef.h>
#include <stdint.h>

enum { IDX_UNSIGNED_BYTE = 8, IDX_BYTE = 9, IDX_INT16 = 11, IDX_INT32, IDX_FLOAT, IDX_DOUBLE };

/* The size of one element of a type; 0 for an unknown type. */
size_t element_bytes(int type);
double element_value(int type, const uint8_t *bytes);

#endif
