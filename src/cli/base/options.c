/* options.c - parses options with argp. Each error prints one line and exits with status 2. The
 * message for a bad number names the option, the text and what was expected. */
#include "cli/base/options.h"

#include <errno.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/say.h"
#include "cli/base/help.h"
#include "cli/base/option_list.h"

void options_refuse(const char *format, ...)
{
    char text[512];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    say("%s", text);
    exit(EXIT_USAGE);
}

int64_t options_number(const char *option, const char *text, int64_t low, int64_t high)
{
    char *end;
    errno = 0;
    long long value = strtoll(text, &end, 10);
    if (end == text || *end || errno || value < low || value > high)
        options_refuse("%s %s: expected a whole number from %lld to %lld", option, text,
                       (long long)low, (long long)high);
    return value;
}

double options_seconds(const char *option, const char *text, double high)
{
    char *end;
    double value = strtod(text, &end);
    if (end == text || *end || !isfinite(value) || value <= 0 || value > high)
        options_refuse("%s %s: expected a number of seconds above 0, at most %g", option, text,
                       high);
    return value;
}

static int (*shower)(const struct argp *argp, const char *name) = help_show;

void options_show_by(int (*show)(const struct argp *argp, const char *name))
{
    shower = show;
}

int options_show(const struct argp *argp, const char *name)
{
    return shower(argp, name);
}

bool options_ask_help(int argc, char **argv)
{
    return argc > 1 &&
           (!strcmp(argv[1], "--help") || !strcmp(argv[1], "-?") || !strcmp(argv[1], "-h"));
}

struct outer {
    const struct argp *argp; /* the verb's own parser */
    const char *name;
    void *input;
    int stopped_at; /* the next word when argp found an error */
    struct option_list list;
    /* --help, and the options that the verb refuses. argp looks here before it asks the verb. */
    struct argp_option options[OPTION_LIST_MAX + 3];
};

static const char *verb_of(const struct outer *outer)
{
    const char *space = strrchr(outer->name, ' ');
    return space ? space + 1 : outer->name;
}

static void list_outer_options(struct outer *outer)
{
    struct argp_option *next = outer->options;
    *next++ = (struct argp_option){"help", '?', NULL, 0, "show this help", -1};
    *next++ = (struct argp_option){NULL, 'h', NULL, OPTION_ALIAS, NULL, 0};
    option_list_make(&outer->list, outer->argp);
    for (int i = 0; i < outer->list.count; i++)
        if (outer->list.entries[i].expected)
            *next++ = *outer->list.entries[i].option;
}

/* Wraps every verb's parser. */
static error_t parse_outer(int key, char *text, struct argp_state *state)
{
    (void)text;
    struct outer *outer = state->input;
    switch (key) {
    case 'h':
    case '?':
        exit(options_show(outer->argp, outer->name));
    case ARGP_KEY_INIT:
        state->child_inputs[0] = outer->input;
        return 0;
    case ARGP_KEY_ERROR:
        outer->stopped_at = state->next;
        return 0;
    default:
        for (int i = 0; i < outer->list.count; i++) {
            const struct option_entry *entry = &outer->list.entries[i];
            if (entry->expected && entry->option->key == key)
                options_refuse("%s: --%s means nothing for this verb: expected %s", verb_of(outer),
                               entry->option->name, entry->expected);
        }
        return ARGP_ERR_UNKNOWN;
    }
}

/* After an error getopt still points at a cluster of short options, but has moved past any other
 * word. So both words are checked. */
static void refuse_word(const struct outer *outer, int argc, char **argv)
{
    char text[512];
    const char *verb = verb_of(outer);
    int at = outer->stopped_at;
    if ((at > 1 && option_list_explain(&outer->list, argv[at - 1], text, sizeof text)) ||
        (at < argc && option_list_explain(&outer->list, argv[at], text, sizeof text)))
        options_refuse("%s: %s", verb, text);
    options_refuse("%s: %s: expected nothing more", verb, at < argc ? argv[at] : argv[argc - 1]);
}

void options_parse(const struct argp *argp, const char *name, int argc, char **argv, void *input)
{
    struct outer outer = {.argp = argp, .name = name, .input = input};
    list_outer_options(&outer);
    const struct argp_child children[] = {{.argp = argp}, {.argp = NULL}};
    const struct argp whole = {
        .options = outer.options, .parser = parse_outer, .children = children};
    unsigned flags = ARGP_IN_ORDER | ARGP_NO_HELP | ARGP_NO_ERRS;
    error_t failed = argp_parse(&whole, argc, argv, flags, NULL, &outer);
    if (failed && outer.stopped_at)
        refuse_word(&outer, argc, argv);
    if (failed)
        options_refuse("%s", strerror(failed));
}

bool options_word_first(int argc, char **argv, const char *const *valued)
{
    int at = 1;
    for (; at < argc && argv[at][0] == '-'; at++)
        for (int i = 0; valued[i]; i++)
            if (strcmp(argv[at], valued[i]) == 0) {
                at++;
                break;
            }
    if (at >= argc)
        return false;
    char *word = argv[at];
    memmove(argv + 2, argv + 1, (size_t)(at - 1) * sizeof *argv);
    argv[1] = word;
    return true;
}

void options_pass(struct passed_options *passed, const char *name, char *value)
{
    for (uint32_t i = 0; i < passed->count; i++)
        if (!strcmp(passed->words[i], name))
            options_refuse("%s: %s is given twice", passed->verb, name);
    if (passed->count + 2 > OPTIONS_MAX_PASSED)
        options_refuse("%s: %s: expected fewer options", passed->verb, name);
    passed->words[passed->count++] = (char *)name;
    if (value)
        passed->words[passed->count++] = value;
}
