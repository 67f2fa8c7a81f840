/* pages.h - memory for vectors and states, which may be large. */
#ifndef BASE_PAGES_H
#define BASE_PAGES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Allocates memory aligned to 64 bytes, or returns NULL. Release it with free(). From 2 MiB on it
 * is aligned to huge pages and asks for them: the first use of 100 MB then takes 12 ms instead
 * of 70. */
void *pages_allocate(size_t bytes);

/* As pages_allocate, but 256 KiB or more are rounded up to huge pages. That suits the few vectors
 * which every step passes over. */
void *pages_allocate_rounded(size_t bytes);

/* As pages_allocate_rounded, but the memory is zeroed. */
void *pages_allocate_zeroed(size_t bytes);

/* Makes the kernel provide the pages of memory whose contents do not matter. */
void pages_touch(void *memory, size_t bytes);

/* Memory that another process can map through `fd`. A zeroed struct holds no memory. */
struct pages_file {
    void *base;
    uint64_t bytes;
    int fd;
};

/* Maps zeroed memory from a file without a name, which needs no room in any directory. Returns
 * false if memory or descriptors are short. */
bool pages_file_create(struct pages_file *file, uint64_t bytes);
void pages_file_close(struct pages_file *file);
bool pages_file_holds(const struct pages_file *file, const void *address);

/* Maps shared memory a second time, until munmap. Returns NULL for any other memory. */
void *pages_map_again(const void *base, size_t bytes);

#endif
