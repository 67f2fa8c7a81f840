/* loopback.h - keeps the ports of a task on one host off the network.
 *
 * PRRTE and Open MPI's TCP transport always listen on all addresses. Their parameters only choose
 * the addresses that peers are told. So libonward-guard stands in front of bind() in mpirun, and
 * libonward does in the members. */
#ifndef BASE_LOOPBACK_H
#define BASE_LOOPBACK_H

#include <errno.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

/* Tells the guard that its mpirun has no other host. mpirun would forward a name that begins with
 * ONWARD_. */
#define LOOPBACK_VARIABLE "ONE_HOST_OF_ONWARD"

/* Returns whether the members of this process's task meet at the loopback address alone. */
static inline bool loopback_is_chosen(void)
{
    const char *interfaces = getenv("OMPI_MCA_btl_tcp_if_include");
    return interfaces && strcmp(interfaces, "lo") == 0;
}

typedef int loopback_binder(int fd, const struct sockaddr *address, socklen_t size);

/* Calls `next`, with the loopback address in place of "all addresses". A host may lack ::1,
 * and Open MPI takes a failure of either family for an error. */
static inline int loopback_bind(loopback_binder *next, int fd, const struct sockaddr *address,
                                socklen_t size)
{
    union {
        struct sockaddr any;
        struct sockaddr_in four;
        struct sockaddr_in6 six;
    } own = {.six = {0}};
    if (address && size <= sizeof own)
        memcpy(&own, address, size);
    if (own.four.sin_family == AF_INET && own.four.sin_addr.s_addr == htonl(INADDR_ANY)) {
        own.four.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        return next(fd, &own.any, size);
    }
    if (own.six.sin6_family == AF_INET6 && IN6_IS_ADDR_UNSPECIFIED(&own.six.sin6_addr)) {
        own.six.sin6_addr = in6addr_loopback;
        int result = next(fd, &own.any, size);
        if (result == 0 || errno != EADDRNOTAVAIL)
            return result;
    }
    return next(fd, address, size);
}

#endif
