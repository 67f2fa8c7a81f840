/* farm_input.c - reads files row by row, or combines groups of values; see farm_input.h. */
#include "apps/farm/commands/farm_input.h"

#include <ctype.h>
#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "apps/farm/commands/farm_reader.h"
#include "apps/farm/commands/farm_template.h"
#include "base/texts.h"

enum { MAX_GROUPS = 64 };

/* A group holds the values that one column takes. */
struct group {
    char *const *values;
    uint32_t count, at;
    uint32_t length;    /* the positions to visit; exceeds `count` if the group wraps around */
    bool is_linked;     /* the group advances together with the previous group */
    struct texts lines; /* owns the values if they come from a file */
};

/* ---- commands ----
 * Turns rows of values into commands, using a template. A row is taken apart into columns first
 * (--colsep), then rows are gathered until there are enough for one command (--max-args). */

/* GATHERED_BYTES limits the values of one command. The limit leaves room for the values to appear
 * twice and to be quoted. */
enum { WHERE_BYTES = 300, GATHERED_BYTES = 30000 };

struct farm_rows {
    const struct farm_input *input;
    struct commands_writer *writer;
    struct farm_template *template;
    bool has_header, has_pattern;
    regex_t pattern;
    struct texts columns, gathered;
    size_t gathered_bytes; /* of the values, with a blank behind each */
    uint32_t gathered_rows;
    char where[WHERE_BYTES]; /* the position of the first gathered row */
    struct farm_text command;
};

static int fail_memory(struct error *error)
{
    return error_set(error, ONWARD_ERR_MEMORY, "values of a command: out of memory");
}

/* Replaces \t with a tab first, because regcomp(3) does not know that escape. */
static int compile(struct farm_rows *rows, const char *pattern, struct error *error)
{
    char *copy = strdup(pattern), *to = copy;
    if (!copy)
        return error_set(error, ONWARD_ERR_MEMORY, "--colsep: out of memory");
    for (const char *from = pattern; *from; from++) {
        bool is_tab = from[0] == '\\' && from[1] == 't';
        *to++ = is_tab ? '\t' : *from;
        from += is_tab;
    }
    *to = '\0';
    rows->has_pattern = *copy && regcomp(&rows->pattern, copy, REG_EXTENDED) == 0;
    free(copy);
    return rows->has_pattern
               ? ONWARD_OK
               : error_set(error, ONWARD_ERR_INPUT,
                           "--colsep %s: expected an extended regular expression", pattern);
}

static int make_template(struct farm_rows *rows, const char *const *names, uint32_t count,
                         struct error *error)
{
    const struct farm_input *input = rows->input;
    return input->template ? farm_template_create(input->template, input->replaced, names, count,
                                                  &rows->template, error)
                           : ONWARD_OK;
}

static void clear_rows(struct farm_rows *rows)
{
    if (rows->has_pattern)
        regfree(&rows->pattern);
    farm_template_destroy(rows->template);
    texts_clear(&rows->columns);
    texts_clear(&rows->gathered);
    farm_text_clear(&rows->command);
}

static int write_command(struct commands_writer *writer, const struct farm_text *command,
                         const char *where, struct error *error)
{
    struct error inner = {0};
    int code = commands_add(writer, command->bytes, command->length, &inner);
    return code == ONWARD_OK ? code : error_set(error, code, "%s: %s", where, inner.text);
}

/* The values with blanks between are the tag, and without a template also the command. */
static int make_command(struct farm_rows *rows, const char *const *values, uint32_t count,
                        const char *where, struct error *error)
{
    struct farm_text *command = &rows->command;
    farm_text_join(command, values, count);
    int code = command->lacks_memory ? fail_memory(error) : ONWARD_OK;
    if (code == ONWARD_OK && rows->input->tags)
        code = write_command(rows->input->tags, command, where, error);
    if (code == ONWARD_OK && rows->template) {
        const struct farm_row row = {values,
                                     count,
                                     rows->input->max_values > 0,
                                     commands_added(rows->writer) + 1ull,
                                     where,
                                     rows->input->repeats_words};
        command->length = 0;
        code = farm_template_expand(rows->template, &row, command, error);
    }
    return code == ONWARD_OK ? write_command(rows->writer, command, where, error) : code;
}

static int flush(struct farm_rows *rows, struct error *error)
{
    int code = make_command(rows, (const char *const *)rows->gathered.at, rows->gathered.count,
                            rows->where, error);
    texts_clear(&rows->gathered);
    rows->gathered_bytes = 0;
    rows->gathered_rows = 0;
    return code;
}

