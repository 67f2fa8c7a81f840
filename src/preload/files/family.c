/* family.c - see family.h. */
#include "preload/files/family.h"

#include <fcntl.h>
#include <linux/futex.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { SLOT_FREE, SLOT_FILLING, SLOT_USED };

static struct progress *map(int fd)
{
    void *memory = mmap(NULL, sizeof(struct progress), PROT_READ | PROT_WRITE,
                        MAP_SHARED | (fd < 0 ? MAP_ANONYMOUS : 0), fd, 0);
    return memory == MAP_FAILED ? NULL : memory;
}

bool family_begin(void)
{
    /* The limit on the size of files holds for a memfd too, and must not end a compiled program. */
    struct rlimit limit;
    bool is_shared = files.is_script || (getrlimit(RLIMIT_FSIZE, &limit) == 0 &&
                                         limit.rlim_cur >= sizeof(struct progress));
    int fd = is_shared ? memfd_create("onward-files", MFD_CLOEXEC) : -1;
    if (is_shared && (fd < 0 || ftruncate(fd, sizeof(struct progress)) != 0))
        return false;
    struct progress *progress = map(fd);
    if (!progress)
        return false;
    progress->phase = files.phase;
    progress->step = files.step;
    progress->rank = files;
    progress->fd = fd;
    __atomic_store_n(&files.progress, progress, __ATOMIC_RELEASE);
    return true;
}

bool family_join(const char *address)
{
    char target[PATH_MAX];
    struct stat status;
    /* The rank may have ended, and its process ID may be another's. */
    int fd = path_read_link(address, target) && strstr(target, "memfd:onward-files")
                 ? open(address, O_RDWR | O_CLOEXEC)
                 : -1;
    if (fd < 0)
        return false;
    struct progress *progress =
        fstat(fd, &status) == 0 && status.st_size == sizeof *progress ? map(fd) : NULL;
    close(fd);
    if (!progress)
        return false;
    files = progress->rank;
    files.progress = progress;
    files.phase = progress->phase;
    files.step = progress->step;
    files.pid = getpid();
    files.is_executed = true;
    return true;
}

bool family_is_child(void)
{
    return files.progress && files.pid != files.progress->rank.pid;
}

void family_announce(enum files_phase phase)
{
    files.progress->phase = phase;
    syscall(SYS_futex, &files.progress->phase, FUTEX_WAKE, INT_MAX, NULL, NULL, 0);
}

void family_await(enum files_phase known)
{
    while (files.progress->phase == (int)known)
        syscall(SYS_futex, &files.progress->phase, FUTEX_WAIT, known, NULL, NULL, 0);
}

bool family_put(enum shelf shelf, const struct slot *given)
{
    const size_t skipped = offsetof(struct slot, pid);
    for (int i = 0; i < FAMILY_SLOTS; i++) {
        struct slot *slot = &files.progress->slots[shelf][i];
        if (!atomic_compare_exchange_strong(&slot->state, &(int){SLOT_FREE}, SLOT_FILLING))
            continue;
        memcpy((char *)slot + skipped, (const char *)given + skipped, sizeof *slot - skipped);
        slot->state = SLOT_USED;
        return true;
    }
    return false;
}

struct slot *family_next(enum shelf shelf, struct slot *slot)
{
    if (!files.progress)
        return NULL;
    struct slot *first = files.progress->slots[shelf];
    for (slot = slot ? slot + 1 : first; slot < first + FAMILY_SLOTS; slot++)
        if (slot->state == SLOT_USED)
            return slot;
    return NULL;
}

void family_drop(struct slot *slot)
{
    atomic_compare_exchange_strong(&slot->state, &(int){SLOT_USED}, SLOT_FREE);
}

void family_warn(const char *path, const char *reason)
{
    struct slot slot = {0};
    snprintf(slot.text, sizeof slot.text, "%.400s%c%.400s", path, '\0', reason);
    for (struct slot *each = NULL; (each = family_next(SHELF_WARNED, each));)
        if (!strcmp(each->text, slot.text))
            return;
    (void)family_put(SHELF_WARNED, &slot); /* A full shelf has warnings enough. */
}
