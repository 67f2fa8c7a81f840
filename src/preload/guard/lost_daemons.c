/* lost_daemons.c - see lost_daemons.h. PRRTE reads an open connection by read. It writes by writev,
 * or from version 5 on by sendmsg. Any other call fails on the stand-in, so mpirun notices the
 * loss, and the launcher restarts it. */
#undef _FORTIFY_SOURCE /* It would define read. */
#include "preload/guard/lost_daemons.h"

#include <arpa/inet.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <unistd.h>

enum { MOST_DESCRIPTORS = 65536 };

struct connection {
    _Atomic uint64_t cookie; /* tells the socket from a later one with its number; 0: none */
    _Atomic bool is_hidden;
    char address[INET6_ADDRSTRLEN];
};

static struct connection *connections; /* by descriptor; NULL: nothing is hidden */
static struct sockaddr_un launcher = {.sun_family = AF_UNIX};
static char start[24];
/* At the job's end mpirun waits until its daemons have closed their connections. */
static const volatile bool *is_ending;

void lost_daemons_begin(void)
{
    const char *name = getenv(LOST_DAEMONS_VARIABLE), *number = getenv("ONWARD_START");
    is_ending = dlsym(RTLD_DEFAULT, "prte_prteds_term_ordered");
    if (name && number && is_ending) {
        snprintf(launcher.sun_path + 1, sizeof launcher.sun_path - 1, "%s", name);
        snprintf(start, sizeof start, "%s", number);
        connections = calloc(MOST_DESCRIPTORS, sizeof *connections);
    }
    unsetenv(LOST_DAEMONS_VARIABLE);
}

static struct connection *find(int fd)
{
    return connections && fd >= 0 && fd < MOST_DESCRIPTORS ? &connections[fd] : NULL;
}

static uint64_t cookie_of(int fd)
{
    uint64_t cookie;
    socklen_t size = sizeof cookie;
    return getsockopt(fd, SOL_SOCKET, SO_COOKIE, &cookie, &size) == 0 ? cookie : 0;
}

void lost_daemons_watch(int fd, int family, const void *address)
{
    struct connection *connection = find(fd);
    if (connection && inet_ntop(family, address, connection->address, sizeof connection->address))
        connection->cookie = cookie_of(fd);
}

/* Without the report, the launcher finds the loss by the silence of that host's members. */
static void report(const struct connection *connection)
{
    char packet[sizeof start + sizeof connection->address + 2] = "";
    int size = 1 + snprintf(packet + 1, sizeof packet - 1, "%s %s", start, connection->address);
    size_t name_bytes = offsetof(struct sockaddr_un, sun_path) + 1 + strlen(launcher.sun_path + 1);
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return;
    if (connect(fd, (struct sockaddr *)&launcher, (socklen_t)name_bytes) == 0)
        send(fd, packet, (size_t)size, MSG_NOSIGNAL);
    close(fd);
}

/* Returns the result of a call, unless that shows a lost daemon. The connection's stand-in is then
 * an eventfd, which is never readable and always writable. */
static ssize_t hide(int fd, ssize_t result)
{
    int reason = errno;
    struct connection *connection = find(fd);
    bool is_broken = result == 0 || (result < 0 && reason != EAGAIN && reason != EINTR);
    if (!is_broken || !connection || connection->cookie == 0 || *is_ending)
        return result;
    int stand_in =
        connection->cookie == cookie_of(fd) ? eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK) : -1;
    connection->cookie = 0;
    if (stand_in >= 0) {
        connection->is_hidden = dup3(stand_in, fd, O_CLOEXEC) == fd;
        close(stand_in);
    }
    if (connection->is_hidden)
        report(connection);
    errno = connection->is_hidden ? EAGAIN : reason;
    return connection->is_hidden ? -1 : result;
}

static bool is_hidden(int fd)
{
    return find(fd) && find(fd)->is_hidden;
}

__attribute__((visibility("default"))) ssize_t read(int fd, void *bytes, size_t size)
{
    static ssize_t (*_Atomic next)(int, void *, size_t);
    if (is_hidden(fd)) {
        errno = EAGAIN;
        return -1;
    }
    if (!next)
        next = (ssize_t(*)(int, void *, size_t))(uintptr_t)dlsym(RTLD_NEXT, "read");
    ssize_t got = next(fd, bytes, size);
    return size > 0 ? hide(fd, got) : got;
}

/* Returns the result of a write. The stand-in takes all bytes. */
static ssize_t hide_write(int fd, ssize_t put, const struct iovec *parts, size_t count)
{
    if (put < 0)
        hide(fd, put);
    if (!is_hidden(fd))
        return put;
    for (put = 0; count > 0; count--)
        put += (ssize_t)parts[count - 1].iov_len;
    return put;
}

__attribute__((visibility("default"))) ssize_t writev(int fd, const struct iovec *parts, int count)
{
    static ssize_t (*_Atomic next)(int, const struct iovec *, int);
    if (!next)
        next = (ssize_t(*)(int, const struct iovec *, int))(uintptr_t)dlsym(RTLD_NEXT, "writev");
    return hide_write(fd, is_hidden(fd) ? 0 : next(fd, parts, count), parts, (size_t)count);
}

__attribute__((visibility("default"))) ssize_t sendmsg(int fd, const struct msghdr *message,
                                                       int flags)
{
    static ssize_t (*_Atomic next)(int, const struct msghdr *, int);
    if (!next)
        next = (ssize_t(*)(int, const struct msghdr *, int))(uintptr_t)dlsym(RTLD_NEXT, "sendmsg");
    return hide_write(fd, is_hidden(fd) ? 0 : next(fd, message, flags), message->msg_iov,
                      message->msg_iovlen);
}

/* The next file may get the stand-in's number. */
__attribute__((visibility("default"))) int close(int fd)
{
    static int (*_Atomic next)(int);
    if (!next)
        next = (int (*)(int))(uintptr_t)dlsym(RTLD_NEXT, "close");
    if (is_hidden(fd))
        find(fd)->is_hidden = false;
    return next(fd);
}
