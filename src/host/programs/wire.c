/* wire.c - see wire.h. */
#include "host/programs/wire.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

union fd_room {
    struct cmsghdr head;
    char bytes[CMSG_SPACE(WIRE_MAX_FDS * sizeof(int))];
};

void wire_close(int *fd)
{
    int saved = errno;
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
    errno = saved;
}

static socklen_t make_name(const char *address, struct sockaddr_un *name)
{
    size_t length = strnlen(address, WIRE_ADDRESS_BYTES);
    *name = (struct sockaddr_un){.sun_family = AF_UNIX};
    memcpy(name->sun_path + 1, address, length);
    return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + length);
}

int wire_listen(const char *address)
{
    struct sockaddr_un name;
    socklen_t size = make_name(address, &name);
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0 && (bind(fd, (struct sockaddr *)&name, size) != 0 || listen(fd, SOMAXCONN) != 0))
        wire_close(&fd);
    return fd;
}

/* Any user can reach an abstract address, or take one that has become free. */
static bool is_own_user(int fd, pid_t *pid)
{
    struct ucred peer;
    socklen_t size = sizeof peer;
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0)
        return false;
    *pid = peer.pid;
    errno = EACCES;
    return peer.uid == geteuid();
}

int wire_accept(int listener, pid_t *pid)
{
    int fd;
    while ((fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC)) >= 0 && !is_own_user(fd, pid))
        close(fd);
    return fd;
}

int wire_connect(const char *address)
{
    struct sockaddr_un name;
    socklen_t size = make_name(address, &name);
    pid_t pid;
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    if (fd >= 0 && (connect(fd, (struct sockaddr *)&name, size) != 0 || !is_own_user(fd, &pid)))
        wire_close(&fd);
    return fd;
}

bool wire_send(int socket, struct wire_head head, const void *bytes, size_t size, const int *fds,
               int fd_count)
{
    union fd_room room = {.bytes = {0}};
    struct iovec parts[] = {{&head, sizeof head}, {(void *)bytes, size}};
    struct msghdr message = {.msg_iov = parts, .msg_iovlen = 2};
    if (fd_count > 0) {
        size_t fd_bytes = (size_t)fd_count * sizeof *fds;
        room.head = (struct cmsghdr){
            .cmsg_len = CMSG_LEN(fd_bytes), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
        memcpy(room.bytes + CMSG_LEN(0), fds, fd_bytes);
        message.msg_control = room.bytes;
        message.msg_controllen = CMSG_SPACE(fd_bytes);
    }
    return sendmsg(socket, &message, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0;
}

enum wire_result wire_receive(int socket, struct wire_message *message)
{
    union fd_room room;
    struct iovec parts[] = {{&message->head, sizeof message->head},
                            {message->bytes, WIRE_MAX_BYTES}};
    struct msghdr header = {.msg_iov = parts,
                            .msg_iovlen = 2,
                            .msg_control = room.bytes,
                            .msg_controllen = sizeof room.bytes};
    ssize_t got = recvmsg(socket, &header, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    /* A peer that closes with unread messages causes this error once, before its last messages. */
    if (got < 0 && errno == ECONNRESET)
        got = recvmsg(socket, &header, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    if (got < 0)
        return errno == EAGAIN || errno == EINTR ? WIRE_EMPTY : WIRE_CLOSED;
    memset(message->fds, -1, sizeof message->fds);
    if (CMSG_FIRSTHDR(&header) && room.head.cmsg_type == SCM_RIGHTS)
        memcpy(message->fds, room.bytes + CMSG_LEN(0), room.head.cmsg_len - CMSG_LEN(0));
    if ((size_t)got < sizeof message->head || header.msg_flags & (MSG_TRUNC | MSG_CTRUNC)) {
        wire_close_fds(message);
        return WIRE_CLOSED;
    }
    message->size = (size_t)got - sizeof message->head;
    message->bytes[message->size] = '\0';
    return WIRE_RECEIVED;
}

int wire_take_fd(struct wire_message *message, int index)
{
    int fd = message->fds[index];
    message->fds[index] = -1;
    return fd;
}

void wire_close_fds(struct wire_message *message)
{
    for (int i = 0; i < WIRE_MAX_FDS; i++)
        wire_close(&message->fds[i]);
}
