/* farm_command.c - turns a farm_item into arguments and an environment. This code runs in the
 * runner.
 *
 * As in make, a command without shell syntax runs without a shell. That halves the time of a short
 * command. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "apps/farm/commands/commands.h"
#include "apps/farm/farm.h"
#include "apps/farm/farm_command.h"
#include "base/match.h"
#include "store/io/file.h"

enum { MAX_WORDS = 1024, NUMBER_BYTES = 48, RUN_BYTES = 4000 };

struct farm_commands {
    struct commands *commands;
    struct error error; /* why farm_commands_setup failed */
    char run[RUN_BYTES];
    char output[RUNNER_PATH_BYTES], error_output[RUNNER_PATH_BYTES];
    char scratch[RUNNER_PATH_BYTES + 32];
    char subtask[NUMBER_BYTES], attempt[NUMBER_BYTES], slot[NUMBER_BYTES];
    char sequence[NUMBER_BYTES], job_slot[NUMBER_BYTES]; /* PARALLEL_SEQ and PARALLEL_JOBSLOT */
    char **environment;
    char *words[MAX_WORDS + 1];
    char *shell[4];
    /* The user chose a shell, which may give a meaning to words that are plain to /bin/sh. */
    bool has_own_shell;
    char text[COMMANDS_MAX_BYTES + 1], copy[COMMANDS_MAX_BYTES + 1];
};

struct farm_commands *farm_commands_create(char *shell)
{
    static char standard[] = "/bin/sh", option[] = "-c";
    struct farm_commands *commands = calloc(1, sizeof *commands);
    if (!commands)
        return NULL;
    char *const own[] = {commands->subtask, commands->attempt, commands->slot, commands->sequence,
                         commands->job_slot};
    /* Setting the names now filters out the variables of an enclosing GNU parallel. */
    strcpy(commands->sequence, "PARALLEL_SEQ=");
    strcpy(commands->job_slot, "PARALLEL_JOBSLOT=");
    commands->environment = runner_environment(own, sizeof own / sizeof *own);
    commands->shell[0] = shell ? shell : standard;
    commands->has_own_shell = shell != NULL;
    commands->shell[1] = option;
    commands->shell[2] = commands->text;
    if (commands->environment)
        return commands;
    free(commands);
    return NULL;
}

void farm_commands_destroy(struct farm_commands *commands)
{
    if (!commands)
        return;
    commands_close(commands->commands);
    free(commands->environment);
    free(commands);
}

void farm_commands_setup(void *context, const void *run, size_t size)
{
    struct farm_commands *commands = context;
    char path[RUNNER_PATH_BYTES];
    snprintf(commands->run, sizeof commands->run, "%.*s", (int)size, (const char *)run);
    int code = file_join(path, sizeof path, commands->run, "commands", &commands->error);
    if (code == ONWARD_OK)
        commands_open(path, false, &commands->commands, &commands->error);
}

/* Returns true for the shell's built-in commands and keywords. */
static bool is_builtin(const char *word)
{
    static const char *const builtins[] = {
        ".",       ":",        "alias",  "bg",     "break",  "builtin", "case",    "cd",
        "command", "continue", "do",     "done",   "echo",   "elif",    "else",    "esac",
        "eval",    "exec",     "exit",   "export", "fc",     "fg",      "fi",      "for",
        "getopts", "hash",     "if",     "jobs",   "kill",   "local",   "printf",  "pwd",
        "read",    "readonly", "return", "set",    "shift",  "source",  "test",    "then",
        "time",    "times",    "trap",   "type",   "ulimit", "umask",   "unalias", "unset",
        "until",   "wait",     "while",  NULL};
    return is_one_of(word, builtins);
}

bool farm_split(char *command, char **words, int max)
{
    int count = 0;
    if (command[strcspn(command, "\"'\\$`|&;<>()*?[]{}~#!\n")] != '\0')
        return false;
    for (char *rest = command; rest;) {
        char *word = strsep(&rest, " \t");
        if (*word == '\0')
            continue;
        if (count == max)
            return false;
        words[count++] = word;
    }
    words[count] = NULL;
    return count > 0 && !strchr(words[0], '=') && !is_builtin(words[0]);
}

int farm_commands_prepare(void *context, const void *order, struct runner_launch *launch,
                          struct error *error)
{
    struct farm_commands *commands = context;
    const struct farm_item *item = order;
    const char *incarnation = getenv("ONWARD_INCARNATION");
    commands_output_path(commands->run, item->name.id + 1, "out", commands->output,
                         sizeof commands->output);
    commands_output_path(commands->run, item->name.id + 1, "err", commands->error_output,
                         sizeof commands->error_output);
    snprintf(commands->scratch, sizeof commands->scratch, "%s/" FARM_SCRATCH "%s-", commands->run,
             incarnation ? incarnation : "0");
    launch->scratch = commands->scratch;
    launch->replaces = item->name.attempt > 1 || (incarnation && strcmp(incarnation, "1") != 0);
    launch->output = commands->output;
    launch->error_output = commands->error_output;
    snprintf(commands->subtask, sizeof commands->subtask, "ONWARD_SUBTASK=%u", item->name.id + 1);
    snprintf(commands->attempt, sizeof commands->attempt, "ONWARD_ATTEMPT=%u", item->name.attempt);
    snprintf(commands->slot, sizeof commands->slot, "ONWARD_SLOT=%u", item->slot);
    snprintf(commands->sequence, sizeof commands->sequence, "PARALLEL_SEQ=%u", item->name.id + 1);
    snprintf(commands->job_slot, sizeof commands->job_slot, "PARALLEL_JOBSLOT=%u", item->slot);
    launch->environment = commands->environment;
    *error = commands->error;
    if (!commands->commands)
        return error->code ? error->code : error_set(error, ONWARD_ERR_ORDER, "no commands");
    if (item->length >= COMMANDS_MAX_BYTES)
        return error_set(error, ONWARD_ERR_CORRUPT, "a command of %u bytes", item->length);
    int code = commands_read(commands->commands, item->offset, item->length, commands->text, error);
    memcpy(commands->copy, commands->text, code == ONWARD_OK ? item->length + 1u : 0);
    launch->arguments = code == ONWARD_OK && !commands->has_own_shell &&
                                farm_split(commands->copy, commands->words, MAX_WORDS)
                            ? commands->words
                            : commands->shell;
    return code;
}
