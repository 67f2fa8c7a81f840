/* record.h - reads a struct from YAML and writes one, by a table of its fields. libyaml does the
 * syntax. Messages have the form "FILE:LINE: KEY: what was expected". */
#ifndef STORE_RECORD_H
#define STORE_RECORD_H

#include <stdbool.h>
#include <stddef.h>

#include "base/error.h"

enum record_kind {
    RECORD_TEXT,    /* char *; NULL is written as "" */
    RECORD_TEXTS,   /* char **, NULL for an empty list, and a uint32_t at count_offset */
    RECORD_COUNT,   /* uint32_t */
    RECORD_INTEGER, /* int64_t */
    RECORD_NUMBER,  /* double */
    RECORD_GROUP    /* a mapping with the keys of `fields` */
};

/* A table has at most 64 fields, and ends with a NULL key. All offsets count from the outermost
 * struct, in a group too. */
struct record_field {
    const char *key;
    enum record_kind kind;
    bool is_needed;
    bool is_new; /* An empty text or list is not written, because older readers refuse the key. */
    size_t offset, count_offset;
    const struct record_field *fields;
};

struct record_source {
    const char *name; /* stands for the file in messages */
    const char *text;
    size_t size;
};

/* Fills a zeroed record, which the caller clears also after a failure. A text that does not fit the
 * table is ONWARD_ERR_INPUT. */
int record_read(const struct record_source *source, const struct record_field *fields, void *record,
                struct error *error);
/* Frees the texts and lists. */
void record_clear(const struct record_field *fields, void *record);

/* Returns the line, counted from 1, of a key such as "train.batch", or 0 if the key is absent. */
unsigned record_line(const char *text, size_t size, const char *key);

/* Replaces the file at path. The table has no groups. A text that is not UTF-8 is
 * ONWARD_ERR_INPUT. */
int record_write(const char *path, const struct record_field *fields, const void *record,
                 struct error *error);

#endif
