/* lammps_input.c - see lammps_input.h. */
#include "launch/recipe/lammps_input.h"

#include <ctype.h>
#include <math.h>
#include <stdlib.h>

#include "base/grow.h"
#include "base/match.h"
#include "launch/recipe/lammps_variables.h"

#define BLANKS " \t\r\n\f"

enum { MOST_COMMANDS = 100000, MOST_LINES = 2000000, MOST_DEPTH = 16 };

struct source {
    char name[256], *text;
    const char *at;
    long line; /* the number of the last line that was taken */
};

struct reader {
    const struct recipe_use *use;
    struct lammps_input *input;
    json_t *variables;
    json_t *outputs; /* has each word of the commands that write files */
    char label[256]; /* that a jump seeks, or "" */
    bool skips_jump, has_quit;
    long lines;
    int depth;
    struct error *error;
};

static const char *const writers[] = {"print", "write_", NULL};

bool lammps_is(const struct lammps_command *command, const char *name)
{
    return !strcmp(lammps_word(command->words, 0), name);
}

int lammps_fault(const struct lammps_command *command, const char *expected, struct error *error)
{
    return error_set(error, ONWARD_ERR_INPUT, "%s: `%.80s': %s", command->origin,
                     command->written + strspn(command->written, BLANKS), expected);
}

bool lammps_find_file(const struct recipe_use *use, const struct lammps_command *command,
                      char path[PATH_MAX])
{
    const char *name = lammps_word(command->words, 1);
    return recipe_use_path(use, "{0}",
                           &(struct pattern_match){name, 0, {{0, (regoff_t)strlen(name)}}}, path);
}

static void clear_command(struct lammps_command *command)
{
    free(command->written);
    free(command->text);
    free(command->origin);
    json_decref(command->words);
}

void lammps_input_clear(struct lammps_input *input)
{
    while (input->count > 0)
        clear_command(&input->commands[--input->count]);
    free(input->commands);
    input->commands = NULL;
}

static int lack_memory(const struct reader *reader)
{
    return error_set(reader->error, ONWARD_ERR_MEMORY, "no memory for the input's commands");
}

/* ---- lines and words ---- */

/* A line goes on behind a last &, and within triple quotes. The caller frees it. */
static char *take_line(struct source *source)
{
    char *line = NULL;
    size_t size;
    FILE *stream = open_memstream(&line, &size);
    for (bool goes_on = true, is_quoted = false; stream && goes_on && *source->at; source->line++) {
        const char *begin = source->at, *end = strchrnul(begin, '\n');
        source->at = end + (*end == '\n');
        while (end > begin && isspace((unsigned char)end[-1]))
            end--;
        for (const char *at = begin; (at = memmem(at, (size_t)(end - at), "\"\"\"", 3)); at += 3)
            is_quoted = !is_quoted;
        bool is_joined = end > begin && end[-1] == '&';
        end = is_joined ? end - 1 : is_quoted ? source->at : end;
        fwrite(begin, 1, (size_t)(end - begin), stream);
        goes_on = is_joined || is_quoted;
    }
    if (stream && fclose(stream) == 0)
        return line;
    free(line);
    return NULL;
}

static json_t *split(const char *text)
{
    json_t *words = json_array();
    for (size_t length; *(text += strspn(text, BLANKS)); text += length) {
        length = lammps_measure_quoted(text);
        size_t quotes = length == 0 ? 0 : begins_with(text, "\"\"\"") ? 3 : 1;
        length = length ? length : strcspn(text, BLANKS);
        if (json_array_append_new(words,
                                  json_stringn_nocheck(text + quotes, length - 2 * quotes))) {
            json_decref(words);
            return NULL;
        }
    }
    return words;
}

static bool parse(const struct reader *reader, const char *line, const char *origin,
                  struct lammps_command *command)
{
    size_t length = 0;
    for (size_t quoted; line[length] && line[length] != '#'; length += quoted ? quoted : 1)
        quoted = lammps_measure_quoted(line + length);
    char *bare = strndup(line, length);
    *command = (struct lammps_command){strdup(line), NULL, strdup(origin), NULL, true};
    if (bare)
        command->text = lammps_variables_substitute(reader->variables, bare, &command->is_known);
    command->words = command->text ? split(command->text) : NULL;
    free(bare);
    return command->written && command->origin && command->words;
}

/* ---- the flow ---- */

static int read_source(struct reader *reader, struct source *source);
static int execute(struct reader *reader, struct source *source, const char *line,
                   const char *origin);

static int open_source(const struct reader *reader, const struct lammps_command *command,
                       struct source *source)
{
    char path[PATH_MAX];
    const char *name = lammps_word(command->words, 1);
    if (strcmp(name, "SELF") != 0) {
        free(source->text);
        source->text =
            lammps_find_file(reader->use, command, path) ? recipe_use_read(path, 0) : NULL;
        snprintf(source->name, sizeof source->name, "%s", name);
    }
    source->at = source->text;
    source->line = 0;
    return source->text && command->is_known && !json_object_get(reader->outputs, name)
               ? ONWARD_OK
               : lammps_fault(command, "expected a file that is complete before the run begins",
                              reader->error);
}

static int include(struct reader *reader, const struct lammps_command *command)
{
    struct source source = {.text = NULL};
    int code = open_source(reader, command, &source);
    if (code == ONWARD_OK)
        code = read_source(reader, &source);
    free(source.text);
    return code;
}

static int jump(struct reader *reader, struct source *source, const struct lammps_command *command)
{
    bool is_skipped = reader->skips_jump;
    reader->skips_jump = false;
    snprintf(reader->label, sizeof reader->label, "%s",
             is_skipped ? "" : lammps_word(command->words, 2));
    return is_skipped ? ONWARD_OK : open_source(reader, command, source);
}

