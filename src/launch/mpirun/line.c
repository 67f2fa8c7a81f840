/* line.c - see line.h. */
#include "launch/mpirun/line.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/match.h"
#include "launch/mpirun/known_options.h"

/* An option as it was read, with the name that mpirun gets. */
struct given {
    const struct known_option *known;
    const char *typed;
    const char *words[3];
    int count;
};

struct reading {
    struct mpirun_line *line;
    struct texts words;   /* An app file adds its words at the end. */
    struct texts for_all; /* the variables of MPICH's -genv */
    uint32_t at;
    uint32_t ranks; /* of the program whose options are being read */
    bool has_app_file;
    struct error *error;
};

void line_add(struct mpirun_line *line, struct texts *list, const char *word)
{
    texts_borrow(list, word);
    line->lacks_memory |= list->lacks_memory;
}

char *line_format(struct mpirun_line *line, const char *format, ...)
{
    static char none[] = "";
    char *text = NULL;
    va_list arguments;
    va_start(arguments, format);
    line->lacks_memory |= vasprintf(&text, format, arguments) < 0;
    va_end(arguments);
    if (line->lacks_memory)
        return none;
    line_add(line, &line->owned, text);
    return text;
}

int line_check_memory(const struct mpirun_line *line, struct error *error)
{
    return line->lacks_memory
               ? error_set(error, ONWARD_ERR_MEMORY, "command line of mpirun: out of memory")
               : ONWARD_OK;
}

static void add_given(struct mpirun_line *line, struct texts *list, const struct given *given)
{
    for (int i = 0; i < given->count; i++)
        line_add(line, list, given->words[i]);
}

static bool has_given(const struct texts *list, const struct given *given)
{
    for (uint32_t at = 0; at + (uint32_t)given->count <= list->count; at++) {
        int same = 0;
        while (same < given->count && !strcmp(list->at[at + (uint32_t)same], given->words[same]))
            same++;
        if (same == given->count)
            return true;
    }
    return false;
}

/* Takes the known option at words[*at] with its values. Returns false if a value is missing. */
static bool take_given(struct mpirun_line *line, const char *const *words, uint32_t count,
                       uint32_t *at, struct given *given)
{
    const char *word = words[(*at)++], *equals = strchr(word, '=');
    const struct known_option *known = known_option(word);
    int length = (int)strcspn(known->names, " ");
    *given = (struct given){.known = known, .typed = word, .count = 1};
    given->words[0] = line_format(line, "%s%.*s", length > 1 ? "--" : "-", length, known->names);
    if (equals)
        given->words[given->count++] = equals + 1;
    while (given->count <= known->value_count && *at < count)
        given->words[given->count++] = words[(*at)++];
    if (given->count != 1 + known->value_count)
        return false;
    if (known->use == USE_VARIABLE && given->count == 3) { /* MPICH's -env NAME VALUE */
        given->words[0] = "-x";
        given->words[1] = line_format(line, "%s=%s", given->words[1], given->words[2]);
        given->count = 2;
    }
    return true;
}

static void add_variable(struct mpirun_line *line, const char *text)
{
    const char *value = strchr(text, '=') ? NULL : getenv(text);
    if (value)
        line_add(line, &line->variables, line_format(line, "%s=%s", text, value));
    else if (strchr(text, '='))
        line_add(line, &line->variables, text);
}

static bool read_number(const char *text, long low, uint32_t *number)
{
    char *end;
    long value = strtol(text, &end, 10);
    *number = (uint32_t)value;
    return isdigit((unsigned char)*text) && !*end && value >= low && value <= LAUNCH_MAX_WORKERS;
}

static int refuse(const struct reading *reading, const struct given *given, const char *why)
{
    return error_set(reading->error, ONWARD_ERR_INPUT, "%s%s%s: %s", given->typed,
                     given->count > 1 && !strchr(given->typed, '=') ? " " : "",
                     given->count > 1 && !strchr(given->typed, '=') ? given->words[1] : "", why);
}

/* Each line is one program with its options. Blanks end a word, and quotes are text, as for
 * mpirun. */
static int read_app_file(struct reading *reading, const struct given *given)
{
    struct mpirun_line *line = reading->line;
    char *text = NULL, *rest;
    size_t room = 0;
    bool is_first = true;
    if (reading->has_app_file || line->program_count > 0)
        return refuse(reading, given, "expected one app file, and no program beside it");
    FILE *file = fopen(given->words[1], "re");
    if (!file)
        return refuse(reading, given, strerror(errno));
    reading->has_app_file = true;
    line_add(line, &reading->words, ""); /* marks where the file begins */
    while (getline(&text, &room, file) > 0) {
        char *word = strtok_r(text, " \t\r\n", &rest);
        if (word && *word != '#' && !is_first)
            line_add(line, &reading->words, ":");
        for (; word && *word != '#'; word = strtok_r(NULL, " \t\r\n", &rest), is_first = false)
            line_add(line, &reading->words, line_format(line, "%s", word));
    }
    int failure = ferror(file) ? errno : 0;
    free(text);
    fclose(file);
    if (failure || is_first)
        return refuse(reading, given, failure ? strerror(failure) : "expected a program a line");
    return ONWARD_OK;
}

