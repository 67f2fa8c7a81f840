/* import_text.c - see import_text.h. */
#include "apps/train/import/import_text.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { LINE_MAX_BYTES = 1 << 24, READ_BYTES = 1 << 17, QUOTED_MAX_LINES = 100 };

/* These formats are often mistaken for a table. Their first bytes identify them. */
static const struct {
    const char *bytes;
    size_t size;
    const char *name, *advice;
} others[] = {
    {"PK\3\4", 4, "a zip archive or an .xlsx workbook",
     "unpack it, or save the sheet as CSV (UTF-8)"},
    {"\xd0\xcf\x11\xe0", 4, "an Excel workbook", "save the sheet as CSV (UTF-8)"},
    {"\x89HDF", 4, "an HDF5 file", "name it as data.file in the config, without an import"},
    {"PAR1", 4, "a Parquet file", "pandas.read_parquet(...).to_csv(...) makes one"},
    {"ARROW1", 6, "a Feather file", "pandas.read_feather(...).to_csv(...) makes one"},
    {"\x93NUMPY", 6, "an array of numpy", "write x and y to an HDF5 file with h5py"},
    {"\x80\4\x95", 3, "a pickle of Python", "write it as CSV or with h5py"},
    {"\x80\5\x95", 3, "a pickle of Python", "write it as CSV or with h5py"},
    {"{\"", 2, "JSON", "pandas.read_json(...).to_csv(...) makes one"},
    {"[{", 2, "JSON", "pandas.read_json(...).to_csv(...) makes one"},
    {"@relation", 9, "an ARFF file", "save it as CSV"},
    {"@RELATION", 9, "an ARFF file", "save it as CSV"},
    {"MATLAB", 6, "a MATLAB file", "writematrix makes a table; with -v7.3 it is HDF5"},
    {"BZh", 3, "packed by bzip2", "unpack it with bunzip2"},
    {"\xfd"
     "7zXZ",
     5, "packed by xz", "unpack it with unxz"},
    {"\x28\xb5\x2f\xfd", 4, "packed by zstd", "unpack it with unzstd"},
    {"<!DOCTYPE", 9, "a web page", "download the file itself"},
    {"<html", 5, "a web page", "download the file itself"},
};

static int refuse_other_formats(const struct text_file *text, struct error *error)
{
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        if (text->raw_bytes >= others[i].size &&
            memcmp(text->raw, others[i].bytes, others[i].size) == 0)
            return error_set(error, ONWARD_ERR_INPUT, "%s: is %s, expected a table as text: %s",
                             text->path, others[i].name, others[i].advice);
    return ONWARD_OK;
}

/* Tells the encoding from a byte-order mark or zero bytes. NULL means UTF-8 or a code page. A table
 * has too few letters for a detector: uchardet takes UTF-8 with one umlaut for windows-1250. */
static const char *encoding_of(const char *bytes, size_t size)
{
    if (size >= 4 &&
        (memcmp(bytes, "\xff\xfe\0\0", 4) == 0 || memcmp(bytes, "\0\0\xfe\xff", 4) == 0))
        return "UTF-32";
    if (size >= 2 && (memcmp(bytes, "\xff\xfe", 2) == 0 || memcmp(bytes, "\xfe\xff", 2) == 0))
        return "UTF-16";
    if (size >= 4 && bytes[0] && !bytes[1] && bytes[2] && !bytes[3])
        return "UTF-16LE";
    if (size >= 4 && !bytes[0] && bytes[1] && !bytes[2] && bytes[3])
        return "UTF-16BE";
    return NULL;
}

/* Appends the file's next bytes to `raw`, and sets is_read at the end of the file. */
static int read_raw(struct text_file *text, struct error *error)
{
    int number = Z_OK;
    int got =
        gzread(text->file, text->raw + text->raw_bytes, (unsigned)(READ_BYTES - text->raw_bytes));
    const char *reason = gzerror(text->file, &number);
    if (got < 0 || (number != Z_OK && number != Z_STREAM_END))
        return error_set(error, ONWARD_ERR_INPUT, "%s: cannot read: %s", text->path,
                         number == Z_ERRNO       ? strerror(errno)
                         : number == Z_BUF_ERROR ? "the gzip data is truncated"
                                                 : reason);
    text->raw_bytes += (size_t)got;
    text->is_read = got == 0;
    return ONWARD_OK;
}

static int set_encoding(struct text_file *text, const char *encoding, struct error *error)
{
    const char *name = encoding ? encoding : encoding_of(text->raw, text->raw_bytes);
    if (!name)
        return ONWARD_OK;
    text->converter = iconv_open("UTF-8", name);
    text->is_converted = text->converter != (iconv_t)-1; /* NOLINT(performance-no-int-to-ptr) */
    return text->is_converted
               ? ONWARD_OK
               : error_set(error, ONWARD_ERR_INPUT,
                           "%s: the encoding \"%s\" is not known, expected a name that `iconv -l' "
                           "lists, such as windows-1252",
                           text->path, name);
}

/* Makes room for READ_BYTES after `end`, by moving unread text to the front or growing the
 * buffer. */
static int make_room(struct text_file *text, struct error *error)
{
    memmove(text->buffer, text->buffer + text->begin, text->end - text->begin);
    text->end -= text->begin;
    text->begin = 0;
    if (text->capacity - text->end >= READ_BYTES)
        return ONWARD_OK;
    if (text->end > LINE_MAX_BYTES)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s:%" PRIu64 ": the line is longer than %d bytes", text->path, text->line,
                         LINE_MAX_BYTES);
    char *grown = realloc(text->buffer, 2 * text->capacity + 1);
    if (!grown)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", text->path);
    text->buffer = grown;
    text->capacity *= 2;
    return ONWARD_OK;
}