/* The values of one row always go to the same command. */
static int gather(struct farm_rows *rows, const char *const *values, uint32_t count,
                  const char *where, struct error *error)
{
    int code = ONWARD_OK;
    size_t bytes = rows->gathered_bytes;
    for (uint32_t i = 0; i < count; i++)
        bytes += strlen(values[i]);
    if (rows->input->repeats_words && rows->template)
        bytes += rows->gathered.count * farm_template_repeated_bytes(rows->template);
    if (rows->gathered.count > 0 && bytes > GATHERED_BYTES)
        code = flush(rows, error);
    if (rows->gathered.count == 0)
        snprintf(rows->where, sizeof rows->where, "%s", where);
    for (uint32_t i = 0; i < count; i++) {
        texts_add(&rows->gathered, "%s", values[i]);
        rows->gathered_bytes += strlen(values[i]) + 1;
    }
    if (rows->gathered.lacks_memory)
        return fail_memory(error);
    if (code == ONWARD_OK && ++rows->gathered_rows == rows->input->max_values)
        code = flush(rows, error);
    return code;
}

/* Blanks around a column are not part of it. */
static void keep_column(struct farm_rows *rows, const char *value, size_t length)
{
    for (; length > 0 && isblank((unsigned char)*value); value++)
        length--;
    while (length > 0 && isblank((unsigned char)value[length - 1]))
        length--;
    texts_add(&rows->columns, "%.*s", (int)length, value);
}

static void split(struct farm_rows *rows, const char *value)
{
    regmatch_t match;
    for (int flags = 0; regexec(&rows->pattern, value, 1, &match, flags) == 0 && match.rm_eo > 0;
         flags = REG_NOTBOL) {
        keep_column(rows, value, (size_t)match.rm_so);
        value += match.rm_eo;
    }
    keep_column(rows, value, strlen(value));
}

/* Adds a row; `where` is its position, for error messages. If the input has a header, the first row
 * is taken as that header. */
static int farm_rows_add(struct farm_rows *rows, const char *const *values, uint32_t count,
                         const char *where, struct error *error)
{
    if (rows->has_pattern) {
        texts_clear(&rows->columns);
        for (uint32_t i = 0; i < count; i++)
            split(rows, values[i]);
        values = (const char *const *)rows->columns.at;
        count = rows->columns.count;
    }
    if (rows->columns.lacks_memory)
        return fail_memory(error);
    if (rows->has_header) {
        rows->has_header = false;
        return make_template(rows, values, count, error);
    }
    return rows->input->max_values > 0 ? gather(rows, values, count, where, error)
                                       : make_command(rows, values, count, where, error);
}

/* ---- inputs ---- */

bool farm_input_mark(const char *word, bool *of_files, bool *is_linked)
{
    size_t colons = strspn(word, ":");
    *of_files = colons == 4;
    *is_linked = word[colons] == '+';
    return (colons == 3 || colons == 4) && word[colons + *is_linked] == '\0';
}

static int read_file(const struct farm_input *input, struct farm_rows *rows, struct error *error)
{
    struct farm_reader *reader;
    uint32_t count;
    bool found = true;
    int code = farm_reader_open(input->file, input->ends_with_nul, &reader, error);
    char separator = code == ONWARD_OK ? farm_reader_separator(reader, input->separator) : 0;
    while (code == ONWARD_OK) {
        code = farm_reader_next(reader, separator, &found, error);
        if (code != ONWARD_OK || !found)
            break;
        const char *const *values = farm_reader_values(reader, &count);
        code = farm_rows_add(rows, values, count, farm_reader_where(reader), error);
    }
    farm_reader_close(reader);
    return code;
}

static bool has_pairs(const struct farm_input *input)
{
    bool of_files, is_linked;
    for (uint32_t i = 0; i < input->value_count; i++)
        if (farm_input_mark(input->values[i], &of_files, &is_linked) && is_linked)
            return true;
    return input->is_linked;
}

/* If groups are paired, an empty line is an empty value: skipping it would shift all later pairs.
 */
static int load_file(struct group *group, const char *path, const struct farm_input *input,
                     struct error *error)
{
    struct farm_reader *reader;
    uint32_t count;
    bool found = true, keeps_empty = has_pairs(input);
    int code = farm_reader_open(path, input->ends_with_nul, &reader, error);
    while (code == ONWARD_OK && found) {
        code = farm_reader_next(reader, 0, &found, error);
        while (code == ONWARD_OK && found && keeps_empty &&
               group->lines.count + 1 < farm_reader_line(reader) && !group->lines.lacks_memory)
            texts_add(&group->lines, "%s", "");
        if (code == ONWARD_OK && found)
            texts_add(&group->lines, "%s", farm_reader_values(reader, &count)[0]);
    }
    farm_reader_close(reader);
    group->values = group->lines.at;
    group->count = group->lines.count;
    return group->lines.lacks_memory ? fail_memory(error) : code;
}

static int add_group(struct group *groups, uint32_t *count, const struct group *group,
                     struct error *error)
{
    if (*count == MAX_GROUPS)
        return error_set(error, ONWARD_ERR_INPUT, "::: expected at most %d groups of values",
                         MAX_GROUPS);
    groups[(*count)++] = *group;
    return ONWARD_OK;
}

