/* memory.h - how much memory a process can still take on this host. Local, thread-safe. */
#ifndef BASE_MEMORY_H
#define BASE_MEMORY_H

#include <stdint.h>
#include <sys/types.h>

/* Returns the bytes that this process can allocate before the kernel swaps or kills a process of
 * its control group. Batch systems give each job such a group, with a limit far below the host's
 * memory. Returns UINT64_MAX if the kernel does not say. root is "" for this host; tests pass their
 * own tree. */
uint64_t memory_available_bytes(const char *root);

/* All sizes but the first are those of the group with the lowest limit, or else of the host. */
struct memory_use {
    uint64_t available_bytes; /* as memory_available_bytes returns them */
    uint64_t limit_bytes;
    uint64_t private_bytes; /* the heaps and stacks of all processes */
    uint64_t shared_bytes;  /* the files in memory */
    /* Rises when any of the groups meets its limit, or the innermost has a kill for memory. */
    uint64_t shortages;
};
/* Looks at the control groups of a process. If pid is 0 or has ended, the caller's count. */
struct memory_use memory_look(const char *root, pid_t pid);
/* Returns by how much this process is smaller than at its largest. */
uint64_t memory_returned_bytes(void);
/* Returns how many processes the kernel has killed for memory since the host has booted. */
uint64_t memory_count_kills(void);

#endif
