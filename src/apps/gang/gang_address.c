/* gang_address.c - see gang_address.h. */
#include "apps/gang/gang_address.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/place.h"

uint32_t gang_free_port(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET};
    socklen_t size = sizeof address;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool found = fd >= 0 && bind(fd, (struct sockaddr *)&address, size) == 0 &&
                 getsockname(fd, (struct sockaddr *)&address, &size) == 0;
    if (fd >= 0)
        close(fd);
    return found ? ntohs(address.sin_port) : 0;
}

/* Uses the name from the task's host list, because a host's own name may not resolve elsewhere. */
void gang_find_address(const char *host, bool is_only, char *address)
{
    char name[PLACE_NAME_BYTES];
    const char *names = getenv("ONWARD_HOST_NAMES");
    const char *listed = place_listed_name(names ? names : "", host, name);
    snprintf(address, GANG_ADDRESS_BYTES, "%s", is_only ? "127.0.0.1" : listed);
}