/* Such an `if` stays a command, whatever its conditions are. */
static bool only_prints(const json_t *words)
{
    for (size_t i = 3; i < json_array_size(words); i++)
        if (!strcmp(lammps_word(words, i), "elif"))
            i++;
        else if (strcmp(lammps_word(words, i), "else") != 0 &&
                 !begins_with_any(lammps_word(words, i), writers))
            return false;
    return true;
}

static int branch(struct reader *reader, struct source *source,
                  const struct lammps_command *command)
{
    const json_t *words = command->words;
    double holds = lammps_variables_decide(reader->variables, lammps_word(words, 1));
    int code = ONWARD_OK;
    for (size_t i = 3; code == ONWARD_OK && !isnan(holds) && i < json_array_size(words); i++) {
        const char *word = lammps_word(words, i);
        bool is_else = !strcmp(word, "else"), is_elif = !strcmp(word, "elif");
        if (holds && (is_else || is_elif))
            break;
        if (is_else || is_elif)
            holds =
                is_else ? 1 : lammps_variables_decide(reader->variables, lammps_word(words, ++i));
        else if (holds)
            code = execute(reader, source, word, command->origin);
    }
    return isnan(holds) ? lammps_fault(command, "expected a condition that the input alone decides",
                                       reader->error)
                        : code;
}

/* Takes the command over, unless it fails. */
static int add(struct reader *reader, struct lammps_command *command)
{
    struct lammps_input *input = reader->input;
    for (size_t i = 1; i < json_array_size(command->words); i++) {
        const char *word = lammps_word(command->words, i);
        if (begins_with_any(lammps_word(command->words, 0), writers))
            json_object_set_new_nocheck(reader->outputs, word, json_true());
        if (!lammps_is(command, "next"))
            continue;
        if (json_array_size(json_object_get(reader->variables, word)) < 2)
            return lammps_fault(command, "expected values that the input gives", reader->error);
        reader->skips_jump |= !lammps_variables_advance(reader->variables, word);
    }
    if (lammps_is(command, "variable"))
        lammps_variables_define(reader->variables, command->words);
    const json_t *variable = json_object_get(reader->variables, lammps_word(command->words, 1));
    if (lammps_is(command, "variable") && command->is_known &&
        strchr(lammps_word(variable, 1), '$'))
        return lammps_fault(command, "expected a computed value outside of quotes", reader->error);
    reader->has_quit = lammps_is(command, "quit");
    struct lammps_command *grown = grow_by_one(input->commands, input->count, sizeof *grown);
    if (!grown)
        return lack_memory(reader);
    input->commands = grown;
    grown[input->count++] = *command;
    *command = (struct lammps_command){.written = NULL};
    return ONWARD_OK;
}

static int execute(struct reader *reader, struct source *source, const char *line,
                   const char *origin)
{
    struct lammps_command command;
    int code = ONWARD_OK;
    reader->depth++;
    if (!parse(reader, line, origin, &command))
        code = lack_memory(reader);
    else if (reader->depth > MOST_DEPTH || reader->lines++ > MOST_LINES ||
             reader->input->count > MOST_COMMANDS)
        code = lammps_fault(&command, "expected fewer turns of loops, and fewer nested files",
                            reader->error);
    else if (lammps_is(&command, "label") && !strcmp(lammps_word(command.words, 1), reader->label))
        *reader->label = '\0';
    else if (!*reader->label && !reader->has_quit)
        code = lammps_is(&command, "include") ? include(reader, &command)
               : lammps_is(&command, "jump")  ? jump(reader, source, &command)
               : lammps_is(&command, "if") && !only_prints(command.words)
                   ? branch(reader, source, &command)
                   : add(reader, &command);
    reader->depth--;
    clear_command(&command);
    return code;
}

static int read_source(struct reader *reader, struct source *source)
{
    char origin[sizeof source->name + 24];
    int code = ONWARD_OK;
    while (code == ONWARD_OK && *source->at) {
        snprintf(origin, sizeof origin, "%s:%ld", source->name, source->line + 1);
        char *line = take_line(source);
        code = line ? execute(reader, source, line, origin) : lack_memory(reader);
        free(line);
    }
    return code == ONWARD_OK && *reader->label
               ? error_set(reader->error, ONWARD_ERR_INPUT, "%s: expected `label %s'", source->name,
                           reader->label)
               : code;
}

/* The first value of -var may begin with a minus. */
static void define_given(const struct reader *reader)
{
    char *const *words = reader->use->words;
    for (uint32_t at = reader->use->program + 1; at + 2 < reader->use->word_count; at++) {
        if (strcmp(words[at], "-v") != 0 && strcmp(words[at], "-var") != 0)
            continue;
        json_t *command = json_pack("[s, s, s]", "variable", words[at + 1], "index");
        for (uint32_t i = at + 2; i < reader->use->word_count && (i == at + 2 || *words[i] != '-');
             i++)
            json_array_append_new(command, json_string_nocheck(words[i]));
        lammps_variables_define(reader->variables, command);
        json_decref(command);
    }
}

int lammps_input_read(const struct recipe_use *use, struct lammps_input *input, struct error *error)
{
    struct reader reader = {use, input, json_object(), json_object(), .error = error};
    struct source source = {.text = strdup(use->input ? use->input : "")};
    snprintf(source.name, sizeof source.name, "%s", recipe_use_name_input(use));
    source.at = source.text;
    *input = (struct lammps_input){.commands = NULL};
    define_given(&reader);
    int code = source.text && reader.variables && reader.outputs ? read_source(&reader, &source)
                                                                 : lack_memory(&reader);
    free(source.text);
    json_decref(reader.variables);
    json_decref(reader.outputs);
    return code;
}
