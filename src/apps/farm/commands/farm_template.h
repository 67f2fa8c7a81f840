/* farm_template.h - a command with placeholders, as in `convert {1} -resize {2} {1/.}.png`.
 *
 *     {}   all values of the row, with blanks between     {1} {2} ...  one of them; {-1}: the last
 *     {#}  the number of the command, from 1              {NAME}       a column of that name
 *     {%}  the slot that the command runs in, from 1
 *     {.} without its extension   {/} without its directory   {//} its directory   {/.} both off;
 *     behind a number or a name as well: {1.} {NAME/.}
 *
 * These placeholders follow GNU parallel. Any other {WORD} is refused, except ${WORD}, {{WORD}}
 * and statements of awk and sed. Other text in braces is left unchanged. A template without a
 * placeholder gets {} at its end. Each value stays text, wherever it stands (shell_values.h). */
#ifndef FARM_FARM_TEMPLATE_H
#define FARM_FARM_TEMPLATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

struct farm_template;

/* A growable string. A zeroed struct is an empty one. */
struct farm_text {
    char *bytes; /* NUL-terminated; NULL until text is added */
    size_t length, room;
    bool lacks_memory; /* Bytes are missing, which the owner checks once at the end. */
};
void farm_text_add(struct farm_text *text, const char *bytes, size_t length);
/* Replaces the text by the words, with blanks between. */
void farm_text_join(struct farm_text *text, const char *const *words, uint32_t count);
void farm_text_clear(struct farm_text *text);

/* Parses a template. `replaced` is the placeholder to use instead of {}, and `names` are the column
 * names; both may be NULL. Names match regardless of case and surrounding blanks. An unknown or
 * ambiguous placeholder returns ERR_INPUT, with a message that lists the choices. */
int farm_template_create(const char *text, const char *replaced, const char *const *names,
                         uint32_t name_count, struct farm_template **created, struct error *error);
void farm_template_destroy(struct farm_template *farm_template); /* NULL is allowed */

struct farm_row {
    const char *const *values;
    uint32_t count;
    bool may_end;       /* a missing column counts as empty, not as an error */
    uint64_t number;    /* the command's number, from 1 */
    const char *where;  /* file and line, for errors */
    bool repeats_words; /* in/{}.x gives "in/a.x in/b.x", not "in/a b.x" */
};

/* The bytes of literal text that repeats_words adds for each value. */
size_t farm_template_repeated_bytes(const struct farm_template *farm_template);

/* Appends the command for this row. ERR_INPUT when the row has no such column, or a value cannot
 * be text in its place. */
int farm_template_expand(const struct farm_template *farm_template, const struct farm_row *row,
                         struct farm_text *text, struct error *error);

#endif
