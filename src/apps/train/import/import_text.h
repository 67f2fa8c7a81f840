/* import_text.h - reads the lines of a table as people, spreadsheets and programs save it.
 *
 * Files may be plain or gzip, and lines may end in LF, CRLF or CR. The encoding may be UTF-8 (with
 * or without a byte-order mark), UTF-16, or any that iconv knows. Lines are always returned in
 * UTF-8. A line is bounded in length, so memory is bounded whatever the file holds. */
#ifndef STORE_IMPORT_TEXT_H
#define STORE_IMPORT_TEXT_H

#include <iconv.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <zlib.h>

#include "base/error.h"

struct text_file {
    const char *path;
    gzFile file;          /* reads plain files as well */
    uint64_t line;        /* the number of the last line returned, from 1 */
    uint64_t more_lines;  /* the quoted line breaks within that line */
    char line_end;        /* '\n', or '\r' if the file has no '\n' */
    bool is_read, at_end; /* is_read: the file is exhausted; at_end: `raw` is empty too */
    char *buffer; /* [begin, end) is decoded and not yet given out; one byte more for a NUL */
    size_t capacity, begin, end;
    bool is_converted; /* `raw` must pass through `converter` */
    iconv_t converter;
    char *raw; /* [0, raw_bytes) is read and not yet decoded */
    size_t raw_bytes;
};

/* If `encoding` is NULL, it is detected from the file. */
int text_open(struct text_file *text, const char *path, const char *encoding, struct error *error);
void text_close(struct text_file *text);

/* Sets *line to the next line, NUL-terminated and without its line end, or to NULL at the end of
 * the file. The line stays valid until the next call. A line break between quotes does not end the
 * line. */
int text_next_line(struct text_file *text, char **line, size_t *length, struct error *error);

#endif
