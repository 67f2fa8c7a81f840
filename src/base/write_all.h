/* write_all.h - writes bytes to a file, a pipe or a terminal, however many calls that takes. */
#ifndef BASE_WRITE_ALL_H
#define BASE_WRITE_ALL_H

#include <errno.h>
#include <poll.h>
#include <stdbool.h>
#include <unistd.h>

/* Returns how many bytes were written. After a short count, errno holds the reason.
 *
 * Another process may have made the descriptor non-blocking. The wait then ends as that of a
 * blocking write does, when the reader reads or exits. */
static inline size_t write_counted(int fd, const void *bytes, size_t size)
{
    size_t done = 0;
    while (done < size) {
        ssize_t count = write(fd, (const char *)bytes + done, size - done);
        if (count > 0)
            done += (size_t)count;
        else if (count < 0 && errno == EAGAIN)
            poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, -1);
        else if (count == 0 || errno != EINTR)
            break;
    }
    return done;
}

static inline bool write_all(int fd, const void *bytes, size_t size)
{
    return write_counted(fd, bytes, size) == size;
}

#endif
