/* ports.c - see ports.h. */
#include "base/ports.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

bool ports_read(const char *variable, struct port_range *range)
{
    char *end = getenv(variable);
    if (!end || !*end)
        return true;
    long first = strtol(end, &end, 10), last = *end == '-' ? strtol(end + 1, &end, 10) : first;
    if (*end || first < 1 || first > last || last > UINT16_MAX)
        return false;
    *range = (struct port_range){(uint16_t)first, (uint16_t)last};
    return true;
}

/* The connections of the start before must not keep a small range busy. */
static int listen_on(uint32_t host, uint16_t wanted, int backlog, uint16_t *port)
{
    struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(wanted), .sin_addr = {htonl(host)}};
    socklen_t size = sizeof address;
    int reuses = wanted != 0, fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return -1;
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &reuses, sizeof reuses) == 0 &&
        bind(fd, (struct sockaddr *)&address, size) == 0 && listen(fd, backlog) == 0 &&
        getsockname(fd, (struct sockaddr *)&address, &size) == 0) {
        *port = ntohs(address.sin_port);
        return fd;
    }
    int reason = errno;
    close(fd);
    errno = reason;
    return -1;
}

/* The search goes downward, since Open MPI takes its ports from the range's beginning. */
int ports_listen(bool is_local, int backlog, uint16_t *port)
{
    struct port_range range = {0, 0};
    int fd = -1;
    if (!ports_read(PORTS_VARIABLE, &range))
        return errno = EINVAL, -1;
    for (long wanted = range.last; fd < 0 && wanted >= range.first; wanted--)
        fd = listen_on(is_local ? INADDR_LOOPBACK : INADDR_ANY, (uint16_t)wanted, backlog, port);
    return fd;
}
