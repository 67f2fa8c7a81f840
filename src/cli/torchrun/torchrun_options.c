/* torchrun_options.c - see torchrun_options.h. */
#include "cli/torchrun/torchrun_options.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/match.h"
#include "cli/base/option_list.h"
#include "cli/base/options.h"
#include "fixed_ranks/command/rank_streams.h"

/* The options from KEY_NEEDLESS on tune torchrun's agent and rendezvous, which onward lacks. The
 * options from KEY_ABSENT on would change what the ranks do. Help leaves both kinds out. */
enum { KEY_FIRST = 2048, KEY_NEEDLESS = 2100, KEY_SIGNALS = 2120, KEY_ABSENT = 2140 };
enum { NAME_BYTES = 64 };

#define KEY(OPTION) (KEY_FIRST + TORCHRUN_##OPTION)

static const struct argp_option table[] = {
    {"nnodes", KEY(NNODES), "N|MIN:MAX", 0, "run on N hosts, or on MIN to MAX (default 1)", 0},
    {"nproc-per-node", KEY(NPROC), "K|auto|cpu|gpu", 0, "run K ranks on each host (default 1)", 0},
    {"nproc", 0, NULL, OPTION_ALIAS, NULL, 0},
    {"standalone", KEY(STANDALONE), NULL, 0, "run on this host, with a free port", 0},
    {"module", 'm', NULL, 0, "SCRIPT is a module, as for python -m", 0},
    {"no-python", KEY(NO_PYTHON), NULL, 0, "SCRIPT is a program", 0},
    {"run-path", KEY(RUN_PATH), NULL, 0, "SCRIPT is a file of Python (the default)", 0},
    {"role", KEY(ROLE), "NAME", 0, "the value of ROLE_NAME", 0},
    {"rdzv-id", KEY(ID), "ID", 0, "the value of TORCHELASTIC_RUN_ID", 0},
    {"rdzv-backend", KEY(BACKEND), "NAME", 0, "static (default) heeds the next four options", 0},
    {"rdzv-endpoint", KEY(ENDPOINT), "HOST:PORT", 0, "the next two options in one", 0},
    {"master-addr", KEY(MASTER_ADDR), "HOST", 0, "the host of rank 0", 0},
    {"master-port", KEY(MASTER_PORT), "PORT", 0, "the port of rank 0 (default: a free one)", 0},
    {"node-rank", KEY(NODE_RANK), "R", 0, "run only the ranks of node R, on this host", 0},
    {"shutdown-timeout", KEY(SHUTDOWN), "SECONDS", 0, "as --grace (default 30)", 0},
    {"virtual-local-rank", KEY(VIRTUAL_RANK), NULL, 0, "each rank sees its own GPU alone", 0},
    {"log-dir", KEY(LOG_DIR), "DIR", 0, "where redirected output and error files go", GROUP_OUTPUT},
    {"redirects", 'r', "STREAMS", 0,
     "do not show these: 1 output, 2 errors, 3 both, or by local rank as in 0:1,1:2", GROUP_OUTPUT},
    {"tee", 't', "STREAMS", OPTION_ARG_OPTIONAL,
     "redirect these, and show them with a prefix; without STREAMS: the rank before each line",
     GROUP_OUTPUT},
    {"log-line-prefix-template", KEY(PREFIX), "TEXT", 0, "the prefix of --tee", GROUP_OUTPUT},
    {"local-ranks-filter", KEY(FILTER), "R,...", 0, "show only these local ranks", GROUP_OUTPUT},
    {"rdzv-conf", KEY_NEEDLESS, "TEXT", OPTION_HIDDEN, "", 0},
    {"monitor-interval", KEY_NEEDLESS + 1, "SECONDS", OPTION_HIDDEN, "", 0},
    {"start-method", KEY_NEEDLESS + 2, "NAME", OPTION_HIDDEN, "", 0},
    {"local-addr", KEY_NEEDLESS + 3, "HOST", OPTION_HIDDEN, "", 0},
    {"exit-barrier-timeout", KEY_NEEDLESS + 4, "SECONDS", OPTION_HIDDEN, "", 0},
    {"signals-to-handle", KEY_SIGNALS, "LIST", OPTION_HIDDEN, "", 0},
    {"event-log-handler", KEY_ABSENT, "NAME", OPTION_HIDDEN, "", 0},
    {"logs-specs", KEY_ABSENT + 1, "NAME", OPTION_HIDDEN, "", 0},
    {"numa-binding", KEY_ABSENT + 2, "MODE", OPTION_HIDDEN, "", 0},
    {"duplicate-stdout-filters", KEY_ABSENT + 3, "LIST", OPTION_HIDDEN, "", 0},
    {"duplicate-stderr-filters", KEY_ABSENT + 4, "LIST", OPTION_HIDDEN, "", 0},
    {NULL, 0, NULL, 0, NULL, 0}};

