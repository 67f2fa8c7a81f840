/* farm_rows.c - see farm_rows.h.
 *
 * A row is taken apart into columns first (--colsep), then rows are gathered until there are
 * enough for one command (--max-args). */
#include "apps/farm/commands/farm_rows.h"

#include <ctype.h>
#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "apps/farm/commands/farm_template.h"
#include "base/grow.h"

/* GATHERED_BYTES limits the values of one command. The limit leaves room for the values to appear
 * twice and to be quoted. */
enum { WHERE_BYTES = 300, GATHERED_BYTES = 30000 };

/* Copies of values, stored in one buffer with a NUL after each. */
struct kept {
    struct farm_text text;
    const char **values;
    uint32_t count;
};

struct farm_rows {
    const struct farm_input *input;
    struct commands_writer *writer;
    struct farm_template *template;
    bool has_header, has_pattern;
    regex_t pattern;
    struct kept columns, gathered;
    uint32_t gathered_rows;
    char where[WHERE_BYTES]; /* the position of the first gathered row */
    struct farm_text command;
};

static int keep(struct kept *kept, const char *value, size_t length, struct error *error)
{
    const char **grown = grow_by_one(kept->values, kept->count, sizeof *grown);
    if (!grown)
        return error_set(error, ONWARD_ERR_MEMORY, "values of a command: out of memory");
    kept->values = grown;
    kept->count++;
    int code = farm_text_add(&kept->text, value, length, error);
    return code == ONWARD_OK ? farm_text_add(&kept->text, "", 1, error) : code;
}

/* Rebuilds the pointers, because the buffer may have moved since the values were added. */
static const char *const *kept_values(struct kept *kept)
{
    const char *next = kept->text.bytes;
    for (uint32_t i = 0; i < kept->count; i++, next += strlen(next) + 1)
        kept->values[i] = next;
    return kept->values;
}

static void empty(struct kept *kept)
{
    kept->count = 0;
    kept->text.length = 0;
}

static void clear(struct kept *kept)
{
    farm_text_clear(&kept->text);
    free(kept->values);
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

int farm_rows_begin(const struct farm_input *input, struct commands_writer *writer,
                    struct farm_rows **begun, struct error *error)
{
    struct farm_rows *rows = calloc(1, sizeof *rows);
    *begun = NULL;
    if (!rows)
        return error_set(error, ONWARD_ERR_MEMORY, "commands: out of memory");
    rows->input = input;
    rows->writer = writer;
    rows->has_header = input->header;
    int code = input->column_pattern ? compile(rows, input->column_pattern, error) : ONWARD_OK;
    if (code == ONWARD_OK && !rows->has_header)
        code = make_template(rows, NULL, 0, error);
    if (code == ONWARD_OK)
        *begun = rows;
    else
        farm_rows_destroy(rows);
    return code;
}

void farm_rows_destroy(struct farm_rows *rows)
{
    if (!rows)
        return;
    if (rows->has_pattern)
        regfree(&rows->pattern);
    farm_template_destroy(rows->template);
    clear(&rows->columns);
    clear(&rows->gathered);
    farm_text_clear(&rows->command);
    free(rows);
}

static int write_command(struct commands_writer *writer, const struct farm_text *command,
                         const char *where, struct error *error)
{
    struct error inner = {0};
    int code = commands_add(writer, command->bytes, command->length, &inner);
    return code == ONWARD_OK ? code : error_set(error, code, "%s: %s", where, inner.text);
}

/* Joins the values with blanks. The result is the tag, and without a template also the command. */
static int join(struct farm_text *text, const char *const *values, uint32_t count,
                struct error *error)
{
    int code = ONWARD_OK;
    text->length = 0;
    for (uint32_t i = 0; i < count && code == ONWARD_OK; i++) {
        if (i > 0)
            code = farm_text_add(text, " ", 1, error);
        if (code == ONWARD_OK)
            code = farm_text_add(text, values[i], strlen(values[i]), error);
    }
    return code;
}

static int make_command(struct farm_rows *rows, const char *const *values, uint32_t count,
                        const char *where, struct error *error)
{
    struct farm_text *command = &rows->command;
    int code = join(command, values, count, error);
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
    int code =
        make_command(rows, kept_values(&rows->gathered), rows->gathered.count, rows->where, error);
    empty(&rows->gathered);
    rows->gathered_rows = 0;
    return code;
}

/* The values of one row always go to the same command. */
static int gather(struct farm_rows *rows, const char *const *values, uint32_t count,
                  const char *where, struct error *error)
{
    int code = ONWARD_OK;
    size_t bytes = rows->gathered.text.length;
    for (uint32_t i = 0; i < count; i++)
        bytes += strlen(values[i]);
    if (rows->input->repeats_words && rows->template)
        bytes += rows->gathered.count * farm_template_repeated_bytes(rows->template);
    if (rows->gathered.count > 0 && bytes > GATHERED_BYTES)
        code = flush(rows, error);
    if (rows->gathered.count == 0)
        snprintf(rows->where, sizeof rows->where, "%s", where);
    for (uint32_t i = 0; i < count && code == ONWARD_OK; i++)
        code = keep(&rows->gathered, values[i], strlen(values[i]), error);
    if (code == ONWARD_OK && ++rows->gathered_rows == rows->input->max_values)
        code = flush(rows, error);
    return code;
}

/* Blanks around a column are not part of it. */
static int keep_column(struct farm_rows *rows, const char *value, size_t length,
                       struct error *error)
{
    for (; length > 0 && isblank((unsigned char)*value); value++)
        length--;
    while (length > 0 && isblank((unsigned char)value[length - 1]))
        length--;
    return keep(&rows->columns, value, length, error);
}

static int split(struct farm_rows *rows, const char *value, struct error *error)
{
    regmatch_t match;
    int code = ONWARD_OK, flags = 0;
    while (code == ONWARD_OK && regexec(&rows->pattern, value, 1, &match, flags) == 0 &&
           match.rm_eo > 0) {
        code = keep_column(rows, value, (size_t)match.rm_so, error);
        value += match.rm_eo;
        flags = REG_NOTBOL;
    }
    return code == ONWARD_OK ? keep_column(rows, value, strlen(value), error) : code;
}

int farm_rows_add(struct farm_rows *rows, const char *const *values, uint32_t count,
                  const char *where, struct error *error)
{
    int code = ONWARD_OK;
    if (rows->has_pattern) {
        empty(&rows->columns);
        for (uint32_t i = 0; i < count && code == ONWARD_OK; i++)
            code = split(rows, values[i], error);
        values = kept_values(&rows->columns);
        count = rows->columns.count;
    }
    if (code != ONWARD_OK)
        return code;
    if (rows->has_header) {
        rows->has_header = false;
        return make_template(rows, values, count, error);
    }
    return rows->input->max_values > 0 ? gather(rows, values, count, where, error)
                                       : make_command(rows, values, count, where, error);
}

int farm_rows_end(struct farm_rows *rows, struct error *error)
{
    return rows->gathered.count > 0 ? flush(rows, error) : ONWARD_OK;
}
