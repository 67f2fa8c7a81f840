/* shell_cursor.h - the position of a scan, which shell_scan.c and shell_word.c share. */
#ifndef FARM_SHELL_CURSOR_H
#define FARM_SHELL_CURSOR_H

#include <string.h>

#include "apps/farm/commands/shell_scripts.h"

/* A value that went into an expansion is marked EXPANDED in the word. A second shell would read the
 * result of that expansion, and no quoting of the value can protect a result. */
enum { EXPANDED = 1 << 29, MAX_DEPTH = 40 };

#define IN_DOUBT "behind quoting that shells read differently"

struct scan {
    struct shell_command *command;
    const shell_unit *at, *end;
    shell_unit *out; /* where the next unit of the unquoted word goes */
    int depth;
    const char *plain_only; /* names the place, while only plain values are safe */
    bool is_unsure;         /* only plain values are safe from here to the end */
};

/* shell_scan.c. A list ends with the units, or else with its closing parenthesis. */
void shell_scan_script(const struct scan *outer, struct shell_span script);
void shell_scan_list(struct scan *scan, bool in_parentheses);

/* shell_word.c. shell_scan_word returns the word without its quotes. */
struct shell_span shell_scan_word(struct scan *scan);
void shell_scan_double(struct scan *scan, bool in_document);
void shell_scan_arithmetic(struct scan *scan, char open, char close, int unclosed);

static inline shell_unit peek(const struct scan *scan, int ahead)
{
    return scan->end - scan->at > ahead ? scan->at[ahead] : 0;
}

static inline bool is_in(shell_unit unit, const char *bytes)
{
    return unit > 0 && unit < 0x80 && strchr(bytes, (int)unit);
}

static inline bool skip(struct scan *scan, const char *text)
{
    int length = 0;
    while (text[length] && peek(scan, length) == (shell_unit)text[length])
        length++;
    scan->at += text[length] ? 0 : length;
    return !text[length];
}

static inline struct shell_value *value_of(const struct scan *scan, shell_unit unit)
{
    return unit >= SHELL_VALUE ? &scan->command->values[unit & (EXPANDED - 1)] : NULL;
}

static inline void want_plain(const struct scan *scan, shell_unit unit, const char *place)
{
    struct shell_value *value = value_of(scan, unit);
    if (value && !value->unsafe_place && !shell_is_plain(value->text, value->length))
        value->unsafe_place = place;
}

static inline void want_all_plain(const struct scan *scan, struct shell_span span,
                                  const char *place)
{
    for (const shell_unit *unit = span.begin; unit < span.end; unit++)
        want_plain(scan, *unit, place);
}

/* Moves one unit into the word. A value gets the layer. */
static inline void take(struct scan *scan, enum shell_layer layer)
{
    shell_unit unit = *scan->at++;
    struct shell_value *value = value_of(scan, unit);
    *scan->out++ = unit;
    if (!value)
        return;
    if (unit & EXPANDED)
        want_plain(scan, unit, "in an expansion that becomes code of another shell");
    else if (scan->plain_only || scan->is_unsure || value->layer_count == SHELL_MAX_LAYERS)
        want_plain(scan, unit, scan->plain_only ? scan->plain_only : IN_DOUBT);
    else
        value->layers[value->layer_count++] = (uint8_t)layer;
}

/* Gives up on a command that is nested too deeply for the stack. */
static inline bool descend(struct scan *scan)
{
    if (++scan->depth <= MAX_DEPTH)
        return true;
    want_all_plain(scan, (struct shell_span){scan->at, scan->end}, "so deep in a command");
    scan->at = scan->end;
    return false;
}

#endif