/* Each file after "::::" is a separate group, whereas all values after ":::" form one group. */
static int split_groups(const struct farm_input *input, struct group *groups, uint32_t *count,
                        struct error *error)
{
    bool of_files = false, is_linked = false, is_next, next_linked;
    int code = ONWARD_OK;
    for (uint32_t i = 0; i < input->value_count && code == ONWARD_OK; i++) {
        bool is_mark = farm_input_mark(input->values[i], &is_next, &next_linked);
        if (is_mark) {
            of_files = is_next;
            is_linked = next_linked;
        }
        struct group group = {.values = input->values + i + is_mark,
                              .is_linked = *count > 0 && (is_linked || input->is_linked)};
        if ((is_mark && !of_files) || (i == 0 && !is_mark))
            code = add_group(groups, count, &group, error);
        if (!is_mark && !of_files)
            groups[*count - 1].count++;
        if (!is_mark && of_files)
            code = add_group(groups, count, &group, error);
        if (!is_mark && of_files && code == ONWARD_OK)
            code = load_file(&groups[*count - 1], input->values[i], input, error);
    }
    return code;
}

/* The last group advances fastest, together with the groups linked to it. Returns false after the
 * last combination. */
static bool next_combination(struct group *groups, uint32_t count)
{
    while (count > 0) {
        uint32_t first = count - 1;
        while (groups[first].is_linked)
            first--;
        bool is_over = false;
        for (uint32_t i = first; i < count; i++)
            is_over |= ++groups[i].at >= groups[i].length;
        if (!is_over)
            return true;
        for (uint32_t i = first; i < count; i++)
            groups[i].at = 0;
        count = first;
    }
    return false;
}

/* With --header, the first value of each group is its name and is left out of the combinations. */
static int take_names(struct group *groups, uint32_t count, struct farm_rows *rows,
                      struct error *error)
{
    const char *names[MAX_GROUPS];
    for (uint32_t i = 0; i < count; i++) {
        names[i] = groups[i].values[0];
        groups[i].values++;
        groups[i].count--;
    }
    return farm_rows_add(rows, names, count, "--header", error);
}

/* Listing too many combinations would take minutes, and fill the disk. */
static int check_combinations(const struct group *groups, uint32_t count, struct error *error)
{
    double combinations = 1;
    for (uint32_t i = 0; i < count;) {
        uint32_t shortest = groups[i++].length;
        for (; i < count && groups[i].is_linked; i++)
            shortest = groups[i].length < shortest ? groups[i].length : shortest;
        combinations *= shortest;
    }
    if (combinations > COMMANDS_MAX_COUNT)
        return error_set(error, ONWARD_ERR_INPUT, "::: %.15g combinations, expected at most %d",
                         combinations, COMMANDS_MAX_COUNT);
    return ONWARD_OK;
}

static int combine(const struct farm_input *input, struct group *groups, uint32_t count,
                   struct farm_rows *rows, struct error *error)
{
    const char *row[MAX_GROUPS];
    uint32_t longest = 0;
    int code = ONWARD_OK;
    for (uint32_t i = 0; i < count; i++)
        if (groups[i].count <= input->header)
            return error_set(error, ONWARD_ERR_INPUT, "::: expected values behind it");
    if (input->header)
        code = take_names(groups, count, rows, error);
    for (uint32_t i = 0; i < count; i++)
        longest = groups[i].count > longest ? groups[i].count : longest;
    for (uint32_t i = 0; i < count; i++)
        groups[i].length = input->is_linked ? longest : groups[i].count;
    if (code == ONWARD_OK)
        code = check_combinations(groups, count, error);
    do {
        for (uint32_t i = 0; i < count; i++)
            row[i] = groups[i].values[groups[i].at % groups[i].count];
        if (code == ONWARD_OK)
            code = farm_rows_add(rows, row, count, "values of `:::'", error);
    } while (code == ONWARD_OK && next_combination(groups, count));
    return code;
}

static int read_groups(const struct farm_input *input, struct farm_rows *rows, struct error *error)
{
    struct group groups[MAX_GROUPS];
    uint32_t count = 0;
    int code = split_groups(input, groups, &count, error);
    if (code == ONWARD_OK && count == 0)
        code = error_set(error, ONWARD_ERR_INPUT, "::: expected values behind it");
    if (code == ONWARD_OK)
        code = combine(input, groups, count, rows, error);
    for (uint32_t i = 0; i < count; i++)
        texts_clear(&groups[i].lines);
    return code;
}

int farm_input_read(const struct farm_input *input, struct commands_writer *writer,
                    struct error *error)
{
    struct farm_rows rows = {.input = input, .writer = writer, .has_header = input->header};
    int code = input->column_pattern ? compile(&rows, input->column_pattern, error) : ONWARD_OK;
    if (code == ONWARD_OK && !rows.has_header)
        code = make_template(&rows, NULL, 0, error);
    if (code == ONWARD_OK)
        code = input->file ? read_file(input, &rows, error) : read_groups(input, &rows, error);
    if (code == ONWARD_OK && rows.gathered.count > 0) /* the values that are left over */
        code = flush(&rows, error);
    if (code == ONWARD_OK && commands_added(writer) == 0)
        code = error_set(error, ONWARD_ERR_INPUT, "%s: no commands, expected at least one",
                         !input->file                ? "values"
                         : !strcmp(input->file, "-") ? "standard input"
                                                     : input->file);
    clear_rows(&rows);
    return code;
}
