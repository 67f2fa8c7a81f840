/* memory.h - how much memory a process can still take on this host. Local, thread-safe. */
#ifndef BASE_MEMORY_H
#define BASE_MEMORY_H

#include <stdint.h>

/* Returns the bytes that this process can allocate before the kernel swaps or kills a process of
 * its control group. Batch systems give each job such a group, with a limit far below the host's
 * memory. Returns UINT64_MAX if the kernel does not say. root is "" for this host; tests pass their
 * own tree. */
uint64_t memory_available_bytes(const char *root);

#endif
