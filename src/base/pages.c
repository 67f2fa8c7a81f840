/* pages.c - see pages.h. */
#include "base/pages.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

enum { LINE_BYTES = 64, PAGE_BYTES = 4096, HUGE_PAGE_BYTES = 2 * 1024 * 1024 };

void *pages_allocate(size_t bytes)
{
    size_t unit = bytes < HUGE_PAGE_BYTES ? LINE_BYTES : HUGE_PAGE_BYTES;
    void *memory = aligned_alloc(unit, (bytes + unit - 1) / unit * unit);
    if (memory && unit == HUGE_PAGE_BYTES)
        madvise(memory, bytes, MADV_HUGEPAGE); /* a kernel without huge pages uses small ones */
    return memory;
}

void *pages_allocate_rounded(size_t bytes)
{
    if (bytes >= HUGE_PAGE_BYTES / 8) /* the kernel backs only whole huge pages */
        bytes = (bytes + HUGE_PAGE_BYTES - 1) / HUGE_PAGE_BYTES * HUGE_PAGE_BYTES;
    return pages_allocate(bytes);
}

void *pages_allocate_zeroed(size_t bytes)
{
    void *memory = pages_allocate_rounded(bytes);
    return memory ? memset(memory, 0, bytes) : NULL;
}

void pages_touch(void *memory, size_t bytes)
{
    for (size_t at = 0; at < bytes; at += PAGE_BYTES)
        ((volatile char *)memory)[at] = 0;
}

bool pages_file_create(struct pages_file *file, uint64_t bytes)
{
    int fd = memfd_create("onward", MFD_CLOEXEC);
    if (fd < 0)
        return false;
    void *base = ftruncate(fd, (off_t)bytes) == 0
                     ? mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0)
                     : MAP_FAILED;
    if (base == MAP_FAILED) {
        close(fd);
        return false;
    }
    if (bytes >= HUGE_PAGE_BYTES)
        madvise(base, bytes, MADV_HUGEPAGE);
    *file = (struct pages_file){base, bytes, fd};
    return true;
}

void pages_file_close(struct pages_file *file)
{
    if (!file->base)
        return;
    munmap(file->base, file->bytes);
    close(file->fd);
    *file = (struct pages_file){0};
}

bool pages_file_holds(const struct pages_file *file, const void *address)
{
    return file->base && (uintptr_t)address - (uintptr_t)file->base < file->bytes;
}

void *pages_map_again(const void *base, size_t bytes)
{
    void *again = mremap((void *)base, 0, bytes, MREMAP_MAYMOVE);
    return again == MAP_FAILED ? NULL : again;
}
