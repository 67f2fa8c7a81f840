/* farm_options.c - see farm_options.h. */
#include "apps/farm/verbs/farm_options.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "apps/farm/journal/farm_log.h"
#include "apps/farm/schedule/halt.h"
#include "apps/farm/verbs/farm_foreign.h"
#include "base/say.h"
#include "cli/base/option_list.h"
#include "cli/base/options.h"
#include "cli/options/launch_options.h"
#include "launch/programs/find.h"

enum {
    KEY_RETRIES = 1024,
    KEY_TIMEOUT,
    KEY_GRACE,
    KEY_MAX_FAILS,
    KEY_MAX_LOSSES,
    KEY_CSV,
    KEY_TSV,
    KEY_HEADER,
    KEY_SHELL,
    KEY_DRY_RUN,
    KEY_JOBLOG,
    KEY_TAG,
    KEY_LINK,
    KEY_HALT,
    KEY_DELAY,
    KEY_MEMFREE,
    KEY_LOAD,
    MAX_RETRIES = 100,
    MAX_LOSSES = 15
};

static const double max_seconds = 1e9;

/* ---- a program, or a list ----
 * Tells a program from a list of commands. Both may be executable text files, and
 * `onward farm FILE` accepts either. */

enum { EXAMINED_BYTES = 65536 };

static bool may_have_values(void)
{
    struct stat status;
    return fstat(STDIN_FILENO, &status) == 0 &&
           (S_ISFIFO(status.st_mode) || (S_ISREG(status.st_mode) && status.st_size > 0));
}

/* Whether a #! line names an interpreter other than a shell, whose name would end in "sh". */
static bool has_other_interpreter(const char *text)
{
    if (strncmp(text, "#!", 2) != 0)
        return false;
    for (const char *at = text; *at && *at != '\n'; at++)
        if (!strncmp(at, "sh", 2) && strchr(" \t\r\n", at[2]))
            return false;
    return true;
}

static bool is_argument(const char *at)
{
    if (*at != '$')
        return false;
    char name = at[1] == '{' ? at[2] : at[1];
    return name == '1' || name == '@' || name == '*';
}

/* Whether shell code expands $1, $@ or $*. In single quotes these belong to awk and the like. */
static bool uses_arguments(const char *text)
{
    char quote = '\0';
    for (const char *at = text; *at; at++) {
        if (*at == '\n' || *at == quote)
            quote = '\0';
        else if (!quote && *at == '#' && (at == text || strchr(" \t\n", at[-1])))
            at += strcspn(at, "\n") - 1;
        else if (!quote && (*at == '\'' || *at == '"'))
            quote = *at;
        else if (quote != '\'' && *at == '\\' && at[1])
            at++;
        else if (quote != '\'' && is_argument(at))
            return true;
    }
    return false;
}

/* Whether the executable file at path is a program for the values on standard input. Warns if the
 * file is taken for a list although standard input may hold values. */
static bool farm_script_is_program(const char *path)
{
    char text[EXAMINED_BYTES];
    FILE *file = fopen(path, "re");
    if (!file)
        return false; /* the reader of lists reports the error */
    text[fread(text, 1, sizeof text - 1, file)] = '\0';
    fclose(file);
    if (!strncmp(text, "\177ELF", 4) || has_other_interpreter(text))
        return true;
    if (!may_have_values())
        return false;
    if (uses_arguments(text))
        return true;
    say("warning: each line of %s is a command, and standard input is not read; `%s {}' runs the "
        "file once for each value",
        path, path);
    return false;
}

/* ---- the options ---- */

static void add_number(struct farm_options *options, const char *name, char *text, int64_t low,
                       int64_t high)
{
    options_number(name, text, low, high);
    options_pass(&options->passed, name, text);
}

/* Accepts the units of sleep(1), and hands plain seconds to onward-farm. */
static void add_seconds(struct farm_options *options, const char *name, char *text)
{
    static const char units[] = "smhd";
    static const double unit_s[] = {1, 60, 3600, 86400};
    char *end;
    double number = strtod(text, &end);
    const char *unit = number > 0 && *end && !end[1] ? strchr(units, *end) : NULL;
    if (unit) {
        text = options->numbers[options->passed.count];
        snprintf(text, sizeof *options->numbers, "%.9g", number * unit_s[unit - units]);
    }
    options_seconds(name, text, max_seconds);
    options_pass(&options->passed, name, text);
}

static uint32_t find_mark(char *const *words, uint32_t count)
{
    uint32_t mark = 0;
    bool of_files, is_linked;
    while (mark < count && !farm_input_mark(words[mark], &of_files, &is_linked))
        mark++;
    return mark;
}

