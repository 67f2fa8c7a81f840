/* beat_sender.c - see beat_sender.h. */
#include "base/beat_sender.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

static bool read_address(const char *text, uint16_t port, union beat_address *address)
{
    memset(address, 0, sizeof *address);
    if (inet_pton(AF_INET, text, &address->in.sin_addr) == 1) {
        address->in.sin_family = AF_INET;
        address->in.sin_port = htons(port);
        return true;
    }
    address->in6.sin6_family = AF_INET6;
    address->in6.sin6_port = htons(port);
    return inet_pton(AF_INET6, text, &address->in6.sin6_addr) == 1;
}

static bool read_target(struct beat_sender *sender, const char *text)
{
    struct beat_target target;
    if (!beat_target_parse(text, &target))
        return false;
    sender->token = target.token;
    sender->address_count = target.address_count;
    for (int i = 0; i < target.address_count; i++)
        if (!read_address(target.addresses[i], target.port, &sender->addresses[i]))
            return false;
    return true;
}

/* A sender to a launcher on this host binds to loopback. Otherwise its socket would be open on
 * every interface. */
static bool is_on_loopback(const struct beat_sender *sender)
{
    for (int i = 0; i < sender->address_count; i++) {
        const union beat_address *address = &sender->addresses[i];
        if (address->any.sa_family != AF_INET ||
            address->in.sin_addr.s_addr != htonl(INADDR_LOOPBACK))
            return false;
    }
    return true;
}

int beat_sender_open(struct beat_sender *sender, const char *target, struct error *error)
{
    struct sockaddr_in loopback = {.sin_family = AF_INET};
    loopback.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    *sender = (struct beat_sender){.fd = -1, .fd6 = -1};
    if (!read_target(sender, target))
        return error_set(error, ONWARD_ERR_INPUT,
                         "environment variable ONWARD_BEAT is '%s', expected "
                         "ADDRESS[,ADDRESS...]:PORT:TOKEN",
                         target);
    bool is_local = is_on_loopback(sender);
    sender->fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (!is_local)
        sender->fd6 = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (sender->fd < 0 && sender->fd6 < 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "heartbeats: a UDP socket");
    if (is_local && bind(sender->fd, (struct sockaddr *)&loopback, sizeof loopback) != 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "heartbeats: a UDP socket on loopback");
    return ONWARD_OK;
}

void beat_sender_send(const struct beat_sender *sender, const void *bytes, size_t size)
{
    for (int i = 0; i < sender->address_count; i++) {
        const union beat_address *to = &sender->addresses[i];
        bool is_6 = to->any.sa_family == AF_INET6;
        int fd = is_6 ? sender->fd6 : sender->fd;
        if (fd >= 0)
            sendto(fd, bytes, size, MSG_DONTWAIT | MSG_NOSIGNAL, &to->any,
                   is_6 ? sizeof to->in6 : sizeof to->in);
    }
}

void beat_sender_close(struct beat_sender *sender)
{
    if (sender->fd >= 0)
        close(sender->fd);
    if (sender->fd6 >= 0)
        close(sender->fd6);
    sender->fd = sender->fd6 = -1;
}
