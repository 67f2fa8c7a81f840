/* shell_values.h - puts values into a shell command so that each one stays text.
 *
 * The right quoting depends on where a value stands: in quotes, in a command substitution, in a
 * here-document, or in the script of a second shell, as in sh -c 'gzip {}'. shell_scan.c finds that
 * out, and shell_values.c quotes the value once for each reader. Where no quoting is safe, as in
 * $(( )), only plain values are accepted. */
#ifndef FARM_SHELL_VALUES_H
#define FARM_SHELL_VALUES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "apps/farm/commands/farm_template.h"

/* A command is a row of units. A unit is a byte, or SHELL_VALUE plus the index of a value. */
typedef uint32_t shell_unit;
enum { SHELL_VALUE = 1 << 30, SHELL_MAX_LAYERS = 8 };

/* The state in which one reader finds a value. */
enum shell_layer {
    LAYER_BARE,
    LAYER_BARE_QUOTED, /* even a plain value would merge with its neighbours */
    LAYER_SINGLE,
    LAYER_DOLLAR_SINGLE,
    LAYER_DOUBLE,
    LAYER_DOUBLE_AFTER_NAME, /* "$name{}" */
    LAYER_DOUBLE_PARAMETER,  /* "${name:-{}}" */
    LAYER_BACKQUOTES,
    LAYER_DOUBLE_BACKQUOTES,
    LAYER_DOCUMENT,
    LAYER_DOCUMENT_AFTER_NAME,
    LAYER_COMMENT
};

struct shell_value {
    const char *text; /* needs no NUL */
    size_t length;
    const char *unsafe_place; /* if set, the value cannot be text there, and is refused */
    uint8_t layer_count;
    uint8_t layers[SHELL_MAX_LAYERS]; /* enum shell_layer, the outermost first */
};

/* A command that is being put together. All zeros is an empty one. */
struct shell_command {
    shell_unit *units;
    struct shell_value *values;
    uint32_t unit_count, value_count;
    bool lacks_memory; /* shell_command_write reports a failed addition */
};

void shell_command_add_code(struct shell_command *command, const char *code, size_t length);
/* The text must stay valid until the command is written. */
void shell_command_add_value(struct shell_command *command, const char *text, size_t length);
/* Appends the command to text. Returns ERR_INPUT for a value that cannot be text in
 * its place; `where` begins that message. */
int shell_command_write(struct shell_command *command, const char *where, struct farm_text *text,
                        struct error *error);
void shell_command_clear(struct shell_command *command);

/* A plain value has no character that a shell treats specially. */
bool shell_is_plain(const char *text, size_t length);

#endif