/* Returns whether words[0] is a FILE of commands rather than the start of a COMMAND. Options may
 * follow a FILE. An existing file qualifies unless it is a program. Any other word qualifies if it
 * cannot be a command that takes values from standard input. */
static bool is_file(const struct farm_options *options, char *const *words, uint32_t count)
{
    struct stat status;
    char path[PATH_MAX];
    struct error error;
    if (options->input.value_count > 0 || find_mark(words, count) < count)
        return false;
    if (!strcmp(words[0], "-"))
        return true;
    if (stat(words[0], &status) == 0)
        return !S_ISREG(status.st_mode) || !(status.st_mode & S_IXUSR) ||
               (count == 1 && !farm_script_is_program(words[0]));
    return count == 1 && !strpbrk(words[0], " {") &&
           (isatty(STDIN_FILENO) || find_program(words[0], path, sizeof path, &error) != ONWARD_OK);
}

static void take_template(struct farm_options *options, char *const *words, uint32_t count)
{
    farm_text_join(&options->template, (const char *const *)words, count);
    if (options->template.lacks_memory)
        options_refuse("farm: out of memory");
    options->input.template = options->template.bytes;
}

/* Appends words to the groups of values. The strings need no copy, because argv stays valid. */
static void add_words(struct farm_options *options, char *const *words, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        texts_borrow(&options->words, words[i]);
    if (options->words.lacks_memory)
        options_refuse("farm: out of memory");
    options->input.values = options->words.at;
    options->input.value_count = options->words.count;
}

/* Takes the group marks with their values or files; options may follow a file. Returns how many
 * words were taken. */
static uint32_t take_sources(struct farm_options *options, char *const *words, uint32_t count)
{
    bool of_files = false, is_linked;
    uint32_t taken = 0;
    for (; taken < count; taken++) {
        bool of_next;
        if (farm_input_mark(words[taken], &of_next, &is_linked))
            of_files = of_next;
        else if (of_files && words[taken][0] == '-' && words[taken][1])
            break;
    }
    add_words(options, words, taken);
    return taken;
}

/* A single file is read row by row instead of being loaded, so it may have any length. */
static void find_single_file(struct farm_input *input)
{
    bool of_files, is_linked;
    if (input->value_count != 2 || !farm_input_mark(input->values[0], &of_files, &is_linked) ||
        !of_files)
        return;
    input->file = input->values[1];
    input->value_count = 0;
}

/* Takes a COMMAND and its groups of values. Without groups, the values come from --arg-file or the
 * lines of standard input. Returns how many words were taken. */
static uint32_t take_command(struct farm_options *options, char **words, uint32_t count)
{
    uint32_t mark = find_mark(words, count);
    if (mark > 0)
        take_template(options, words, mark);
    if (mark < count)
        return mark + take_sources(options, words + mark, count - mark);
    if (options->input.value_count == 0 && isatty(STDIN_FILENO))
        options_refuse("farm: %s: expected a FILE with a command a line, or values for a COMMAND: "
                       "behind `:::', in a file behind `::::', or on standard input",
                       words[0]);
    if (options->input.value_count == 0)
        options->input.file = "-";
    return count;
}

/* Handles the first word that is not an option. As in GNU tools, options may follow a FILE. */
static void take_arguments(struct farm_options *options, struct argp_state *state)
{
    char **words = state->argv + state->next - 1;
    uint32_t count = (uint32_t)(state->argc - state->next + 1);
    if (options->has_arguments)
        options_refuse("farm: %s: expected one FILE, or `COMMAND ::: VALUE...'", words[0]);
    options->has_arguments = true;
    uint32_t taken = 1;
    if (is_file(options, words, count))
        options->input.file = words[0];
    else
        taken = take_command(options, words, count);
    state->next += (int)taken - 1;
}

static void check_input(struct farm_options *options)
{
    struct farm_input *input = &options->input;
    if (!options->has_arguments && input->value_count == 0 && isatty(STDIN_FILENO))
        options_refuse("farm: expected a FILE with a command a line (- for standard input), or "
                       "`COMMAND ::: VALUE...'");
    if (!options->has_arguments && input->value_count == 0)
        input->file = "-";
    find_single_file(input);
    if (input->separator && (!input->file || !input->template))
        options_refuse("farm: --csv and --tsv: expected `COMMAND :::: FILE'");
    if (input->separator && (input->ends_with_nul || input->column_pattern))
        options_refuse("farm: --csv and --tsv: expected no --null and no --colsep beside them");
    if (!input->template && (input->header || input->max_values))
        options_refuse("farm: --header and --max-args: expected a COMMAND");
}

static void take_joblog(struct farm_options *options, char *path)
{
    if (!farm_log_may_replace(path))
        options_refuse("farm: --joblog %s: is no joblog: expected a new file, or one to replace",
                       path);
    options_pass(&options->passed, "--joblog", path);
}

