/* rank_process.c - see rank_process.h. */
#include "fixed_ranks/rank_process.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "apps/gang/gang_logs.h"
#include "base/clock.h"
#include "base/sandbox.h"
#include "fixed_ranks/protocol.h"

enum { KILL_S = 3, LOOK_NS = 20000000, ENTRY_WORDS = 3, MOST_VARIABLES = 16384 };

/* The runner's context: the gang's command, with onward's entry before the script. */
struct launch_context {
    const struct gang_settings *settings;
    struct gang_command *command;
    char *entry, *files_library; /* entry NULL: the command is no script of Python */
    char address[WIRE_ADDRESS_BYTES];
    char **arguments;
};

static size_t count_words(char *const *words)
{
    size_t count = 0;
    while (words[count])
        count++;
    return count;
}

static void take_setup(void *context, const void *run, size_t size)
{
    gang_command_setup(((struct launch_context *)context)->command, run, size);
}

/* Replaces the variable that `text` names. A text without a value removes it. */
static void put_variable(char **list, char *text)
{
    size_t length = strcspn(text, "="), count = 0;
    for (char **each = list; *each; each++)
        if (strncmp(*each, text, length) != 0 || (*each)[length] != '=')
            list[count++] = *each;
    list[count] = text[length] ? text : NULL;
    list[count + 1] = NULL;
}

/* The runner prepares one command in its life, so nothing is freed. The entry gives the script the
 * user's values of LD_PRELOAD and PYTHONHASHSEED back. A fixed PYTHONHASHSEED makes sets of strings
 * keep their order in a new start. */
static char **list_variables(const struct launch_context *context, const struct gang_order *order,
                             char *const *given)
{
    static char *list[MOST_VARIABLES + GANG_MAX_VARIABLES + 8],
        filled[GANG_MAX_VARIABLES][RUNNER_PATH_BYTES];
    static char preload[2 * RUNNER_PATH_BYTES], seed[] = "PYTHONHASHSEED=20261";
    static char sandbox[2 * RUNNER_PATH_BYTES];
    const char *users = getenv("LD_PRELOAD");
    if (count_words(given) > MOST_VARIABLES)
        return NULL;
    memcpy(list, given, count_words(given) * sizeof *list);
    for (size_t i = 0; context->settings->variables[i]; i++) {
        gang_fill_names(context->settings, order, context->settings->variables[i], true, filled[i],
                        sizeof filled[i]);
        put_variable(list, filled[i]);
    }
    if (!context->entry)
        return list;
    snprintf(preload, sizeof preload, "LD_PRELOAD=%s%s%s", users ? users : "", users ? ":" : "",
             context->files_library);
    put_variable(list, preload);
    if (getenv(SANDBOX_VARIABLE) &&
        snprintf(sandbox, sizeof sandbox, SANDBOX_VARIABLE "=%s", getenv(SANDBOX_VARIABLE)) > 0)
        put_variable(list, sandbox);
    if (!getenv("PYTHONHASHSEED"))
        put_variable(list, seed);
    return list;
}

/* `python -u SCRIPT...` becomes `python -u ENTRY ADDRESS RUN SCRIPT...`. */
static int prepare(void *launch_context, const void *order, struct runner_launch *launch,
                   struct error *error)
{
    static char run[RUNNER_PATH_BYTES];
    struct launch_context *context = launch_context;
    int code = gang_command_prepare(context->command, order, launch, error);
    if (code == ONWARD_OK &&
        !(launch->environment = list_variables(context, order, launch->environment)))
        code = error_set(error, ONWARD_ERR_LIMIT, "the environment: expected at most %d variables",
                         MOST_VARIABLES);
    if (code != ONWARD_OK || !context->entry)
        return code;
    size_t count = count_words(launch->arguments);
    context->arguments = calloc(count + ENTRY_WORDS + 1, sizeof *context->arguments);
    if (!context->arguments)
        return error_set(error, ONWARD_ERR_MEMORY, "the command: out of memory");
    snprintf(run, sizeof run, "%s/%s", getenv("ONWARD_DIR"), getenv("ONWARD_TASK"));
    char *const first[] = {launch->arguments[0], launch->arguments[1], context->entry,
                           context->address, run};
    memcpy(context->arguments, first, sizeof first);
    memcpy(context->arguments + 2 + ENTRY_WORDS, launch->arguments + 2,
           (count - 2) * sizeof(char *));
    launch->arguments = context->arguments;
    return ONWARD_OK;
}

