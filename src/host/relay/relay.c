/* relay.c - the life of a relay: it opens the task, serves its programs, and ends. */
#include "host/relay/relay.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/say.h"
#include "host/programs/programs.h"
#include "host/programs/waiting.h"
#include "mpi/meeting.h"
#include "runtime/member/handle.h"
#include "runtime/vacancy.h"
#include "store/checkpoint/checkpoint.h"

enum { MEETING_PAUSE_MS = 2, MEETING_AGAIN_MS = 20 };

/* The old relay of a program may need a moment to end. */
static const double release_limit_s = 2;

static struct relay the_relay = {.initial = -1, .program = {.socket = -1, .exchange_fd = -1}};

/* mpirun passes these signals on to all ranks. */
static void pass_on_signal(int number)
{
    int saved = errno;
    if (the_relay.program.pid > 0)
        kill(the_relay.program.pid, number);
    errno = saved;
}

static void pause_in_meeting(void *context)
{
    keeper_listen(context, MEETING_PAUSE_MS);
}

/* Gets the declaration from the first of: its own program, its host, another relay. The launcher
 * bounds the wait, as it bounds any start. */
static void learn_declaration(struct relay *relay, bool awaits_program)
{
    if (awaits_program)
        keeper_want(relay, 0);
    while (awaits_program && relay->program.socket < 0)
        keeper_listen(relay, -1);
    for (;;) {
        relay->declared = awaits_program ? relay->program.declared : relay->of_host;
        meeting_share(relay->declared.bytes, &relay->declared.size, pause_in_meeting, relay);
        if (relay->declared.size > 0)
            return;
        keeper_listen(relay, MEETING_AGAIN_MS);
    }
}

static void idle(void *context)
{
    struct relay *relay = context;
    struct pollfd fds[] = {{relay->keeper, POLLIN, 0}, {relay->program.socket, 0, 0}};
    if (!relay->ow || poll(fds, 2, 0) <= 0)
        return;
    if (fds[1].revents)
        program_lose(relay);
    while (keeper_listen(relay, 0))
        ;
}

/* All relays meet the same error, and one of them tells it. */
static int open_task(struct relay *relay)
{
    struct onward_options options;
    struct onward *ow;
    onward_options_init(&options);
    options.adapts = ONWARD_ADAPTS_IF_KEPT;
    int code = declaration_set_options(&relay->declared, &options);
    if (code == ONWARD_OK)
        code = onward_start(&options, &ow);
    if (code != ONWARD_OK) {
        if (relay->rank == 0)
            say("%s", onward_text(NULL));
        return code;
    }
    meeting_hand_over(ow->transport);
    vacancy_enable(ow, &(struct vacancy_hooks){relay, idle});
    relay->ow = ow;
    relay->flips = options.inject && strstr(options.inject, "flip");
    if (relay->rank > 0 && declaration_keeps(&relay->declared))
        kept_calls_enable(relay);
    if (relay->rank > 0)
        relay->array_count = declaration_allocate(&relay->declared, ow);
    return ONWARD_OK;
}

/* After these ends the launcher starts another mpirun, and the program gets another relay. */
static bool goes_on(const struct relay *relay, int verdict)
{
    return vacancy_is_changeover(relay->ow) || verdict == ONWARD_ERR_TOO_FEW ||
           verdict == ONWARD_ERR_FENCED || verdict == ONWARD_ERR_LOST || verdict == ONWARD_ERR_MPI;
}

/* mpirun must not end before the program of a complete task, whose exit status counts. */
static int end_task(struct relay *relay, int verdict)
{
    struct onward *ow = relay->ow;
    struct wire_head end = {.kind = WIRE_END, .code = verdict, .a = onward_exit_code(verdict)};
    if (goes_on(relay, verdict)) {
        kept_calls_end(relay);
        program_release(relay);
        wire_close(&relay->keeper);
    } else {
        keeper_tell(relay, WIRE_OVER, "");
        wire_send(relay->program.socket, end, NULL, 0, NULL, 0);
    }
    relay->ow = NULL;
    int code = onward_close(ow);
    while (code == ONWARD_OK && relay->program.socket >= 0)
        keeper_listen(relay, -1);
    return onward_exit_code(code);
}

static int run(struct relay *relay)
{
    struct sigaction passing = {.sa_handler = pass_on_signal, .sa_flags = SA_RESTART};
    struct onward_role role;
    const char *start = getenv("ONWARD_START");
    bool is_first = !start || strcmp(start, "1") == 0;
    sigaction(SIGUSR1, &passing, NULL);
    sigaction(SIGUSR2, &passing, NULL);
    /* Slurm signals the hosts one by one. The launcher then ends all relays at once. */
    if (getenv("SLURM_JOB_ID"))
        signal(SIGTERM, SIG_IGN);
    relay->rank = meeting_begin();
    keeper_greet(relay);
    learn_declaration(relay, is_first && relay->rank > 0);
    int verdict = open_task(relay);
    if (verdict != ONWARD_OK)
        return onward_exit_code(verdict);
    if (is_first)
        program_enter(relay);
    else if (relay->rank > 0)
        keeper_want(relay, release_limit_s);
    if (relay->ow->kept)
        return end_task(relay, kept_calls_run(relay));
    while ((verdict = onward_next(relay->ow, &role)) > 0)
        calls_serve(relay, verdict, &role);
    return end_task(relay, verdict);
}

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], WAITING_OPTION) == 0) {
        (void)checkpoint_may_thread(); /* Any call of HDF5 loads it. */
        forks_serve(&the_relay.message);
        memset(argv[1], 0, strlen(argv[1])); /* for ps */
    } else if (argc != 1 || !getenv(KEEPER_VARIABLE)) {
        say("onward-relay: expected to be started by onward");
        return EXIT_USAGE;
    }
    return run(&the_relay);
}
