/* shell_values.c - see shell_values.h. */
#include "apps/farm/commands/shell_values.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "apps/farm/commands/commands.h"
#include "apps/farm/commands/shell_scan.h"
#include "base/grow.h"

enum { SHOWN_BYTES = 60 };

static void add_unit(struct shell_command *command, shell_unit unit)
{
    shell_unit *units = grow_by_one(command->units, command->unit_count, sizeof *units);
    command->lacks_memory |= !units;
    if (!units)
        return;
    command->units = units;
    units[command->unit_count++] = unit;
}

void shell_command_add_code(struct shell_command *command, const char *code, size_t length)
{
    for (size_t i = 0; i < length; i++)
        add_unit(command, (unsigned char)code[i]);
}

void shell_command_add_value(struct shell_command *command, const char *text, size_t length)
{
    struct shell_value *values = grow_by_one(command->values, command->value_count, sizeof *values);
    command->lacks_memory |= !values;
    if (!values)
        return;
    command->values = values;
    values[command->value_count] = (struct shell_value){.text = text, .length = length};
    add_unit(command, SHELL_VALUE + command->value_count++);
}

void shell_command_clear(struct shell_command *command)
{
    free(command->units);
    free(command->values);
    *command = (struct shell_command){.units = NULL};
}

bool shell_is_plain(const char *text, size_t length)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                "0123456789_./:@%+,-=";
    /* zsh expands a word that begins with =. */
    return length > 0 && *text != '=' && strspn(text, plain) >= length;
}

/* How a layer is written: text before and after the value, and the bytes that need an escape. */
static const struct form {
    const char *before, *after, *special;
} forms[] = {[LAYER_BARE] = {"'", "'", "'"},
             [LAYER_BARE_QUOTED] = {"'", "'", "'"},
             [LAYER_SINGLE] = {"", "", "'"},
             [LAYER_DOLLAR_SINGLE] = {"", "", "'\\"},
             [LAYER_DOUBLE] = {"", "", "\"$`\\"},
             [LAYER_DOUBLE_AFTER_NAME] = {"\"\"", "", "\"$`\\"},
             [LAYER_DOUBLE_PARAMETER] = {"\"", "\"", "\"$`\\"},
             [LAYER_BACKQUOTES] = {"", "", "`\\"},
             [LAYER_DOUBLE_BACKQUOTES] = {"", "", "\"`\\"},
             [LAYER_DOCUMENT] = {"", "", "$`\\"},
             [LAYER_DOCUMENT_AFTER_NAME] = {"$(:)", "", "$`\\"},
             [LAYER_COMMENT] = {"'", "'", "'\n"}};

static void add_text(struct farm_text *to, const char *text)
{
    farm_text_add(to, text, strlen(text));
}

/* The escapes of $'...' are octal, because a shell that lacks this form would end the quotes at \'.
 */
static void add_escape(struct farm_text *to, enum shell_layer layer, char byte)
{
    if (layer == LAYER_DOLLAR_SINGLE)
        add_text(to, byte == '\'' ? "\\047" : "\\134");
    else if (byte == '\'' || byte == '\n')
        add_text(to, byte == '\'' ? "'\\''" : " ");
    else
        farm_text_add(to, (const char[]){'\\', byte}, 2);
}

static void add_quoted(struct farm_text *to, enum shell_layer layer, const char *text,
                       size_t length)
{
    static const struct form none = {"", "", ""};
    bool is_plain = (layer == LAYER_BARE || layer == LAYER_COMMENT) && shell_is_plain(text, length);
    const struct form *form = is_plain ? &none : &forms[layer];
    add_text(to, form->before);
    for (size_t i = 0; i < length; i++)
        if (strchr(form->special, text[i]))
            add_escape(to, layer, text[i]);
        else
            farm_text_add(to, text + i, 1);
    add_text(to, form->after);
}

static int refuse(const struct shell_value *value, const char *where, struct error *error)
{
    char shown[SHOWN_BYTES + 1] = "";
    for (size_t i = 0; i < value->length && i < SHOWN_BYTES; i++)
        shown[i] = iscntrl((unsigned char)value->text[i]) ? '?' : value->text[i];
    return error_set(
        error, ONWARD_ERR_INPUT,
        "%s: the value `%s' cannot stay text %s: expected a plain word or number there", where,
        shown, value->unsafe_place);
}

/* Quotes for the innermost reader first. Each layer can multiply the length, so a value that is too
 * long for any command is refused early. */
static int add_value(struct farm_text *to, const struct shell_value *value, const char *where,
                     struct error *error)
{
    struct farm_text inner = {.bytes = NULL};
    int layers = value->layer_count;
    if (value->unsafe_place)
        return refuse(value, where, error);
    farm_text_add(&inner, value->text, value->length);
    while (layers > 0 && inner.length < COMMANDS_MAX_BYTES && !inner.lacks_memory) {
        struct farm_text outer = {.bytes = NULL};
        add_quoted(&outer, value->layers[--layers], inner.bytes, inner.length);
        farm_text_clear(&inner);
        inner = outer;
    }
    int code = ONWARD_OK;
    if (inner.lacks_memory)
        to->lacks_memory = true;
    else if (layers > 0)
        code = error_set(error, ONWARD_ERR_INPUT,
                         "%s: a value of %zu bytes: expected a command of at most %d", where,
                         inner.length, COMMANDS_MAX_BYTES - 1);
    else
        farm_text_add(to, inner.bytes, inner.length);
    farm_text_clear(&inner);
    return code;
}

int shell_command_write(struct shell_command *command, const char *where, struct farm_text *text,
                        struct error *error)
{
    int code = ONWARD_OK;
    if (!command->lacks_memory)
        shell_scan(command);
    add_text(text, "");
    for (uint32_t i = 0; i < command->unit_count && code == ONWARD_OK; i++)
        if (command->units[i] >= SHELL_VALUE)
            code = add_value(text, &command->values[command->units[i] - SHELL_VALUE], where, error);
        else
            farm_text_add(text, (const char[]){(char)command->units[i]}, 1);
    return command->lacks_memory || text->lacks_memory
               ? error_set(error, ONWARD_ERR_MEMORY, "a command: out of memory")
               : code;
}
