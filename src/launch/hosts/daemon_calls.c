/* daemon_calls.c - see daemon_calls.h. */
#include "launch/hosts/daemon_calls.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/shield.h"
#include "host/keeper/daemon_agent.h"

enum { MAX_CALLERS = 2 * HOSTS_MAX, NO_HOST = HOSTS_MAX };

/* mpirun splits its agent at blanks and colons. A descriptor gives any file a name without them. */
static int name_agent(struct keepers *keepers, struct error *error)
{
    char *agent = keepers->daemon_agent;
    const char *path = keepers->places->keeper;
    int fd = strpbrk(path, " :") ? open(path, O_PATH | O_CLOEXEC) : 0;
    if (fd < 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    if (fd > 0)
        snprintf(agent, sizeof keepers->daemon_agent, "/proc/%ld/fd/%d " DAEMON_AGENT_OPTION,
                 (long)getpid(), fd);
    else
        snprintf(agent, sizeof keepers->daemon_agent, "%s " DAEMON_AGENT_OPTION, path);
    return ONWARD_OK;
}

/* The kernel chooses an abstract name for a socket that is bound without one. */
int keepers_serve_daemons(struct keepers *keepers, struct error *error)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    socklen_t length = sizeof address - 1;
    keepers->callers = calloc(MAX_CALLERS, sizeof *keepers->callers);
    keepers->socket = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (!keepers->callers || keepers->socket < 0 ||
        bind(keepers->socket, (struct sockaddr *)&address, sizeof address.sun_family) != 0 ||
        listen(keepers->socket, HOSTS_MAX) != 0 ||
        getsockname(keepers->socket, (struct sockaddr *)&address, &length) != 0 ||
        setenv(DAEMON_AGENT_VARIABLE, address.sun_path + 1, 1) != 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "no socket for the agents of mpirun");
    return name_agent(keepers, error);
}

static void hang_up(struct keepers *keepers, uint32_t index)
{
    close(keepers->callers[index].fd);
    keepers->callers[index] = keepers->callers[--keepers->caller_count];
}

/* Any user can call an abstract address, and a request runs a command as this user. */
static bool is_of_this_user(int fd)
{
    struct ucred peer;
    socklen_t length = sizeof peer;
    return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &length) == 0 && peer.uid == geteuid();
}

/* Returns false if the caller is to be hung up on. */
static bool forward(struct keepers *keepers, struct daemon_caller *caller)
{
    static char request[DAEMON_AGENT_REQUEST_BYTES + 1];
    ssize_t got = recv(caller->fd, request, sizeof request - 1, MSG_DONTWAIT);
    if (got <= 0)
        return got < 0 && errno == EAGAIN;
    request[got] = '\0';
    size_t name_bytes = strlen(request) + 1;
    const struct place *place = places_find(keepers->places, request);
    uint32_t host = place ? (uint32_t)(place - keepers->places->list) : 0;
    if (!place || !keepers->links[host] || name_bytes > (size_t)got)
        return false;
    caller->host = host;
    caller->number = ++keepers->calls;
    link_send(keepers->links[host],
              json_pack("{s:s, s:b, s:I, s:o, s:o}", "order", "daemon", "shield",
                        getenv(SHIELD_VARIABLE) != NULL, "caller", caller->number, "environment",
                        channel_list_variables(), "command",
                        channel_encode(request + name_bytes, (size_t)got - name_bytes)));
    return true;
}

void daemon_calls_take(struct keepers *keepers)
{
    for (int fd; (fd = accept4(keepers->socket, NULL, NULL, SOCK_CLOEXEC)) >= 0;) {
        if (keepers->caller_count < MAX_CALLERS && is_of_this_user(fd))
            keepers->callers[keepers->caller_count++] = (struct daemon_caller){fd, NO_HOST, 0};
        else
            close(fd);
    }
    for (uint32_t i = keepers->caller_count; i-- > 0;)
        if (keepers->callers[i].host == NO_HOST && !forward(keepers, &keepers->callers[i]))
            hang_up(keepers, i);
}

void daemon_calls_answer(struct keepers *keepers, uint32_t host, const json_t *message)
{
    json_int_t number = json_integer_value(json_object_get(message, "daemon"));
    unsigned char status = (unsigned char)json_integer_value(json_object_get(message, "status"));
    for (uint32_t i = keepers->caller_count; i-- > 0;) {
        if (keepers->callers[i].host != host || keepers->callers[i].number != number)
            continue;
        send(keepers->callers[i].fd, &status, 1, MSG_DONTWAIT | MSG_NOSIGNAL);
        hang_up(keepers, i);
    }
}

void daemon_calls_forget(struct keepers *keepers, uint32_t host, bool keeps_newest)
{
    json_int_t newest = 0;
    for (uint32_t i = 0; keeps_newest && i < keepers->caller_count; i++)
        if (keepers->callers[i].host == host && keepers->callers[i].number > newest)
            newest = keepers->callers[i].number;
    for (uint32_t i = keepers->caller_count; i-- > 0;)
        if (keepers->callers[i].host == host && keepers->callers[i].number != newest)
            hang_up(keepers, i);
}