static void take_shell(struct farm_options *options, char *shell)
{
    char path[PATH_MAX];
    struct error error;
    if (find_program(shell, path, sizeof path, &error) != ONWARD_OK)
        options_refuse("farm: --shell: %s", error.text);
    options_pass(&options->passed, "--shell", shell);
}

static void take_halt(struct farm_options *options, char *text)
{
    struct halt halt;
    if (!halt_read(text, &halt))
        options_refuse("farm: --halt %s: expected never, or soon or now, a comma, and fail=N, "
                       "success=N or done=N, N being a number or a percentage",
                       text);
    options_pass(&options->passed, "--halt", text);
}

/* Accepts K, M, G and T, and hands plain bytes to onward-farm. */
static void take_free_memory(struct farm_options *options, const char *text)
{
    static const char units[] = "KMGT";
    char *end;
    double size = strtod(text, &end);
    const char *unit = *end ? strchr(units, toupper((unsigned char)*end)) : NULL;
    if (end == text || !(size > 0 && size < 1e6 * (1ull << 40)) || (*end && (!unit || end[1])))
        options_refuse("farm: --memfree %s: expected a size, such as 500M or 2G", text);
    for (long i = unit ? unit - units + 1 : 0; i > 0; i--)
        size *= 1024;
    char *bytes = options->numbers[options->passed.count];
    snprintf(bytes, sizeof *options->numbers, "%.0f", size);
    options_pass(&options->passed, "--memfree", bytes);
}

static void take_load(struct farm_options *options, char *text)
{
    char *end;
    double load = strtod(text, &end);
    if (end == text || !(load > 0 && load < 1e6) || end[*end == '%'] != '\0')
        options_refuse("farm: --load %s: expected a number of processes, or a percentage of the "
                       "cores",
                       text);
    options_pass(&options->passed, "--load", text);
}

/* Parses an option that controls when commands start. Returns false for any other option. */
static bool parse_starts(int key, char *text, struct farm_options *options)
{
    switch (key) {
    case KEY_HALT:
        take_halt(options, text);
        return true;
    case KEY_DELAY:
        add_seconds(options, "--delay", text);
        return true;
    case KEY_MEMFREE:
        take_free_memory(options, text);
        return true;
    case KEY_LOAD:
        take_load(options, text);
        return true;
    case KEY_MAX_FAILS:
        add_number(options, "--max-fails", text, 1, INT_MAX);
        return true;
    case KEY_MAX_LOSSES:
        add_number(options, "--max-losses", text, 1, MAX_LOSSES);
        return true;
    default:
        return false;
    }
}

static void add_file(struct farm_options *options, char *path)
{
    static char mark[] = "::::";
    char *const words[] = {mark, path};
    add_words(options, words, 2);
}

/* Parses an option about input or output. Returns false for any other option. */
static bool parse_lines(int key, char *text, struct farm_options *options)
{
    switch (key) {
    case 'a':
        add_file(options, text);
        return true;
    case 'I':
        options->input.replaced = text;
        return true;
    case 'N':
        options->input.max_values = (uint32_t)options_number("--max-args", text, 1, 100000);
        options->input.repeats_words = true;
        return true;
    case 'm':
    case 'X':
        options->input.repeats_words = key == 'X';
        options->input.max_values = UINT32_MAX;
        return true;
    case 'C':
        options->input.column_pattern = text;
        return true;
    case KEY_LINK:
        options->input.is_linked = true;
        return true;
    case KEY_CSV:
        options->input.separator = ',';
        return true;
    case KEY_TSV:
        options->input.separator = '\t';
        return true;
    case '0':
        options->input.ends_with_nul = true;
        return true;
    case KEY_DRY_RUN:
        options->is_rehearsal = true;
        return true;
    case KEY_JOBLOG:
        take_joblog(options, text);
        return true;
    case KEY_TAG:
        options_pass(&options->passed, "--tag", NULL);
        options->input.tags = options->tags;
        return true;
    default:
        return false;
    }
}

