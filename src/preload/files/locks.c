/* locks.c - see locks.h. */
#include "preload/files/locks.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include "base/path_traits.h"
#include "preload/files/table.h"

enum { MOST_LOCKS = 16, PAUSE_NS = 5000000, MOST_PAUSES = 2000 };

static atomic_int newest = -1; /* twice the descriptor, plus the kind */
static int taken[MOST_LOCKS], taken_count;

void locks_remember(int fd, enum lock_kind kind)
{
    newest = 2 * fd + (int)kind;
}

/* The descriptor may stand for another file by now. A lock on that one does no harm. */
void locks_add_to_journal(void)
{
    static uint64_t added;
    char path[PATH_MAX];
    struct stat status;
    int lock = atomic_exchange(&newest, -1);
    if (lock < 0 || fstat(lock / 2, &status) != 0 || !S_ISREG(status.st_mode) ||
        !path_of_descriptor(lock / 2, path) || table_hash(path) == added)
        return;
    added = table_hash(path);
    journal_add_stamp(ENTRY_LOCK, path, "", lock % 2, journal_next_time_ns());
}

/* A plain lock of fcntl would end as the restore closes another descriptor of the file. */
static bool is_busy(int fd, enum lock_kind kind)
{
    int result = kind == LOCK_OF_FLOCK ? flock(fd, LOCK_EX | LOCK_NB)
                                       : fcntl(fd, F_OFD_SETLK, &(struct flock){.l_type = F_WRLCK});
    return result != 0 && (errno == EAGAIN || errno == EACCES);
}

void locks_take(const struct entries *history)
{
    struct table tried = {0};
    int pauses = 0;
    for (size_t end = history->count; end > 0 && tried.count < MOST_LOCKS; end--) {
        const struct entry *entry = &history->at[end - 1];
        if (entry->head.kind != ENTRY_LOCK || !entry_is_reachable(entry) ||
            table_find(&tried, entry->path) || !table_add(&tried, entry->path))
            continue;
        /* A library may remove its lock file between two uses. */
        int creates = path_is(entry->path, PATH_OF_LIBRARY) ? O_CREAT : 0;
        int fd = open(entry->path, O_RDWR | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC | creates, 0666);
        if (fd < 0)
            continue;
        while (is_busy(fd, (enum lock_kind)entry->head.number) && pauses++ < MOST_PAUSES)
            nanosleep(&(struct timespec){0, PAUSE_NS}, NULL);
        taken[taken_count++] = fd;
    }
    table_clear(&tried);
}

void locks_release(void)
{
    while (taken_count > 0)
        close(taken[--taken_count]);
}
