/* ports.h - the range of ports that a site allows onward to listen on. */
#ifndef BASE_PORTS_H
#define BASE_PORTS_H

#include <stdbool.h>
#include <stdint.h>

#define PORTS_VARIABLE "ONWARD_PORTS"
#define PORTS_EXPECTED "expected PORT or FIRST-LAST, from 1 to 65535"

/* Open MPI cannot take a port again for a minute after a restart, and would hang without a free
 * one. */
enum { PORTS_LEAST = 500 };

struct port_range {
    uint16_t first, last; /* 0: the kernel chooses */
};

/* Leaves *range unchanged if the variable is empty or not set. Returns false for a wrong value. */
bool ports_read(const char *variable, struct port_range *range);

/* Returns a non-blocking TCP socket that listens on a free port of the site's range: on all
 * addresses, or with `is_local` on the loopback address. Returns -1, with errno set, if there is
 * none. */
int ports_listen(bool is_local, int backlog, uint16_t *port);

#endif
