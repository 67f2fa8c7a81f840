/* mpirun_arguments.c - see mpirun_arguments.h. argp cannot read mpirun's options, which may have
 * one dash before a long name, or two values. */
#include "cli/options/mpirun_arguments.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/match.h"
#include "cli/base/option_list.h"
#include "cli/base/options.h"
#include "cli/options/launch_options.h"
#include "launch/mpirun/known_options.h"
#include "launch/mpirun/slots.h"

enum { KEY_SHOWN = 2048 };

static const struct argp_option table[] = {
    {"np", KEY_SHOWN, "N", 0, "as -n; like each option of mpirun, also with one dash", 0},
    {"host", KEY_SHOWN + 1, "LIST", 0, "as mpirun: NAME[:SLOTS],..., with one slot for a bare name",
     0},
    {"map-by", KEY_SHOWN + 2, "POLICY", 0, "as mpirun: where the ranks go, as in ppr:2:socket:PE=4",
     0},
    {"bind-to", KEY_SHOWN + 3, "POLICY", 0, "as mpirun: core, socket, numa, none ...", 0},
    {"mca", KEY_SHOWN + 4, "NAME VALUE", 0,
     "as mpirun: set a parameter; -x NAME=VALUE sets a variable", 0},
    {"app", KEY_SHOWN + 5, "FILE", 0, "as mpirun: read the programs from FILE, one a line", 0},
    {"stdin", KEY_SHOWN + 6, "RANK|all|none", 0,
     "who reads standard input (default 0; with libonward all)", 0},
    {NULL, 0, NULL, 0, NULL, 0}};

static const char *verb;

void mpirun_refuse(const char *format, ...)
{
    char text[512];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    options_refuse("%s: %s", verb, text);
}

/* Only an abbreviation gets here. */
static error_t refuse_short(int key, char *text, struct argp_state *state)
{
    (void)text;
    (void)state;
    if (key >= KEY_SHOWN && key < KEY_SHOWN + (int)(sizeof table / sizeof *table) - 1)
        mpirun_refuse("--%s: expected the whole name of an option of mpirun",
                      table[key - KEY_SHOWN].name);
    return ARGP_ERR_UNKNOWN;
}

const struct argp mpirun_argp = {.options = table, .parser = refuse_short};

/* Returns whether the word after this option of onward is its value. An exact name wins over an
 * abbreviation. */
static bool has_value_behind(const struct option_list *list, const char *word)
{
    bool is_valued = false;
    for (int i = 0; word[1] == '-' && i < list->count; i++) {
        const struct argp_option *option = list->entries[i].option, *alias = option;
        do {
            if (alias->name && !strcmp(alias->name, word + 2))
                return option->arg != NULL;
            is_valued |= alias->name && begins_with(alias->name, word + 2) && option->arg;
        } while ((++alias)->flags & OPTION_ALIAS);
    }
    for (const char *letter = word + 1; word[1] != '-' && *letter; letter++)
        for (int i = 0; i < list->count; i++)
            if (list->entries[i].option->key == *letter && list->entries[i].option->arg)
                return letter[1] == '\0';
    return is_valued;
}

/* argp would complain only of the first letter of a word such as -genvlist. */
static void refuse_long_word(const struct option_list *list, const char *word)
{
    char text[256];
    if (word[1] != '-' && strlen(word) > 3 && word[1] != '?' &&
        option_list_explain(list, word, text, sizeof text) && ends_with(text, "no such option"))
        mpirun_refuse("%s: no such option of onward or of Open MPI's mpirun", word);
}

static void split(const struct argp *argp, int argc, char **argv, struct mpirun_line *line,
                  struct texts *own, struct texts *others)
{
    static struct option_list list;
    int at = 1;
    option_list_make(&list, argp);
    line_add(line, own, argv[0]);
    while (at < argc && argv[at][0] == '-' && argv[at][1] && strcmp(argv[at], "--") != 0) {
        const struct known_option *known = strcmp(argv[at], "-n") ? known_option(argv[at]) : NULL;
        int values = known ? known->value_count - (strchr(argv[at], '=') != NULL)
                           : has_value_behind(&list, argv[at]);
        if (!known)
            refuse_long_word(&list, argv[at]);
        do
            line_add(line, known ? others : own, argv[at++]);
        while (values-- > 0 && at < argc);
    }
    while (at < argc)
        line_add(line, others, argv[at++]);
}

/* The hosts of the batch job are reached in the job's own way, and differ in the next job. */
static bool lists_hosts_of_job(const char *file)
{
    static const char *const variables[] = {"PBS_NODEFILE", "LSB_DJOB_HOSTFILE"};
    for (size_t i = 0; i < sizeof variables / sizeof *variables; i++) {
        const char *listed = getenv(variables[i]);
        if (listed && !strcmp(listed, file))
            return true;
    }
    return false;
}

static void take_hosts(struct mpirun_line *line, struct launch_options *options)
{
    struct error error;
    char *hosts;
    if (line->host_file && !lists_hosts_of_job(line->host_file))
        launch_read_hosts(options, "--hostfile", line->host_file);
    if (line->hosts.count > 0 && slots_of_named_hosts(line, &hosts, &error) != ONWARD_OK)
        options_refuse("%s", error.text);
    if (line->hosts.count > 0)
        launch_read_hosts(options, "--host", hosts);
    if (line->agent && !options->hosts.agent)
        options->hosts.agent = launch_check_agent(line->agent);
}

void mpirun_arguments_parse(const struct argp *argp, int argc, char **argv, void *input,
                            struct launch_options *options, struct mpirun_line *line)
{
    struct texts own = {.count = 0}, others = {.count = 0};
    struct error error;
    verb = argv[0];
    /* The first two words will be onward's own -n. */
    line_add(line, &others, "-n");
    line_add(line, &others, "");
    split(argp, argc, argv, line, &own, &others);
    line_add(line, &line->owned, (char *)own.at);
    line_add(line, &line->owned, (char *)others.at);
    if (line_check_memory(line, &error) != ONWARD_OK)
        options_refuse("%s", error.text);
    options_parse(argp, line_format(line, "onward %s", verb), (int)own.count, own.at, input);
    others.at[1] = line_format(line, "%u", options->workers);
    uint32_t skipped = options->workers ? 0 : 2;
    if (line_read(line, others.at + skipped, others.count - skipped, &error) != ONWARD_OK)
        mpirun_refuse("%s", error.text);
    if (line->program_count > 1 && line->first_ranks == 0)
        mpirun_refuse("%s: expected -n before each of several programs", line->programs.at[0]);
    options->workers = line->first_ranks + line->later_ranks;
    take_hosts(line, options);
}
