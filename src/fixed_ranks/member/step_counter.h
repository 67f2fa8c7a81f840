/* step_counter.h - memory through which a rank with the block tells its member of its steps.
 *
 * A step of a simulation may take microseconds, which is less than a message. So the rank asks its
 * member only at a step that may have to be saved, and the member reads of the others here. */
#ifndef FIXED_RANKS_STEP_COUNTER_H
#define FIXED_RANKS_STEP_COUNTER_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/stat.h>

struct step_counter {
    _Atomic int64_t passed; /* The rank writes the newest step that it has ended without asking. */
    _Atomic int64_t limit;  /* The member writes the step from which on the rank has to ask. */
};

/* Returns NULL unless the file has the size of a counter, and can be mapped. */
static inline struct step_counter *step_counter_map(int fd)
{
    struct stat status;
    if (fstat(fd, &status) != 0 || status.st_size != sizeof(struct step_counter))
        return NULL;
    void *bytes = mmap(NULL, (size_t)status.st_size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    return bytes == MAP_FAILED ? NULL : bytes;
}

#endif