const char *torchrun_verb = "torchrun";

static char yes[] = "1";

/* Returns the enum torchrun_option of a key, or -1. */
static int option_of(int key)
{
    if (key == 'm' || key == 'r' || key == 't')
        return key == 'm' ? TORCHRUN_MODULE : key == 'r' ? TORCHRUN_REDIRECTS : TORCHRUN_TEE;
    return key >= KEY_FIRST && key < KEY_FIRST + TORCHRUN_OPTION_COUNT ? key - KEY_FIRST : -1;
}

static void check_signals(const char *list)
{
    static const char *const stopping[] = {"SIGTERM", "SIGINT", "SIGHUP", "SIGQUIT", NULL};
    for (const char *name = list; name; name = strchr(name, ','), name += name != NULL)
        if (!begins_with_any(name + strspn(name, " "), stopping))
            torchrun_refuse("--signals-to-handle %s: onward ends the ranks with SIGTERM, and "
                            "passes on no other signal",
                            list);
}

static void check_absent(int key, const char *text)
{
    static const char *const defaults[] = {"", "null", "default", NULL};
    const struct argp_option *option = table;
    while (option->key != key)
        option++;
    if (!is_one_of(text, defaults))
        torchrun_refuse("--%s: onward lacks this option of torchrun: expected a command without it",
                        option->name);
}

static error_t parse_torchrun(int key, char *text, struct argp_state *state)
{
    struct torchrun_options *options = state->input;
    if (key == 't' && !text && state->next < state->argc &&
        rank_streams_of(state->argv[state->next], 0) >= 0)
        text = state->argv[state->next++];
    if (key == 't' && !text) {
        options->tags_lines = true;
        return 0;
    }
    if (option_of(key) >= 0)
        options->values[option_of(key)] = text ? text : yes;
    else if (key == KEY_SIGNALS)
        check_signals(text);
    else if (key >= KEY_ABSENT && key <= KEY_ABSENT + 4)
        check_absent(key, text);
    else if (key < KEY_NEEDLESS || key >= KEY_SIGNALS)
        return ARGP_ERR_UNKNOWN;
    options->is_given = true;
    return 0;
}

const struct argp torchrun_argp = {.options = table, .parser = parse_torchrun};

char *torchrun_respell(char *word)
{
    char name[NAME_BYTES];
    size_t length = strcspn(word, "=");
    if (!begins_with(word, "--") || !memchr(word, '_', length) || length >= sizeof name)
        return word;
    for (size_t i = 0; i < length; i++)
        name[i] = word[i] == '_' ? '-' : word[i];
    name[length] = '\0';
    bool is_known = begins_with("--max-restarts", name);
    for (const struct argp_option *option = table; option->name; option++)
        is_known |= begins_with(option->name, name + 2);
    char *copy = is_known ? strdup(word) : NULL;
    return copy ? memcpy(copy, name, length) : word;
}

void torchrun_read_environment(struct torchrun_options *options)
{
    for (const struct argp_option *option = table; option->name; option++) {
        char name[NAME_BYTES];
        int index = option_of(option->key);
        if (index < 0 || options->values[index])
            continue;
        snprintf(name, sizeof name, "PET_%s", option->name);
        for (char *c = name; *c; c++)
            *c = *c == '-' ? '_' : (char)toupper((unsigned char)*c);
        char *value = getenv(name);
        if (value && *value && (option->arg || strcmp(value, "0") != 0))
            options->values[index] = value;
    }
}