/* Decodes as much of `raw` as fits into the buffer. */
static int decode(struct text_file *text, struct error *error)
{
    char *from = text->raw, *to = text->buffer + text->end;
    size_t left = text->raw_bytes, room = text->capacity - text->end;
    if (!text->is_converted) {
        memcpy(to, from, left); /* make_room() left room for all of it */
        text->end += left;
        text->raw_bytes = 0;
        return ONWARD_OK;
    }
    errno = 0;
    size_t done = iconv(text->converter, &from, &left, &to, &room);
    bool is_cut = errno == EINVAL && !text->is_read;
    if (done == (size_t)-1 && errno != E2BIG && !is_cut)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: a character on line %" PRIu64 " or behind it is damaged, or the file "
                         "has another encoding",
                         text->path, text->line);
    text->end = (size_t)(to - text->buffer);
    memmove(text->raw, from, left);
    text->raw_bytes = left;
    return ONWARD_OK;
}

static int read_more(struct text_file *text, struct error *error)
{
    int code = make_room(text, error);
    if (code == ONWARD_OK)
        code = read_raw(text, error);
    if (code == ONWARD_OK && text->raw_bytes > 0)
        code = decode(text, error);
    text->at_end = text->is_read && text->raw_bytes == 0;
    return code;
}

/* Skips a byte-order mark, and finds out how lines end. */
static void look_at_start(struct text_file *text)
{
    char *start = text->buffer;
    if (text->end >= 3 && memcmp(start, "\xef\xbb\xbf", 3) == 0)
        text->begin = 3;
    bool has_newline = memchr(start, '\n', text->end) != NULL;
    text->line_end = !has_newline && memchr(start, '\r', text->end) ? '\r' : '\n';
}

static int begin_reading(struct text_file *text, const char *encoding, struct error *error)
{
    text->buffer = malloc(text->capacity + 1);
    text->raw = malloc(READ_BYTES);
    if (!text->buffer || !text->raw)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", text->path);
    int code = read_raw(text, error);
    if (code == ONWARD_OK)
        code = refuse_other_formats(text, error);
    if (code == ONWARD_OK)
        code = set_encoding(text, encoding, error);
    if (code == ONWARD_OK && text->raw_bytes > 0)
        code = decode(text, error);
    if (code == ONWARD_OK)
        look_at_start(text);
    return code;
}

int text_open(struct text_file *text, const char *path, const char *encoding, struct error *error)
{
    struct stat status;
    *text = (struct text_file){.path = path, .capacity = 2 * (size_t)READ_BYTES};
    if (stat(path, &status) != 0)
        return error_set_errno(error, errno == ENOENT ? ONWARD_ERR_NOT_FOUND : ONWARD_ERR_INPUT,
                               errno, "%s: cannot read", path);
    if (!S_ISREG(status.st_mode)) /* a pipe cannot be read twice */
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: expected a regular file, since a table is read twice", path);
    errno = 0;
    text->file = gzopen(path, "rb");
    if (!text->file)
        return error_set_errno(error, ONWARD_ERR_INPUT, errno ? errno : ENOMEM, "%s: cannot read",
                               path);
    gzbuffer(text->file, READ_BYTES);
    int code = begin_reading(text, encoding, error);
    if (code != ONWARD_OK)
        text_close(text);
    return code;
}

void text_close(struct text_file *text)
{
    if (text->is_converted)
        iconv_close(text->converter);
    gzclose_r(text->file);
    free(text->buffer);
    free(text->raw);
}

/* Whether a quote is open at the end of [line, end): the line break there belongs to a field. A
 * comment may hold any number of quotes. */
static bool is_within_quotes(const char *line, const char *end)
{
    bool open = false;
    if (*line == '#')
        return false;
    for (const char *c = line; (c = memchr(c, '"', (size_t)(end - c))) != NULL; c++)
        open = !open;
    return open;
}

static void give_out(struct text_file *text, char *start, size_t *length, bool with_end)
{
    text->begin += *length + (with_end ? 1 : 0);
    if (*length > 0 && start[*length - 1] == '\r')
        --*length;
    start[*length] = '\0';
}

static int report_open_quote(const struct text_file *text, struct error *error)
{
    return error_set(error, ONWARD_ERR_INPUT,
                     "%s:%" PRIu64 ": a quote (\") opens in this line and is not closed",
                     text->path, text->line);
}

/* Looks for the line's end in the decoded text. *length is the line's length, or all available
 * bytes if no end is found. */
static bool find_end(struct text_file *text, size_t *searched, size_t *length)
{
    char *start = text->buffer + text->begin;
    size_t have = text->end - text->begin;
    for (;;) {
        char *found =
            have > *searched ? memchr(start + *searched, text->line_end, have - *searched) : NULL;
        *length = found ? (size_t)(found - start) : have;
        if (!found || text->more_lines > QUOTED_MAX_LINES || !is_within_quotes(start, found))
            return found != NULL;
        text->more_lines++;
        *searched = *length + 1;
    }
}

int text_next_line(struct text_file *text, char **line, size_t *length, struct error *error)
{
    size_t searched = 0;
    bool found;
    text->line += 1 + text->more_lines;
    text->more_lines = 0;
    while (!(found = find_end(text, &searched, length)) && !text->at_end) {
        searched = *length;
        int code = read_more(text, error);
        if (code != ONWARD_OK)
            return code;
    }
    char *start = text->buffer + text->begin;
    *line = found || *length > 0 ? start : NULL;
    if (!*line)
        return ONWARD_OK;
    if ((!found || text->more_lines > QUOTED_MAX_LINES) && is_within_quotes(start, start + *length))
        return report_open_quote(text, error);
    give_out(text, start, length, found);
    return ONWARD_OK;
}
