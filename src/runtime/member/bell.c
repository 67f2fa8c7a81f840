/* bell.c - see bell.h. A bell is a datagram socket in Linux's abstract namespace. No other host can
 * reach it, and it leaves no file behind when its process is killed. */
#include "runtime/member/bell.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/clock.h"

/* For ALERT_NS after a ring, each sleep lasts ALERT_PAUSE_NS, because the ring can arrive before
 * MPI reports the change. These sleeps ignore the socket, so that a flood of rings cannot make the
 * member spin. */
enum { ALERT_NS = 20000000, ALERT_PAUSE_NS = 1000000, RINGS_AT_ONCE = 1024 };

static struct sockaddr_un address_of(uint64_t run, uint32_t pid)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "onward-%" PRIx64 "-%" PRIu32, run,
             pid);
    return address;
}

void bell_open(struct bell *bell, uint64_t run, uint32_t pid)
{
    struct sockaddr_un address = address_of(run, pid);
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    *bell = (struct bell){.is_open = fd >= 0, .fd = fd, .run = run};
    if (fd >= 0 && bind(fd, (const struct sockaddr *)&address, sizeof address) != 0)
        bell_close(bell);
}

void bell_close(struct bell *bell)
{
    if (bell->is_open)
        close(bell->fd);
    bell->is_open = false;
}

void bell_ring(const struct bell *bell, uint32_t pid)
{
    struct sockaddr_un address = address_of(bell->run, pid);
    if (bell->is_open)
        sendto(bell->fd, "", 1, MSG_NOSIGNAL, (const struct sockaddr *)&address, sizeof address);
}

bool bell_sleep(struct bell *bell, int64_t pause_ns)
{
    char ring;
    struct pollfd rings = {bell->is_open ? bell->fd : -1, POLLIN, 0};
    if (clock_ns() < bell->alert_until_ns) {
        sleep_ns(ALERT_PAUSE_NS);
        return false;
    }
    if (poll(&rings, 1, (int)(pause_ns / 1000000)) <= 0)
        return false;
    for (int i = 0; i < RINGS_AT_ONCE && recv(bell->fd, &ring, 1, 0) >= 0; i++)
        ;
    bell->alert_until_ns = clock_ns() + ALERT_NS;
    return true;
}
