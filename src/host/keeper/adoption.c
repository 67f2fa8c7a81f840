/* adoption.c - connects a launcher to a keeper that already runs on the host.
 *
 * A launcher always starts onward-keeper through the agent. If that process finds a keeper of the
 * same lineage on a local socket, it passes its standard input and output on. It then stays only to
 * keep the agent's session open. So no keeper listens on the network. */
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/say.h"
#include "host/keeper/keeper.h"
#include "host/keeper/succession.h"

/* A keeper that does not answer in time counts as stuck, and the new keeper's sweep kills it. */
enum { ANSWER_MS = 4000, OFFER_MS = 200 };

static struct wire_message message;

static bool receive(int connection, int limit_ms)
{
    return poll(&(struct pollfd){connection, POLLIN, 0}, 1, limit_ms) > 0 &&
           wire_receive(connection, &message) == WIRE_RECEIVED;
}

/* FNV-1a, since a socket's name has no room for a path. */
static uint64_t hash(uint64_t sum, const char *text, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++)
        sum = (sum ^ (unsigned char)text[i]) * UINT64_C(0x100000001b3);
    return sum;
}

/* The run's number tells a task from a removed one of the same name. */
static void read_lease_variable(struct keeper *keeper)
{
    struct election *election = &keeper->orphan.election;
    const char *text = getenv(LEASE_VARIABLE), *mark = keeper->task.mark;
    uint64_t sum;
    if (text && mark &&
        sscanf(text, "%" SCNd64 " %" SCNd64 " %" SCNu64, &election->lineage, &election->term,
               &sum) == 3) {
        sum = hash(sum, keeper->run_directory, strlen(keeper->run_directory) + 1);
        snprintf(keeper->adoption.address, sizeof keeper->adoption.address,
                 "onward-%016" PRIx64 "-%" PRId64, hash(sum, mark, strcspn(mark, "/")),
                 election->lineage);
    }
    unsetenv(LEASE_VARIABLE);
}

/* The process that stays must not show the task's variables, or the keeper would kill it. */
void adoption_offer(struct keeper *keeper)
{
    keeper->adoption.listener = keeper->adoption.session = -1;
    read_lease_variable(keeper);
    int connection = *keeper->adoption.address ? wire_connect(keeper->adoption.address) : -1;
    struct wire_head offer = {.a = keeper->orphan.election.term, .b = keeper->is_local};
    if (connection < 0 ||
        !wire_send(connection, offer, NULL, 0, (int[]){STDIN_FILENO, STDOUT_FILENO}, 2) ||
        !receive(connection, ANSWER_MS)) {
        wire_close(&connection);
        return;
    }
    if (message.head.a > offer.a)
        say("its keeper serves a newer launcher");
    else if (dup2(connection, STDIN_FILENO) < 0 ||
             execve("/proc/self/exe",
                    (char *[]){(char *)"onward-keeper", (char *)KEEPER_SESSION_OPTION, NULL},
                    environ) != 0)
        say("onward-keeper: cannot keep the session open: %m");
    exit(1);
}

/* The answer fails if the caller has given up, and has become a keeper itself. */
static bool take_offer(struct keeper *keeper, int connection)
{
    int64_t term = keeper->orphan.election.term;
    if (!receive(connection, OFFER_MS))
        return false;
    bool is_taken = message.fds[1] >= 0 &&
                    wire_send(connection, (struct wire_head){.a = term}, NULL, 0, NULL, 0) &&
                    message.head.a >= term && dup2(message.fds[0], STDIN_FILENO) >= 0 &&
                    dup2(message.fds[1], STDOUT_FILENO) >= 0;
    wire_close_fds(&message);
    return is_taken;
}

/* The address is free once the first sweep has killed a stuck keeper. */
bool adoption_accept(struct keeper *keeper)
{
    struct adoption *adoption = &keeper->adoption;
    pid_t pid;
    if (adoption->listener < 0 && *adoption->address)
        adoption->listener = wire_listen(adoption->address);
    int connection = adoption->listener >= 0 ? wire_accept(adoption->listener, &pid) : -1;
    if (connection < 0 || !take_offer(keeper, connection)) {
        wire_close(&connection);
        return false;
    }
    wire_close(&adoption->session);
    adoption->session = connection;
    keeper->orphan.election.term = message.head.a;
    keeper->is_local = message.head.b != 0;
    channel_close(&keeper->channel);
    channel_open(&keeper->channel, STDIN_FILENO, STDOUT_FILENO);
    return true;
}
