/* trial.c - see trial.h. */
#include "launch/mpirun/trial.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/process/captured_command.h"
#include "base/words.h"
#include "host/session.h"
#include "host/setup/core_sets.h"

enum { SHELL_WORDS = 3, SIGNALLED = 128, REASON_BYTES = 400 };

static const double limit_s = 60;

static struct captured_result result;

/* mpirun explains a refusal in several lines of standard error, so a shell joins both streams. */
static int run_joined(char *const *words, struct error *error)
{
    static const char *const shell[SHELL_WORDS] = {"sh", "-c", "ulimit -c 0; \"$0\" \"$@\" 2>&1"};
    size_t count = 0;
    while (words[count])
        count++;
    const char **joined = calloc(SHELL_WORDS + count + 1, sizeof *joined);
    if (!joined)
        return error_set(error, ONWARD_ERR_MEMORY, "a trial of mpirun: out of memory");
    memcpy(joined, shell, sizeof shell);
    memcpy(joined + SHELL_WORDS, words, count * sizeof *joined);
    int code = captured_run((char *const *)joined, limit_s, &result, error);
    free(joined);
    return code;
}

static int run(const struct command_settings *command, struct command_settings trial,
               struct error *error)
{
    struct session session = {.path = ""};
    char **words = NULL;
    trial.mpirun = command->mpirun;
    trial.guard = command->guard;
    trial.dialect = command->dialect;
    trial.is_root = command->is_root;
    trial.in_allocation = command->in_allocation;
    trial.is_plain = true;
    trial.core_count = core_sets_count_cores();
    trial.session = session.path;
    int code = session_renew(&session, error);
    if (code == ONWARD_OK)
        code = command_build(&trial, &words, error);
    if (code == ONWARD_OK)
        code = run_joined(words, error);
    free(words);
    session_remove(&session);
    return code;
}

static int explain(const struct texts *options, struct error *error)
{
    char given[256], reason[REASON_BYTES], *rest;
    struct words words = words_start(given, sizeof given);
    for (uint32_t i = 0; i < options->count; i++)
        words_add(&words, "%s%s", i ? " " : "", options->at[i]);
    words = words_start(reason, sizeof reason);
    for (char *word = strtok_r(result.output, " \t\n", &rest); word;
         word = strtok_r(NULL, " \t\n", &rest))
        if (strspn(word, "-") < strlen(word))
            words_add(&words, " %s", word);
    return error_set(error, ONWARD_ERR_INPUT,
                     "%s: mpirun cannot place the ranks so on this host:%s", given,
                     *reason ? reason : " it gave no reason");
}

int trial_place(const struct command_settings *command, const struct texts *options,
                uint32_t rank_count, struct trial *trial, struct error *error)
{
    static const char script[] = "while read -r key cpus; do [ $key != Cpus_allowed_list: ] || "
                                 "echo \"@$OMPI_COMM_WORLD_RANK;$cpus\"; done </proc/self/status";
    static const char *const program[] = {"sh", "-c", script};
    char mark[16];
    struct words sets = words_start(trial->sets, sizeof trial->sets);
    int code = run(command,
                   (struct command_settings){.rank_count = rank_count,
                                             .binding = BINDING_AS_GIVEN,
                                             .mpirun_arguments = (const char *const *)options->at,
                                             .mpirun_argument_count = options->count,
                                             .program = program,
                                             .program_count = 3},
                   error);
    for (trial->rank_count = 0; code == ONWARD_OK; trial->rank_count++) {
        int length = snprintf(mark, sizeof mark, "@%u;", trial->rank_count);
        const char *found = strstr(result.output, mark);
        if (!found)
            break;
        words_add(&sets, ";%.*s", (int)strspn(found + length, "0123456789,-"), found + length);
    }
    if (code == ONWARD_OK && (trial->rank_count == 0 || trial->rank_count < rank_count))
        return explain(options, error);
    return code;
}

bool trial_crashes_at_colon(const struct command_settings *command)
{
    static const char *const programs[] = {"true", ":", "-n", "1", "true"};
    struct command_settings trial = {.rank_count = 1, .program = programs, .program_count = 5};
    return run(command, trial, NULL) == ONWARD_OK && !result.timed_out &&
           (result.exit_status < 0 || result.exit_status == SIGNALLED + SIGSEGV);
}
