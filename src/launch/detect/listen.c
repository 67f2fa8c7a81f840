/* listen.c - see listen.h. */
#include "launch/detect/listen.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/ports.h"

enum { QUEUE_BYTES = 4 << 20 };

static int open_loopback(struct listener *listener)
{
    struct sockaddr_in loopback = {.sin_family = AF_INET};
    loopback.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    listener->fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    bool is_bound =
        listener->fd >= 0 && bind(listener->fd, (struct sockaddr *)&loopback, sizeof loopback) == 0;
    return is_bound ? AF_INET : -1;
}

/* Binds to all IPv6 and IPv4 addresses, or to IPv4 alone if that fails. Returns the family, or -1
 * with errno. */
static int open_everywhere(struct listener *listener, uint16_t port)
{
    struct sockaddr_in6 any6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    struct sockaddr_in any4 = {.sin_family = AF_INET, .sin_port = htons(port)};
    int off = 0, type = SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK;
    listener->fd = socket(AF_INET6, type, 0);
    if (listener->fd >= 0 &&
        setsockopt(listener->fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off) == 0 &&
        bind(listener->fd, (struct sockaddr *)&any6, sizeof any6) == 0)
        return AF_INET6;
    if (listener->fd >= 0)
        close(listener->fd);
    listener->fd = socket(AF_INET, type, 0);
    return listener->fd >= 0 && bind(listener->fd, (struct sockaddr *)&any4, sizeof any4) == 0
               ? AF_INET
               : -1;
}

static bool read_port(const struct listener *listener, uint16_t *port)
{
    union {
        struct sockaddr any;
        struct sockaddr_in in;
        struct sockaddr_in6 in6;
    } bound;
    socklen_t size = sizeof bound;
    if (getsockname(listener->fd, &bound.any, &size) != 0)
        return false;
    *port = ntohs(bound.any.sa_family == AF_INET ? bound.in.sin_port : bound.in6.sin6_port);
    return true;
}

/* Returns true if other hosts may be able to reach this address. */
static bool is_useful(const struct ifaddrs *item, int family)
{
    if (!item->ifa_addr || !(item->ifa_flags & IFF_UP) || (item->ifa_flags & IFF_LOOPBACK) ||
        item->ifa_addr->sa_family != family)
        return false;
    return family == AF_INET ||
           !IN6_IS_ADDR_LINKLOCAL(&((const struct sockaddr_in6 *)item->ifa_addr)->sin6_addr);
}

static void add_addresses(const struct ifaddrs *list, int family, unsigned carrier,
                          struct beat_target *target)
{
    for (; list && target->address_count < BEAT_MAX_ADDRESSES; list = list->ifa_next) {
        if (!is_useful(list, family) || (list->ifa_flags & IFF_RUNNING) != carrier)
            continue;
        const void *address =
            family == AF_INET
                ? (const void *)&((const struct sockaddr_in *)list->ifa_addr)->sin_addr
                : (const void *)&((const struct sockaddr_in6 *)list->ifa_addr)->sin6_addr;
        if (inet_ntop(family, address, target->addresses[target->address_count],
                      BEAT_ADDRESS_BYTES))
            target->address_count++;
    }
}

/* A full list may lack the only address that the members can reach. So it gets the one from which
 * this host reaches the peer. Connecting a UDP socket asks for the route, and sends nothing. */
static void add_route(const char *peer, struct beat_target *target)
{
    struct addrinfo *found;
    struct sockaddr_storage own;
    socklen_t size = sizeof own;
    char text[BEAT_ADDRESS_BYTES];
    if (getaddrinfo(peer, "9", &(struct addrinfo){.ai_socktype = SOCK_DGRAM}, &found) != 0)
        return;
    int fd = socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool is_new = fd >= 0 && connect(fd, found->ai_addr, found->ai_addrlen) == 0 &&
                  getsockname(fd, (struct sockaddr *)&own, &size) == 0 &&
                  getnameinfo((struct sockaddr *)&own, size, text, sizeof text, NULL, 0,
                              NI_NUMERICHOST) == 0 &&
                  !strchr(text, '%');
    for (int i = 0; is_new && i < target->address_count; i++)
        is_new = strcmp(text, target->addresses[i]) != 0;
    if (is_new)
        strcpy(target->addresses[BEAT_MAX_ADDRESSES - 1], text);
    if (fd >= 0)
        close(fd);
    freeaddrinfo(found);
}

