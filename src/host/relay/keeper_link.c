/* keeper_link.c - what a relay hears from its keeper: programs come and go. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/process.h"
#include "base/process/child.h"
#include "base/say.h"
#include "host/programs/programs.h"
#include "host/relay/relay.h"
#include "runtime/vacancy.h"

/* A socket closes just before the keeper can reap the process. Below a wrapper it takes longer. */
static const double status_limit_s = 0.02, welcome_limit_s = 60;

void keeper_tell(const struct relay *relay, enum wire_kind kind, const char *text)
{
    /* The next keeper_listen notices a keeper that is gone. */
    wire_send(relay->keeper, (struct wire_head){.kind = (int32_t)kind, .a = relay->program.pid},
              text, strlen(text), NULL, 0);
}

void program_release(struct relay *relay)
{
    struct program *program = &relay->program;
    kept_calls_detach(relay);
    if (program->exchange)
        munmap(program->exchange, program->exchange_bytes);
    wire_close(&program->socket);
    wire_close(&program->exchange_fd);
    *program = (struct program){.socket = -1, .exchange_fd = -1};
}

static void vacate(struct relay *relay, int wait_status)
{
    calls_take_queued(relay); /* They tell the library in which subtask the program died. */
    vacancy_vacate(relay->ow, wait_status);
    program_release(relay);
}

void program_lose(struct relay *relay)
{
    double end_s = clock_now_s() + status_limit_s;
    while (relay->program.socket >= 0 && clock_now_s() < end_s)
        keeper_listen(relay, 1);
    if (relay->program.socket < 0)
        return;
    keeper_tell(relay, WIRE_DROP, "");
    vacate(relay, -1);
}

/* The kernel closes a socket only after it has freed the memory, which takes 0.2 s for PyTorch. */
void program_look_for_kill(struct relay *relay)
{
    int status = relay->program.socket >= 0 ? process_killed_status(relay->program.pid) : 0;
    if (status == 0)
        return;
    keeper_tell(relay, WIRE_DROP, "");
    vacate(relay, status);
}

void program_enter(struct relay *relay)
{
    if (relay->program.socket < 0)
        return;
    if (!declaration_fits(&relay->declared, &relay->program.declared)) {
        keeper_tell(relay, WIRE_DROP,
                    "the program has other arrays or parts than the task; was it edited?");
        program_release(relay);
        return;
    }
    /* Programs of the first start that differ get no values. The library tells how they differ. */
    if (relay->initial >= 0 && declaration_fits(&relay->declared, &relay->of_host) &&
        !declaration_read_initial(&relay->declared, relay->initial, relay->ow)) {
        say("onward-relay: the initial values cannot be read: %s", strerror(errno));
        child_exit_as(SIGKILL);
    }
    wire_close(&relay->initial);
    kept_calls_attach(relay);
    vacancy_occupy(relay->ow, relay->program.pid);
}

static void take_program(struct relay *relay)
{
    relay->program.socket = wire_take_fd(&relay->message, 0);
    relay->program.exchange_fd = wire_take_fd(&relay->message, 1);
    relay->program.pid = (pid_t)relay->message.head.a;
    declaration_take(&relay->program.declared, &relay->message);
    if (relay->ow)
        program_enter(relay);
}

/* Before the task is open, and after its end, the relay ends as its program has. The launcher then
 * reports that end. A relay that can open the task need not care about other programs. */
static void take_end(struct relay *relay, int wait_status, bool is_own)
{
    if (!relay->ow && (is_own || relay->declared.size == 0))
        child_exit_as(wait_status);
    if (is_own && relay->program.socket >= 0)
        vacate(relay, wait_status);
}

static void take_message(struct relay *relay)
{
    const struct wire_head *head = &relay->message.head;
    relay->is_answered |=
        head->kind == WIRE_WELCOME || head->kind == WIRE_PROGRAM || head->kind == WIRE_NONE;
    if (head->kind == WIRE_DECLARATION) {
        declaration_take(&relay->of_host, &relay->message);
        relay->initial = wire_take_fd(&relay->message, 0);
    } else if (head->kind == WIRE_PROGRAM) {
        take_program(relay);
    } else if (head->kind == WIRE_ENDED) {
        take_end(relay, (int)head->a, head->b != 0);
    } else if (head->kind == WIRE_FORSAKEN && relay->ow) {
        vacancy_forsake(relay->ow);
    }
    wire_close_fds(&relay->message);
}

/* MPI reports only a killed process to the other members, so a relay without a keeper ends so. */
bool keeper_listen(struct relay *relay, int limit_ms)
{
    if (limit_ms != 0)
        poll(&(struct pollfd){relay->keeper, POLLIN, 0}, 1, limit_ms);
    enum wire_result result = wire_receive(relay->keeper, &relay->message);
    if (result == WIRE_CLOSED)
        child_exit_as(SIGKILL);
    if (result == WIRE_RECEIVED)
        take_message(relay);
    return result == WIRE_RECEIVED;
}

static void ask(struct relay *relay, struct wire_head question, double limit_s)
{
    double end_s = clock_now_s() + limit_s;
    relay->is_answered = false;
    wire_send(relay->keeper, question, NULL, 0, NULL, 0);
    while (!relay->is_answered && clock_now_s() < end_s)
        keeper_listen(relay, 100);
}

void keeper_want(struct relay *relay, double limit_s)
{
    ask(relay, (struct wire_head){.kind = WIRE_WANT}, limit_s);
}

static int64_t number_in(const char *variable)
{
    const char *text = getenv(variable);
    return text ? strtoll(text, NULL, 10) : 1;
}

void keeper_greet(struct relay *relay)
{
    const char *address = getenv(KEEPER_VARIABLE);
    relay->keeper = address ? wire_connect(address) : -1;
    if (relay->keeper >= 0)
        ask(relay,
            (struct wire_head){WIRE_HELLO, WIRE_VERSION, number_in("ONWARD_START"), relay->rank,
                               number_in("ONWARD_INCARNATION")},
            welcome_limit_s);
    if (relay->is_answered)
        return;
    say("onward-relay: the keeper of this host does not answer");
    exit(EXIT_FAILURE);
}
