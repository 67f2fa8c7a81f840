/* rank_address.c - see rank_address.h. */
#include "fixed_ranks/command/rank_address.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/ports.h"
#include "core/place.h"

enum { FIRST_PORT = 20000, PORT_COUNT = 9000, MOST_TRIES = 64 };

/* Returns the port if it is free. For 0 the kernel chooses one. */
static uint32_t try_port(uint16_t port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    socklen_t size = sizeof address;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool found = fd >= 0 && bind(fd, (struct sockaddr *)&address, size) == 0 &&
                 getsockname(fd, (struct sockaddr *)&address, &size) == 0;
    if (fd >= 0)
        close(fd);
    return found ? ntohs(address.sin_port) : 0;
}

/* Rank 0 binds the port only after its imports. Until then the kernel could give one of its own
 * range to any connection, and that range begins at 32768 by default. */
uint32_t rank_free_port(void)
{
    uint64_t first = (uint64_t)clock_ns() / 1000 + (uint64_t)getpid() * 7919;
    struct port_range range = {FIRST_PORT, FIRST_PORT + PORT_COUNT - 1};
    uint32_t port = 0;
    ports_read(PORTS_VARIABLE, &range); /* The launcher has refused a wrong value. */
    for (uint64_t i = 0; port == 0 && i < MOST_TRIES; i++)
        port = try_port((uint16_t)(range.first + (first + i) % (range.last - range.first + 1u)));
    return port ? port : try_port(0);
}

/* Uses the name from the task's host list, because a host's own name may not resolve elsewhere. */
void rank_find_address(const char *host, bool is_only, char *address)
{
    char name[PLACE_NAME_BYTES];
    const char *names = getenv("ONWARD_HOST_NAMES");
    const char *listed = place_listed_name(names ? names : "", host, name);
    snprintf(address, RANK_ADDRESS_BYTES, "%s", is_only ? "127.0.0.1" : listed);
}