/* The list is cut at BEAT_MAX_ADDRESSES. So IPv4 comes first, and interfaces without a carrier,
 * such as idle bridges of containers, come last. */
static int fill_target(const struct listener *listener, int family, const char *peer,
                       struct beat_target *target)
{
    struct ifaddrs *list;
    *target = (struct beat_target){
        .addresses = {"127.0.0.1"}, .address_count = 1, .token = listener->token};
    if (!read_port(listener, &target->port))
        return -1;
    if (!peer)
        return 0;
    if (getifaddrs(&list) != 0)
        return -1;
    static const unsigned carriers[] = {IFF_RUNNING, 0};
    for (size_t i = 0; i < sizeof carriers / sizeof *carriers; i++) {
        add_addresses(list, AF_INET, carriers[i], target);
        if (family == AF_INET6)
            add_addresses(list, AF_INET6, carriers[i], target);
    }
    freeifaddrs(list);
    if (target->address_count == BEAT_MAX_ADDRESSES)
        add_route(peer, target);
    return 0;
}

int listen_open(struct listener *listener, const char *peer, struct error *error)
{
    char text[BEAT_TARGET_BYTES];
    struct beat_target target;
    int queue_bytes = QUEUE_BYTES;
    listener->fd = -1;
    ssize_t got = getrandom(&listener->token, sizeof listener->token, 0);
    int family = -1;
    static const char *const variables[] = {PORTS_VARIABLE, "ONWARD_UDP_PORTS"};
    struct port_range range = {0, 0};
    if (ports_read(PORTS_VARIABLE, &range) && range.first > 0 &&
        range.last - range.first + 1 < PORTS_LEAST)
        return error_set(error, ONWARD_ERR_INPUT,
                         PORTS_VARIABLE "=%.40s: expected at least %d ports",
                         getenv(PORTS_VARIABLE), PORTS_LEAST);
    for (size_t i = 0; i < sizeof variables / sizeof *variables; i++)
        if (!ports_read(variables[i], &range))
            return error_set(error, ONWARD_ERR_INPUT, "%s=%.40s: " PORTS_EXPECTED, variables[i],
                             getenv(variables[i]));
    for (long port = range.first;
         got == (ssize_t)sizeof listener->token && family < 0 && port <= range.last; port++) {
        if (listener->fd >= 0)
            close(listener->fd);
        family = peer ? open_everywhere(listener, (uint16_t)port) : open_loopback(listener);
    }
    if (family < 0 || fill_target(listener, family, peer, &target) != 0) {
        int problem = errno;
        listen_close(listener);
        return error_set_errno(error, ONWARD_ERR_IO, problem,
                               "heartbeats cannot be received: a UDP socket");
    }
    setsockopt(listener->fd, SOL_SOCKET, SO_RCVBUF, &queue_bytes, sizeof queue_bytes);
    beat_target_text(&target, text);
    setenv("ONWARD_BEAT", text, 1);
    return ONWARD_OK;
}

bool listen_take(struct listener *listener, int *budget, struct beat *beat)
{
    unsigned char bytes[BEAT_MOST_BYTES + 1];
    struct notice notice;
    ssize_t got;
    while (*budget > 0 && (got = recv(listener->fd, bytes, sizeof bytes, MSG_DONTWAIT)) >= 0) {
        --*budget;
        if (beat_decode(bytes, (size_t)got, beat) && beat->token == listener->token)
            return true;
        if (listener->take_notice && notice_decode(bytes, (size_t)got, &notice) &&
            notice.token == listener->token)
            listener->take_notice(listener->context, &notice);
    }
    return false;
}

void listen_close(struct listener *listener)
{
    if (listener->fd >= 0)
        close(listener->fd);
    listener->fd = -1;
}
