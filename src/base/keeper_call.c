/* keeper_call.c - see keeper_call.h. */
#include "base/keeper_call.h"

#include <poll.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/clock.h"

bool keeper_call_is_possible(void)
{
    const char *incarnation = getenv("ONWARD_INCARNATION");
    return getenv(CHANNEL_VARIABLE) && incarnation && *incarnation;
}

void keeper_call_end(int *call)
{
    if (*call >= 0)
        close(*call);
    *call = -1;
}

int keeper_call(const char *request)
{
    return keeper_call_at(getenv(CHANNEL_VARIABLE), request);
}

/* Any user can take an abstract address that has become free. */
int keeper_call_at(const char *address, const char *request)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX};
    struct ucred peer;
    socklen_t peer_bytes = sizeof peer;
    if (!address)
        return -1;
    size_t length = strnlen(address, sizeof name.sun_path - 1);
    memcpy(name.sun_path + 1, address, length);
    int call = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (call < 0 ||
        connect(call, (struct sockaddr *)&name,
                (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + length)) != 0 ||
        getsockopt(call, SOL_SOCKET, SO_PEERCRED, &peer, &peer_bytes) != 0 ||
        peer.uid != geteuid() || send(call, request, strlen(request), MSG_NOSIGNAL) < 0)
        keeper_call_end(&call);
    return call;
}

static int call_board(const char *address, const char *fields, const char *key)
{
    char request[256];
    snprintf(request, sizeof request, "{%s,\"key\":\"%.128s\"}", fields, key);
    return address ? keeper_call_at(address, request) : keeper_call(request);
}

void keeper_call_announce(const char *address, const char *key, const char *value)
{
    char fields[64];
    snprintf(fields, sizeof fields, "\"kind\":\"put\",\"value\":\"%.32s\"", value);
    keeper_call_end(&(int){call_board(address, fields, key)});
}

int keeper_call_expect(const char *address, const char *key)
{
    return call_board(address, "\"kind\":\"get\",\"waits\":true", key);
}

char *keeper_call_await(int *call, double limit_s)
{
    double deadline_s = clock_now_s() + limit_s;
    int ready = 0;
    while (*call >= 0) {
        double left_ms = (deadline_s - clock_now_s()) * 1e3;
        ready = poll(&(struct pollfd){*call, POLLIN, 0}, 1,
                     left_ms <= 0    ? 0
                     : left_ms < 1e3 ? (int)left_ms + 1
                                     : 1000);
        if (ready > 0 || left_ms <= 0)
            break;
    }
    if (ready <= 0)
        return NULL;
    char *answer = malloc(KEEPER_CALL_BYTES + 1);
    ssize_t got = answer ? recv(*call, answer, KEEPER_CALL_BYTES, 0) : -1;
    keeper_call_end(call);
    if (got <= 0) {
        free(answer);
        return NULL;
    }
    answer[got] = '\0';
    return answer;
}
