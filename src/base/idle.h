/* idle.h - how long the cores of a process have had nothing to do. Local, thread-safe. */
#ifndef BASE_IDLE_H
#define BASE_IDLE_H

#include <stdint.h>
#include <sys/types.h>

/* Sums the idle time since the boot over the cores that the process may use; pid 0 is the caller.
 * Returns 0 if the kernel does not say. */
int64_t idle_ns(pid_t pid);

#endif
