/* detached.h - calls a function in a fork that outlives this process and its process group. */
#ifndef BASE_DETACHED_H
#define BASE_DETACHED_H

#include <stdbool.h>

/* The fork has no standard streams, and is killed after limit_s, since another thread may have held
 * a lock that it needs. With `waits` the call returns once the fork has ended. Returns false if
 * there is no fork. */
bool detached_call(void (*work)(void *context), void *context, unsigned limit_s, bool waits);

#endif
