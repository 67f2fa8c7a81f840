/* pages.h - memory for vectors and states, which may be large. */
#ifndef BASE_PAGES_H
#define BASE_PAGES_H

#include <stddef.h>

/* Allocates memory aligned to 64 bytes, or returns NULL. Release it with free(). Large allocations
 * ask for huge pages: the first use of 100 MB then takes 12 ms instead of 70. */
void *pages_allocate(size_t bytes);

#endif
