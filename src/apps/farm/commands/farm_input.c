/* farm_input.c - reads files row by row, or combines groups of values; see farm_input.h. */
#include "apps/farm/commands/farm_input.h"

#include <stdlib.h>
#include <string.h>

#include "apps/farm/commands/farm_reader.h"
#include "apps/farm/commands/farm_rows.h"
#include "base/grow.h"

enum { MAX_GROUPS = 64 };

/* A group holds the values that one column takes. */
struct group {
    char *const *values;
    uint32_t count, at;
    uint32_t length; /* the positions to visit; exceeds `count` if the group wraps around */
    bool is_linked;  /* the group advances together with the previous group */
    char **lines;    /* owns the values if they come from a file; otherwise NULL */
    uint32_t line_count;
};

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

static int add_line(struct group *group, const char *line, struct error *error)
{
    char **lines = grow_by_one(group->lines, group->line_count, sizeof *lines);
    if (!lines)
        return error_set(error, ONWARD_ERR_MEMORY, "values: out of memory");
    group->lines = lines;
    group->values = lines;
    char *copy = strdup(line);
    if (!copy)
        return error_set(error, ONWARD_ERR_MEMORY, "values: out of memory");
    group->lines[group->line_count++] = copy;
    group->count = group->line_count;
    return ONWARD_OK;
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
               group->count + 1 < farm_reader_line(reader))
            code = add_line(group, "", error);
        if (code == ONWARD_OK && found)
            code = add_line(group, farm_reader_values(reader, &count)[0], error);
    }
    farm_reader_close(reader);
    return code;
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
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t k = 0; k < groups[i].line_count; k++)
            free(groups[i].lines[k]);
        free(groups[i].lines);
    }
    return code;
}

int farm_input_read(const struct farm_input *input, struct commands_writer *writer,
                    struct error *error)
{
    struct farm_rows *rows;
    int code = farm_rows_begin(input, writer, &rows, error);
    if (code != ONWARD_OK)
        return code;
    code = input->file ? read_file(input, rows, error) : read_groups(input, rows, error);
    if (code == ONWARD_OK)
        code = farm_rows_end(rows, error);
    if (code == ONWARD_OK && commands_added(writer) == 0)
        code = error_set(error, ONWARD_ERR_INPUT, "%s: no commands, expected at least one",
                         !input->file                ? "values"
                         : !strcmp(input->file, "-") ? "standard input"
                                                     : input->file);
    farm_rows_destroy(rows);
    return code;
}
