/* farm_reader.c - reads lines and rows; see farm_reader.h. */
#include "apps/farm/commands/farm_reader.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "apps/farm/commands/farm_template.h"

enum { MAX_COLUMNS = 4096, NAME_BYTES = 256 };

static const size_t max_row_bytes = 16 << 20;

/* A file that is read row by row. */
struct farm_reader {
    FILE *file;
    const char *name;
    char line_end;
    bool has_returns;       /* a carriage return stands before each newline, as on Windows */
    unsigned char ahead[3]; /* pushed-back bytes, which are read again last one first */
    int ahead_count;
    uint64_t line; /* the line on which the current row begins */
    uint64_t lines;
    struct farm_text row; /* the row's values, each followed by a NUL */
    const char *columns[MAX_COLUMNS];
    size_t begins[MAX_COLUMNS];
    uint32_t count;
    char where[NAME_BYTES + 40];
};

static int fail_at(const struct farm_reader *reader, const char *text, struct error *error)
{
    return error_set(error, ONWARD_ERR_INPUT, "%s: line %llu: %s", reader->name,
                     (unsigned long long)reader->line, text);
}

static int next_byte(struct farm_reader *reader)
{
    int c = reader->ahead_count > 0 ? reader->ahead[--reader->ahead_count] : getc(reader->file);
    reader->lines += c == reader->line_end;
    return c;
}

static void read_again(struct farm_reader *reader, int byte)
{
    if (byte != EOF)
        reader->ahead[reader->ahead_count++] = (unsigned char)byte;
}

/* Skips the byte-order mark that Windows programs put before UTF-8 text. */
static int skip_mark(struct farm_reader *reader, struct error *error)
{
    static const unsigned char mark[] = {0xef, 0xbb, 0xbf};
    int count = 0, byte = EOF;
    while (count < 3 && (byte = getc(reader->file)) == mark[count])
        count++;
    if (count == 3)
        return ONWARD_OK;
    bool may_be_wide = count == 0 && byte >= 0xfe;
    int second = may_be_wide ? getc(reader->file) : EOF;
    if (may_be_wide && byte + second == 0xff + 0xfe)
        return error_set(error, ONWARD_ERR_INPUT, "%s: is in UTF-16: expected UTF-8", reader->name);
    read_again(reader, second);
    read_again(reader, byte);
    while (count > 0)
        read_again(reader, mark[--count]);
    return ONWARD_OK;
}

static int add_byte(struct farm_reader *reader, int c, struct error *error)
{
    char byte = (char)c;
    if (reader->row.length >= max_row_bytes)
        return fail_at(reader, "expected at most 16 MiB in a row", error);
    farm_text_add(&reader->row, &byte, 1);
    return ONWARD_OK;
}

static int end_column(struct farm_reader *reader, size_t begin, struct error *error)
{
    if (reader->count == MAX_COLUMNS)
        return fail_at(reader, "expected at most 4096 columns", error);
    reader->begins[reader->count++] = begin;
    farm_text_add(&reader->row, "", 1);
    return reader->row.lacks_memory
               ? error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", reader->name)
               : ONWARD_OK;
}

/* Reads a quoted value whose opening quote is already consumed. A doubled quote stands for one
 * quote. *after receives the byte after the closing quote. */
static int read_quoted(struct farm_reader *reader, int *after, struct error *error)
{
    for (;;) {
        int c = next_byte(reader);
        if (c == EOF)
            return fail_at(reader, "a value in quotes has no end", error);
        if (c == '"' && (c = next_byte(reader)) != '"') {
            *after = c;
            return ONWARD_OK;
        }
        if (c == '\0')
            return fail_at(reader, "a NUL byte, which no command can hold", error);
        int code = add_byte(reader, c, error);
        if (code != ONWARD_OK)
            return code;
    }
}

static bool is_padding(int c, char separator)
{
    return separator && c != separator && (c == ' ' || c == '\t');
}

/* Reads one value. *end receives its terminator: the separator, the line end, or EOF. In a table,
 * blanks around a value belong to it only within its quotes. */