int rank_process_open(struct rank_process *process, const struct gang_settings *settings,
                      struct error *error)
{
    *process = (struct rank_process){
        .settings = settings, .tees = {{.fd = -1}, {.fd = -1}}, .listener = -1, .socket = -1};
    if ((process->is_of_step = step_rank_open(&process->step)))
        return ONWARD_OK;
    struct launch_context context = {.settings = settings,
                                     .command = gang_command_create(settings),
                                     .entry = getenv(SCRIPT_ENTRY_VARIABLE),
                                     .files_library = getenv(SCRIPT_FILES_VARIABLE)};
    struct runner_settings runner = {.order_bytes = sizeof(struct gang_order),
                                     .grace_s = settings->grace_s,
                                     .background_s = GANG_BACKGROUND_S,
                                     .context = &context,
                                     .setup = take_setup,
                                     .prepare = prepare};
    if (!context.command)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory to start");
    if (!context.files_library || count_words(settings->command) < 3)
        context.entry = NULL;
    snprintf(context.address, sizeof context.address, "onward-rank/%ld/%lld", (long)getpid(),
             (long long)clock_ns());
    int code = runner_start(&runner, &process->runner, error);
    gang_command_destroy(context.command);
    if (code == ONWARD_OK && (process->listener = wire_listen(context.address)) < 0)
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "the socket for the script");
    return code;
}

int rank_process_begin(struct rank_process *process, const char *run,
                       const struct gang_order *order, struct error *error)
{
    if (process->is_of_step)
        return step_rank_listen(&process->step, (int)order->name.id, &process->listener, error);
    gang_logs_follow(process->settings, run, order, process->tees);
    process->has_begun =
        runner_setup(process->runner, run, strlen(run)) && runner_give(process->runner, order, 1);
    return process->has_begun
               ? ONWARD_OK
               : error_set(error, ONWARD_ERR_IO, "the runner of rank %u is gone", order->name.id);
}

static void take_result(struct rank_process *process)
{
    struct runner_result results[RUNNER_RESULTS_AT_ONCE];
    int count = runner_take(process->runner, results, RUNNER_RESULTS_AT_ONCE);
    if (count < 0) { /* The script has died with its runner. */
        process->has_ended = true;
        process->result = (struct runner_result){.signal = SIGKILL};
    }
    for (int i = 0; i < count; i++) {
        if (results[i].news != RUNNER_RESULT)
            continue;
        process->has_ended = true;
        process->result = results[i];
    }
}

static void note_end(struct rank_process *process, struct runner_result result)
{
    process->result = process->has_ended ? process->result : result;
    process->has_ended = true;
}

void rank_process_wait(struct rank_process *process, int64_t limit_ns, bool wants_message)
{
    int end = process->is_of_step  ? process->step.ended_call
              : process->has_ended ? -1
                                   : runner_fd(process->runner);
    struct pollfd fds[] = {{end, POLLIN, 0},
                           {process->listener, POLLIN, 0},
                           {wants_message ? process->socket : -1, POLLIN, 0}};
    struct timespec limit = {limit_ns / 1000000000, limit_ns % 1000000000};
    ppoll(fds, sizeof fds / sizeof *fds, &limit, NULL); /* A signal only ends the wait early. */
    if (fds[0].revents && process->is_of_step)
        step_rank_take_end(&process->step);
    else if (fds[0].revents)
        take_result(process);
    if (process->step.has_step_ended && process->socket < 0)
        note_end(process, (struct runner_result){.exit_status = 0});
    if (fds[1].revents && (process->socket = wire_accept(process->listener, &process->pid)) >= 0)
        wire_close(&process->listener);
    for (int i = 0; wants_message && i < 2; i++)
        gang_tee_look(&process->tees[i], process->has_ended);
}

bool rank_process_receive(struct rank_process *process, struct wire_message *message)
{
    enum wire_result result =
        process->socket < 0 ? WIRE_EMPTY : wire_receive(process->socket, message);
    if (result == WIRE_CLOSED)
        wire_close(&process->socket);
    int32_t kind = result == WIRE_RECEIVED ? message->head.kind : 0;
    if (kind == SCRIPT_COUNTER && !process->counter)
        process->counter = step_counter_map(message->fds[0]);
    if (result == WIRE_RECEIVED)
        wire_close_fds(message);
    if (process->is_of_step && (kind == SCRIPT_FAILS || kind == SCRIPT_ENDS))
        note_end(process, (struct runner_result){.exit_status = (uint8_t)message->head.a});
    if (process->is_of_step && result == WIRE_CLOSED)
        note_end(process, (struct runner_result){.signal = SIGKILL});
    return result == WIRE_RECEIVED;
}

void rank_process_close(struct rank_process *process, bool with_grace)
{
    int64_t deadline_ns = clock_ns() + duration_ns(process->settings->grace_s + KILL_S);
    bool waits =
        with_grace && process->has_begun && !process->has_ended && runner_end_all(process->runner);
    if (waits)
        wire_close(&process->socket); /* The script then goes on without onward. */
    while (waits && !process->has_ended && clock_ns() < deadline_ns)
        rank_process_wait(process, LOOK_NS, true);
    runner_stop(process->runner, false);
    process->runner = NULL;
    step_rank_close(&process->step);
    process->has_ended = true;
    for (int i = 0; i < 2; i++) {
        gang_tee_look(&process->tees[i], true);
        gang_tee_close(&process->tees[i]);
    }
    wire_close(&process->socket);
    wire_close(&process->listener);
}