static error_t parse_farm(int key, char *text, struct argp_state *state)
{
    struct farm_options *options = state->input;
    if (parse_lines(key, text, options) || parse_starts(key, text, options))
        return 0;
    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &options->launch;
        return 0;
    case KEY_HEADER: /* GNU parallel's --header takes a pattern, nearly always `:' */
        options->input.header = true;
        state->next += state->next < state->argc && !strcmp(state->argv[state->next], ":");
        return 0;
    case KEY_RETRIES:
        add_number(options, "--retries", text, 0, MAX_RETRIES);
        return 0;
    case KEY_TIMEOUT:
        add_seconds(options, "--timeout", text);
        return 0;
    case KEY_GRACE:
        add_seconds(options, "--grace", text);
        return 0;
    case 'k':
        options_pass(&options->passed, "--keep-order", NULL);
        return 0;
    case KEY_SHELL:
        take_shell(options, text);
        return 0;
    case ARGP_KEY_ARG:
        take_arguments(options, state);
        return 0;
    case ARGP_KEY_SUCCESS:
        check_input(options);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp_option option_table[] = {
    OPTIONS_FIRST("workers hosts retries timeout keep-order task"),
    OPTIONS_WITHOUT("steps checkpoint keep keep-every keep-best verify"),
    {"retries", KEY_RETRIES, "N", 0, "run a command that failed again, N times (default 0)", 0},
    {"timeout", KEY_TIMEOUT, "SECONDS", 0, "end a command that runs longer", 0},
    {"grace", KEY_GRACE, "SECONDS", 0, "between SIGTERM and SIGKILL to it (default 5)", 0},
    {"max-fails", KEY_MAX_FAILS, "N", 0, "give up, resumable, when N commands have failed", 0},
    {"max-losses", KEY_MAX_LOSSES, "N", 0,
     "set a command aside that took down N workers (default 3)", 0},
    {"halt", KEY_HALT, "WHEN", 0,
     "end early, resumable: soon or now, with fail=N, success=N or done=N, as in now,fail=1", 0},
    {"delay", KEY_DELAY, "SECONDS", 0, "wait so long between the starts of two commands", 0},
    {"memfree", KEY_MEMFREE, "SIZE", 0, "start none on a host with less free memory, as in 2G", 0},
    {"load", KEY_LOAD, "N", 0,
     "start none on a host where N processes (or N% of the cores) want a core", 0},
    {"keep-order", 'k', NULL, 0, "print the outputs in the order of the commands", GROUP_OUTPUT},
    {"tag", KEY_TAG, NULL, 0, "print the command's values and a tab before each line",
     GROUP_OUTPUT},
    {"joblog", KEY_JOBLOG, "LOG", 0, "write a row for each command that ended, as GNU parallel",
     GROUP_OUTPUT},
    {"shell", KEY_SHELL, "SHELL", 0, "what runs the commands (default /bin/sh)", 0},
    {"dry-run", KEY_DRY_RUN, NULL, 0, "print the commands, and run none", GROUP_OUTPUT},
    {"null", '0', NULL, 0, "the lines of FILE end with a NUL, as find -print0 writes them",
     GROUP_VALUES},
    {"arg-file", 'a', "FILE", 0, "values for COMMAND: the lines of FILE; several times",
     GROUP_VALUES},
    {"link", KEY_LINK, NULL, 0, "take a value of each group at a time, not all combinations",
     GROUP_VALUES},
    {"max-args", 'N', "N", 0, "give N values to each command", GROUP_VALUES},
    {"xargs", 'm', NULL, 0, "give each command as many values as it can take", GROUP_VALUES},
    {"context", 'X', NULL, 0, "as -m, but repeat the word around {} for each value", GROUP_VALUES},
    {"replace-string", 'I', "TEXT", 0, "TEXT stands for the value, instead of {}", GROUP_VALUES},
    {"colsep", 'C', "REGEX", 0, "what separates the columns of a value, for {1} {2} ...",
     GROUP_VALUES},
    {"csv", KEY_CSV, NULL, 0, "the lines of FILE are rows, with commas between the columns",
     GROUP_VALUES},
    {"tsv", KEY_TSV, NULL, 0, "the same with tabs", GROUP_VALUES},
    {"header", KEY_HEADER, NULL, 0, "the first row has the columns' names, for {NAME}",
     GROUP_VALUES},
    {NULL, 0, NULL, 0, NULL, 0}};
static const struct argp_child children[] = {{.argp = &launch_argp}, {.argp = NULL}};
static const struct argp farm_argp = {
    .options = option_table,
    .parser = parse_farm,
    .args_doc = "FILE\nCOMMAND ::: VALUE...\nCOMMAND :::: FILE...\nCOMMAND <VALUES",
    .doc = "Runs independent commands on all workers, each to its end exactly once: the lines of "
           "FILE (- for standard input), or COMMAND with {} for each value, {1} {2} ... for the "
           "columns, and {#} for the number.",
    .children = children,
};

void farm_options_parse(struct farm_options *options, int argc, char **argv)
{
    launch_options_init(&options->launch);
    argc = farm_foreign_translate(&farm_argp, argc, argv);
    options_parse(&farm_argp, "onward farm", argc, argv, options);
}

void farm_options_clear(struct farm_options *options)
{
    farm_text_clear(&options->template);
    launch_options_clear(&options->launch);
    texts_clear(&options->words);
}