/* The first program's hosts are those of the task, so the task records them in its own way. */
static int take_for_program(struct reading *reading, const struct given *given)
{
    struct mpirun_line *line = reading->line;
    enum option_use use = given->known->use;
    const char *value = given->words[1];
    if (use == USE_RANKS && !read_number(value, 1, &reading->ranks))
        return refuse(reading, given, "expected a whole number from 1 to 4096");
    if (use == USE_VARIABLE && (!*value || *value == '='))
        return refuse(reading, given, "expected NAME or NAME=VALUE");
    if (strstr(given->typed, "-genv"))
        add_given(line, &reading->for_all, given);
    if (use == USE_HOSTS)
        line_add(line, &line->hosts, value);
    if (line->program_count > 0) {
        add_given(line, &line->programs, given);
    } else if (use == USE_VARIABLE) {
        add_given(line, &line->recorded, given);
        add_given(line, &line->passed, given);
        add_variable(line, value);
    } else if (use == USE_DIRECTORY) {
        line->directory = value;
    }
    return ONWARD_OK;
}

/* Takes the parameters by which the user chooses how other hosts are reached. Returns false for any
 * other parameter. */
static bool take_reach(struct mpirun_line *line, const struct given *given)
{
    static const char *const agents[] = {"plm_rsh_agent", "plm_ssh_agent", "orte_rsh_agent", NULL};
    static const char *const needless[] = {"plm", "ras", "plm_rsh_no_tree_spawn",
                                           "plm_ssh_no_tree_spawn", NULL};
    const char *name = given->words[1];
    if (is_one_of(name, agents))
        line->agent = given->words[2];
    return is_one_of(name, agents) || is_one_of(name, needless);
}

/* The lines of an app file often repeat an option, which mpirun would refuse in one place. */
static int take_for_job(struct reading *reading, const struct given *given)
{
    struct mpirun_line *line = reading->line;
    enum option_use use = given->known->use;
    const char *value = given->words[1];
    uint32_t rank;
    if (use == USE_INPUT && strcmp(value, "all") != 0 && strcmp(value, "none") != 0 &&
        !read_number(value, 0, &rank))
        return refuse(reading, given, "expected a rank, all or none");
    if (use == USE_PARAMETER && ends_with(value, "launch_agent"))
        return refuse(reading, given, "onward starts mpirun's daemons itself; see --agent");
    if (has_given(&line->recorded, given) || (use == USE_PARAMETER && take_reach(line, given)))
        return ONWARD_OK;
    add_given(line, &line->recorded, given);
    if (use == USE_INPUT)
        line->input = value;
    else
        add_given(line, use == USE_PLACEMENT ? &line->placement : &line->passed, given);
    return ONWARD_OK;
}

static int take_option(struct reading *reading)
{
    struct given given = {.typed = reading->words.at[reading->at]};
    const struct known_option *known = known_option(given.typed);
    if (!known)
        return refuse(reading, &given, "no such option of mpirun");
    if (known->use == USE_REFUSED)
        return refuse(reading, &given, known->why);
    if (!take_given(reading->line, (const char *const *)reading->words.at, reading->words.count,
                    &reading->at, &given))
        return refuse(reading, &given,
                      known->value_count == 0   ? "expected no value"
                      : known->value_count == 1 ? "expected a value behind it"
                                                : "expected a name and a value behind it");
    if (known->use == USE_HOST_FILE)
        reading->line->host_file = given.words[1];
    if (known->use == USE_HOST_FILE || known->use == USE_NEEDLESS)
        return ONWARD_OK;
    if (known->use == USE_APP_FILE)
        return read_app_file(reading, &given);
    return known->use <= USE_HOSTS ? take_for_program(reading, &given)
                                   : take_for_job(reading, &given);
}

/* Returns the next word, or NULL after the last. */
static const char *peek(const struct reading *reading)
{
    return reading->at < reading->words.count ? reading->words.at[reading->at] : NULL;
}

static int take_options(struct reading *reading, uint32_t typed_count)
{
    int code = ONWARD_OK;
    for (const char *word; code == ONWARD_OK && (word = peek(reading));) {
        bool is_typed = reading->at < typed_count;
        if (reading->at == typed_count || !strcmp(word, "--"))
            reading->at++;
        else if (word[0] == '-')
            code = take_option(reading);
        else if (is_typed && reading->has_app_file)
            code = error_set(reading->error, ONWARD_ERR_INPUT,
                             "%s: expected no program beside --app", word);
        else
            break;
    }
    return code;
}

