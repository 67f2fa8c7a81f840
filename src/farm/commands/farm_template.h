/* farm_template.h - a command with places for values, as in `convert {1} -resize {2} {1/.}.png`.
 *
 *     {}   all values of the row, with blanks between     {1} {2} ...  one of them; {-1}: the last
 *     {#}  the number of the command, from 1              {NAME}       a column of that name
 *     {%}  the slot that the command runs in, from 1
 *     {.} without its extension   {/} without its directory   {//} its directory   {/.} both off;
 *     behind a number or a name as well: {1.} {NAME/.}
 *
 * These are GNU parallel's. Another {WORD} is refused, but for ${WORD}, {{WORD}} and statements of
 * awk and sed; what else stands in braces is left as it is. A template without any place
 * gets {} at its end. Values are quoted for the shell where they need it, so that each is one word.
 */
#ifndef LAUNCH_FARM_TEMPLATE_H
#define LAUNCH_FARM_TEMPLATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "error.h"

struct farm_template;

/* Text that grows. */
struct farm_text {
    char *bytes; /* with a NUL behind; NULL: nothing yet */
    size_t length, room;
};
int farm_text_add(struct farm_text *text, const char *bytes, size_t length, struct error *error);
void farm_text_clear(struct farm_text *text);

/* replaced: what stands for the value instead of {}, or NULL. names: of the columns, or NULL. A
 * name is found in spite of case and blanks around it. ERR_INPUT, with what there is, when a place
 * means nothing or more than one column. */
int farm_template_create(const char *text, const char *replaced, const char *const *names,
                         uint32_t name_count, struct farm_template **created, struct error *error);
void farm_template_destroy(struct farm_template *farm_template); /* NULL is allowed */

struct farm_row {
    const char *const *values;
    uint32_t count;
    bool may_end;       /* a column that it does not have is empty, and no error */
    uint64_t number;    /* of the command, from 1 */
    const char *where;  /* file and line, for errors */
    bool repeats_words; /* in/{}.x gives "in/a.x in/b.x", not "in/a b.x" */
};

/* The bytes of literal text that repeats_words adds for each value. */
size_t farm_template_repeated_bytes(const struct farm_template *farm_template);

/* Appends the command for this row. ERR_INPUT when the row has no such column. */
int farm_template_expand(const struct farm_template *farm_template, const struct farm_row *row,
                         struct farm_text *command, struct error *error);

#endif
