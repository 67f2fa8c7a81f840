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
#include "apps/farm/farm_appends.h"
#include "apps/farm/farm_command.h"
#include "base/match.h"

enum { MAX_WORDS = 1024 };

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

static void name_outputs(const char *run, const struct farm_item *item,
                         struct runner_launch *launch)
{
    static char output[RUNNER_PATH_BYTES], error_output[RUNNER_PATH_BYTES];
    static char scratch[RUNNER_PATH_BYTES + 32];
    const char *incarnation = getenv("ONWARD_INCARNATION");
    commands_output_path(run, item->name.id + 1, "out", output, sizeof output);
    commands_output_path(run, item->name.id + 1, "err", error_output, sizeof error_output);
    snprintf(scratch, sizeof scratch, "%s/" FARM_SCRATCH "%s-", run,
             incarnation ? incarnation : "0");
    launch->scratch = scratch;
    launch->replaces = item->name.attempt > 1 || (incarnation && strcmp(incarnation, "1") != 0);
    launch->output = output;
    launch->error_output = error_output;
}

static void add_to_variable(struct texts *environment, const char *name, const char *item)
{
    const char *users = getenv(name);
    texts_set(environment, name, "%s%s%s", users ? users : "", users && *users ? ":" : "", item);
}

/* Returns NULL if memory runs out. AddressSanitizer wants to be the first library. */
static char *const *list_variables(const char *run, const struct farm_item *item)
{
    static struct texts environment;
    if (!texts_are_whole(&environment)) {
        texts_clear(&environment);
        environment = runner_environment();
        if (getenv(FARM_LIBRARY_VARIABLE)) {
            add_to_variable(&environment, "LD_PRELOAD", getenv(FARM_LIBRARY_VARIABLE));
            add_to_variable(&environment, "ASAN_OPTIONS", "verify_asan_link_order=0");
        }
    }
    farm_appends_begin(run, item->name.id, &environment);
    texts_set(&environment, "ONWARD_SUBTASK", "%u", item->name.id + 1);
    texts_set(&environment, "ONWARD_ATTEMPT", "%u", item->name.attempt);
    texts_set(&environment, "ONWARD_SLOT", "%u", item->slot);
    texts_set(&environment, "PARALLEL_SEQ", "%u", item->name.id + 1);
    texts_set(&environment, "PARALLEL_JOBSLOT", "%u", item->slot);
    return environment.lacks_memory ? NULL : environment.at;
}

/* The user's shell may give a meaning to words that are plain to /bin/sh. */
int farm_commands_prepare(void *context, const void *order, struct runner_launch *launch,
                          struct error *error)
{
    static struct commands *commands;
    static char text[COMMANDS_MAX_BYTES + 1], copy[COMMANDS_MAX_BYTES + 1], *words[MAX_WORDS + 1];
    static const char *shell[] = {NULL, "-c", text, NULL};
    const struct farm_settings *settings = context;
    const struct farm_item *item = order;
    name_outputs(settings->run, item, launch);
    if (!(launch->environment = list_variables(settings->run, item)))
        return error_set(error, ONWARD_ERR_MEMORY, "the command: out of memory");
    if (item->length >= COMMANDS_MAX_BYTES)
        return error_set(error, ONWARD_ERR_CORRUPT, "a command of %u bytes", item->length);
    int code =
        commands ? ONWARD_OK : commands_open(settings->run, "commands", false, &commands, error);
    if (code == ONWARD_OK)
        code = commands_read(commands, item->offset, item->length, text, error);
    if (code != ONWARD_OK)
        return code;
    memcpy(copy, text, item->length + 1u);
    shell[0] = settings->shell ? settings->shell : "/bin/sh";
    launch->arguments =
        !settings->shell && farm_split(copy, words, MAX_WORDS) ? words : (char *const *)shell;
    return ONWARD_OK;
}