static int take_program(struct reading *reading, uint32_t typed_count)
{
    struct mpirun_line *line = reading->line;
    reading->ranks = 0;
    int code = take_options(reading, typed_count);
    const char *program = peek(reading);
    if (code != ONWARD_OK)
        return code;
    if (!program || !strcmp(program, ":"))
        return error_set(reading->error, ONWARD_ERR_INPUT, "expected a program%s",
                         line->program_count > 0 ? " behind the colon"
                                                 : ", as in `-n 4 PROGRAM ARGUMENTS'");
    if (line->program_count > 0 && reading->ranks == 0)
        return error_set(reading->error, ONWARD_ERR_INPUT,
                         "%s: expected -n before each program behind a colon", program);
    *(line->program_count++ > 0 ? &line->later_ranks : &line->first_ranks) += reading->ranks;
    for (; peek(reading) && strcmp(peek(reading), ":") != 0; reading->at++)
        line_add(line, &line->programs, peek(reading));
    return ONWARD_OK;
}

/* If a later program names its hosts, mpirun must learn those of the first, too. */
static void record_first(struct mpirun_line *line, uint32_t first_hosts)
{
    for (uint32_t i = 0; line->hosts.count > first_hosts && i < first_hosts; i++) {
        const struct given hosts = {.words = {"--host", line->hosts.at[i]}, .count = 2};
        add_given(line, &line->recorded, &hosts);
        add_given(line, &line->passed, &hosts);
    }
    if (line->directory)
        add_given(line, &line->recorded,
                  &(struct given){.words = {"--wdir", line->directory}, .count = 2});
    if (line->program_count == 1 || line->first_ranks == 0)
        return;
    line_add(line, &line->recorded, "-n");
    line_add(line, &line->recorded, line_format(line, "%u", line->first_ranks));
}

int line_read(struct mpirun_line *line, char *const *words, uint32_t count, struct error *error)
{
    struct reading reading = {.line = line, .error = error};
    for (uint32_t i = 0; i < count; i++)
        line_add(line, &reading.words, words[i]);
    int code = take_program(&reading, count);
    uint32_t first_hosts = line->hosts.count;
    while (code == ONWARD_OK && peek(&reading)) {
        line_add(line, &line->programs, reading.words.at[reading.at++]);
        for (uint32_t i = 0; i < reading.for_all.count; i++)
            line_add(line, &line->programs, reading.for_all.at[i]);
        code = take_program(&reading, count);
    }
    free(reading.words.at);
    free(reading.for_all.at);
    record_first(line, first_hosts);
    if (code == ONWARD_OK && line->first_ranks + line->later_ranks > LAUNCH_MAX_WORKERS)
        code = error_set(error, ONWARD_ERR_INPUT, "-n: expected at most 4096 ranks in all");
    return line->lacks_memory ? line_check_memory(line, error) : code;
}

void line_add_raw(struct mpirun_line *line, const struct texts *raw)
{
    const char *const *words = (const char *const *)raw->at;
    for (uint32_t at = 0; at < raw->count;) {
        struct given given;
        uint32_t begin = at;
        const struct known_option *known = known_option(words[at]);
        bool is_whole = known && take_given(line, words, raw->count, &at, &given);
        if (is_whole && known->use == USE_PLACEMENT) {
            add_given(line, &line->placement, &given);
            continue;
        }
        if (is_whole && known->use == USE_VARIABLE)
            add_variable(line, given.words[1]);
        for (at += at == begin; begin < at; begin++)
            line_add(line, &line->passed, words[begin]);
    }
}

uint32_t line_next_program(const struct mpirun_line *line, uint32_t at, const char **directory)
{
    const struct texts *list = &line->programs;
    while (at < list->count && strcmp(list->at[at], ":") != 0)
        at++;
    *directory = NULL;
    for (at++; at < list->count && list->at[at][0] == '-'; at += 2)
        if (!strcmp(list->at[at], "--wdir"))
            *directory = list->at[at + 1];
    return at < list->count ? at : 0;
}

bool line_places_by(const struct mpirun_line *line, const char *text)
{
    for (uint32_t i = 0; i < line->placement.count; i++)
        if (strcasestr(line->placement.at[i], text))
            return true;
    return false;
}

void line_clear(struct mpirun_line *line)
{
    struct texts *lists[] = {&line->recorded,  &line->programs, &line->passed, &line->placement,
                             &line->variables, &line->hosts,    &line->owned};
    for (uint32_t i = 0; i < line->owned.count; i++)
        free(line->owned.at[i]);
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
        free(lists[i]->at);
    *line = (struct mpirun_line){.program_count = 0};
}