static int read_value(struct farm_reader *reader, char separator, int *end, struct error *error)
{
    size_t begin = reader->row.length;
    int code = ONWARD_OK, c = next_byte(reader);
    while (is_padding(c, separator))
        c = next_byte(reader);
    if (separator && c == '"')
        code = read_quoted(reader, &c, error);
    size_t unquoted = reader->row.length;
    while (code == ONWARD_OK && c != reader->line_end && c != EOF &&
           !(separator && c == separator)) {
        if (c == '\0')
            code = fail_at(reader, "a NUL byte, which no command can hold", error);
        else
            code = add_byte(reader, c, error);
        c = code == ONWARD_OK ? next_byte(reader) : EOF;
    }
    bool has_return = c == '\n' && c != separator && reader->row.length > unquoted &&
                      reader->row.bytes[reader->row.length - 1] == '\r';
    reader->has_returns |= has_return && reader->line == 1;
    if (code == ONWARD_OK && has_return && (separator || reader->has_returns))
        reader->row.length--;
    while (reader->row.length > unquoted &&
           is_padding(reader->row.bytes[reader->row.length - 1], separator))
        reader->row.length--;
    *end = c;
    return code == ONWARD_OK ? end_column(reader, begin, error) : code;
}

/* Returns false for an empty row. In a table, blanks and Excel's first line "sep=;" count as
 * empty. */
static bool has_values(const struct farm_reader *reader, char separator)
{
    if (separator && reader->line == 1 && !strcmp(reader->row.bytes, "sep="))
        return false;
    for (size_t i = 0; i < reader->row.length; i++)
        if (reader->row.bytes[i] && !(separator && strchr(" \t", reader->row.bytes[i])))
            return true;
    return false;
}

int farm_reader_next(struct farm_reader *reader, char separator, bool *found, struct error *error)
{
    *found = false;
    for (int end = 0; end != EOF && !*found;) {
        reader->row.length = reader->count = 0;
        reader->line = reader->lines + 1;
        do {
            int code = read_value(reader, separator, &end, error);
            if (code != ONWARD_OK)
                return code;
        } while (end != reader->line_end && end != EOF);
        *found = has_values(reader, separator);
    }
    if (ferror(reader->file))
        return error_set_errno(error, ONWARD_ERR_INPUT, errno, "%s", reader->name);
    for (uint32_t i = 0; i < reader->count; i++)
        reader->columns[i] = reader->row.bytes + reader->begins[i];
    return ONWARD_OK;
}

char farm_reader_separator(struct farm_reader *reader, char separator)
{
    long begin = ftell(reader->file);
    int byte;
    char other = separator;
    bool is_settled = separator != ',';
    if (!separator || begin < 0)
        return separator;
    bool in_quotes = reader->ahead_count == 1 && reader->ahead[0] == '"';
    while ((byte = getc(reader->file)) != EOF && byte != '\n' && (byte != '\r' || in_quotes)) {
        is_settled |= byte == separator;
        in_quotes ^= byte == '"';
        if (byte == ';' || byte == '\t')
            other = (char)byte;
    }
    if (byte == '\r' && (byte = getc(reader->file)) != '\n' && byte != '\r')
        reader->line_end = '\r'; /* Excel's "CSV (Macintosh)" */
    return fseek(reader->file, begin, SEEK_SET) == 0 && !is_settled ? other : separator;
}

int farm_reader_open(const char *path, bool ends_with_nul, struct farm_reader **opened,
                     struct error *error)
{
    bool is_standard = !strcmp(path, "-");
    struct farm_reader *reader = calloc(1, sizeof *reader);
    *opened = NULL;
    if (!reader)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", path);
    reader->line_end = ends_with_nul ? '\0' : '\n';
    reader->name = is_standard ? "standard input" : path;
    reader->file = is_standard ? stdin : fopen(path, "re");
    int code = reader->file ? skip_mark(reader, error)
                            : error_set_errno(error, ONWARD_ERR_INPUT, errno,
                                              "%s: expected a file that can be read", path);
    if (code == ONWARD_OK)
        *opened = reader;
    else
        farm_reader_close(reader);
    return code;
}

void farm_reader_close(struct farm_reader *reader)
{
    if (!reader)
        return;
    if (reader->file && reader->file != stdin)
        fclose(reader->file);
    farm_text_clear(&reader->row);
    free(reader);
}

const char *const *farm_reader_values(const struct farm_reader *reader, uint32_t *count)
{
    *count = reader->count;
    return reader->columns;
}

const char *farm_reader_where(struct farm_reader *reader)
{
    snprintf(reader->where, sizeof reader->where, "%.*s: line %llu", NAME_BYTES, reader->name,
             (unsigned long long)reader->line);
    return reader->where;
}

uint64_t farm_reader_line(const struct farm_reader *reader)
{
    return reader->line;
}
