/* waiting.c - the keeper's and onward-rank's side of waiting.h. */
#include "host/programs/waiting.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "host/programs/programs.h"
#include "host/programs/wire.h"

enum { FORK_LIMIT_MS = 5000 };

static struct wire_message message;

static void name_address(const char *keeper_address, char address[WIRE_ADDRESS_BYTES])
{
    snprintf(address, WIRE_ADDRESS_BYTES, "%.*s+", WIRE_ADDRESS_BYTES - 2, keeper_address);
}

void waiting_start(struct child *child, const char *keeper_address, char *const *environment)
{
    char address[WIRE_ADDRESS_BYTES], file[PATH_MAX + sizeof RELAY_PROGRAM] = "";
    char *slash = readlink("/proc/self/exe", file, PATH_MAX - 1) > 0 ? strrchr(file, '/') : NULL;
    if (!slash)
        return;
    memcpy(slash + 1, RELAY_PROGRAM, sizeof RELAY_PROGRAM);
    name_address(keeper_address, address);
    struct child_plan plan = {.arguments = (char *const[]){file, (char *)WAITING_OPTION, NULL},
                              .environment = environment,
                              .input = wire_listen(address),
                              .output = CHILD_NULL,
                              .error_output = CHILD_NULL};
    if (plan.input >= 0)
        child_launch(child, &plan, NULL);
    wire_close(&plan.input);
}

static bool send_request(int connection)
{
    int fds[WAITING_FDS] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO,
                            open(".", O_PATH | O_CLOEXEC),
                            open("/proc/self/environ", O_RDONLY | O_CLOEXEC)};
    struct wire_head head = {.kind = WIRE_FORK, .code = WIRE_VERSION};
    bool is_sent = wire_send(connection, head, NULL, 0, fds, WAITING_FDS);
    wire_close(&fds[WAITING_DIRECTORY]);
    wire_close(&fds[WAITING_ENVIRONMENT]);
    return is_sent;
}

int waiting_ask(const char *file, struct child *child)
{
    char address[WIRE_ADDRESS_BYTES];
    const char *keeper_address = getenv(KEEPER_VARIABLE);
    if (!keeper_address || !ends_with(file, "/" RELAY_PROGRAM))
        return -1;
    name_address(keeper_address, address);
    int connection = wire_connect(address);
    if (connection >= 0 && send_request(connection) &&
        poll(&(struct pollfd){connection, POLLIN, 0}, 1, FORK_LIMIT_MS) > 0 &&
        wire_receive(connection, &message) == WIRE_RECEIVED && message.head.kind == WIRE_FORKED)
        *child = (struct child){
            .pid = (pid_t)message.head.a, .input = -1, .output = -1, .error_output = -1};
    else
        wire_close(&connection);
    return connection;
}

/* If the waiting process has died, the connection closes with the relay, whose status is unknown.
 */
void waiting_reap(int connection, struct child *child)
{
    enum wire_result result = wire_receive(connection, &message);
    child->ended = result != WIRE_EMPTY;
    child->status = result == WIRE_RECEIVED ? (int)message.head.a : SIGKILL;
}
