/* guard.c - see guard.h. */
#include "preload/guard/guard.h"

#include <dlfcn.h>
#include <errno.h>
#include <ifaddrs.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>

#include "base/loopback.h"
#include "preload/guard/lost_daemons.h"

/* One end of a connection, in network order. An IPv4 address within IPv6 counts as IPv4. */
struct endpoint {
    sa_family_t family;
    uint16_t port;
    uint32_t address[4];
};

static struct endpoint endpoint_of(const void *address)
{
    struct sockaddr_in four;
    struct sockaddr_in6 six;
    struct endpoint end = {0};
    memcpy(&end.family, address, sizeof end.family);
    if (end.family == AF_INET) {
        memcpy(&four, address, sizeof four);
        return (struct endpoint){AF_INET, four.sin_port, {four.sin_addr.s_addr}};
    }
    if (end.family != AF_INET6)
        return end;
    memcpy(&six, address, sizeof six);
    memcpy(end.address, &six.sin6_addr, sizeof end.address);
    end.port = six.sin6_port;
    return IN6_IS_ADDR_V4MAPPED(&six.sin6_addr)
               ? (struct endpoint){AF_INET, end.port, {end.address[3]}}
               : end;
}

static bool read_endpoint(int fd, bool of_peer, struct endpoint *end)
{
    struct sockaddr_storage address = {0};
    socklen_t size = sizeof address;
    if ((of_peer ? getpeername : getsockname)(fd, (struct sockaddr *)&address, &size) != 0)
        return false;
    *end = endpoint_of(&address);
    return true;
}

/* Returns false if that is not known. */
static bool is_on_other_host(const struct endpoint *peer)
{
    struct ifaddrs *all;
    bool is_other = true;
    if ((peer->family == AF_INET && ntohl(peer->address[0]) >> 24 == IN_LOOPBACKNET) ||
        getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *each = all; each && is_other; each = each->ifa_next) {
        struct endpoint own = each->ifa_addr ? endpoint_of(each->ifa_addr) : (struct endpoint){0};
        is_other = own.family != peer->family ||
                   memcmp(own.address, peer->address, sizeof own.address) != 0;
    }
    freeifaddrs(all);
    return is_other;
}

/* Finds the TCP socket at `from` that is connected to `to`, or else one that listens at `from`.
 * Returns 0, or an errno. See sock_diag(7). */
static int find_socket(const struct endpoint *from, const struct endpoint *to,
                       struct inet_diag_msg *found)
{
    struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 body;
    } request = {{sizeof request, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST, 0, 0},
                 {.sdiag_family = (uint8_t)from->family,
                  .sdiag_protocol = IPPROTO_TCP,
                  .idiag_states = UINT32_MAX,
                  .id = {.idiag_sport = from->port,
                         .idiag_dport = to->port,
                         .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}}};
    struct {
        struct nlmsghdr head;
        union {
            struct inet_diag_msg socket;
            int negative_errno;
        };
    } answer = {.head = {0}};
    memcpy(request.body.id.idiag_src, from->address, sizeof from->address);
    memcpy(request.body.id.idiag_dst, to->address, sizeof to->address);
    int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
    bool is_answered = fd >= 0 && send(fd, &request, sizeof request, 0) > 0 &&
                       recv(fd, &answer, sizeof answer, 0) > 0;
    int reason = !is_answered                                    ? errno
                 : answer.head.nlmsg_type == SOCK_DIAG_BY_FAMILY ? 0
                 : answer.negative_errno < 0                     ? -answer.negative_errno
                                                                 : EPROTO;
    if (fd >= 0)
        close(fd);
    *found = answer.socket;
    return reason;
}

/* Returns true, with one warning, if the kernel does not even know the listening socket. A shortage
 * does not count, since another user could cause one. */
static bool lacks_socket_owners(int listener)
{
    static atomic_flag has_warned = ATOMIC_FLAG_INIT;
    struct endpoint own;
    struct inet_diag_msg found;
    int reason =
        read_endpoint(listener, false, &own) ? find_socket(&own, &(struct endpoint){0}, &found) : 0;
    if (reason == 0 || reason == EMFILE || reason == ENFILE || reason == ENOMEM ||
        reason == ENOBUFS || reason == EAGAIN)
        return false;
    if (!atomic_flag_test_and_set(&has_warned))
        dprintf(STDERR_FILENO,
                "onward: warning: other users of this host can connect to mpirun: expected a "
                "kernel that tells the owners of sockets (tcp_diag: %s)\n",
                strerror(reason));
    return true;
}

/* A socket that its process has closed has no inode, and may seem to be root's. */
static bool is_admitted(int listener, int fd)
{
    struct endpoint own, peer;
    struct inet_diag_msg found;
    if (!read_endpoint(fd, false, &own) || !read_endpoint(fd, true, &peer))
        return false;
    if (own.family != AF_INET && own.family != AF_INET6)
        return true;
    if (find_socket(&peer, &own, &found) == 0 && found.idiag_state != TCP_LISTEN)
        return found.idiag_inode != 0 && (found.idiag_uid == geteuid() || found.idiag_uid == 0);
    if (!is_on_other_host(&peer))
        return lacks_socket_owners(listener);
    lost_daemons_watch(fd, peer.family, peer.address);
    return true;
}

/* PMIx closes its port after any error but EAGAIN. */
__attribute__((visibility("default"))) int accept(int listener, __SOCKADDR_ARG address,
                                                  socklen_t *restrict size)
{
    int fd = accept4(listener, address, size, 0);
    if (fd < 0 || is_admitted(listener, fd))
        return fd;
    close(fd);
    errno = EAGAIN;
    return -1;
}

static bool has_one_host;

/* No daemon will call an mpirun that has one host. */
__attribute__((visibility("default"))) loopback_binder confined_bind __asm__("bind");

int confined_bind(int fd, const struct sockaddr *address, socklen_t size)
{
    loopback_binder *next = (loopback_binder *)(uintptr_t)dlsym(RTLD_NEXT, "bind");
    return has_one_host ? loopback_bind(next, fd, address, size) : next(fd, address, size);
}

/* The library passes through a site's wrappers to the program that starts the ranks. The ranks do
 * not get it, so that their own servers admit whom they like. */
__attribute__((constructor)) static void stay_out_of_ranks(void)
{
    if (!dlsym(RTLD_DEFAULT, "prte_init") && !dlsym(RTLD_DEFAULT, "orte_init"))
        return;
    free(guard_leave_preload());
    has_one_host = getenv(LOOPBACK_VARIABLE) != NULL;
    unsetenv(LOOPBACK_VARIABLE);
    lost_daemons_begin();
}
