/* farm_template.c - cuts a template into literal text and placeholders, and fills them in. */
#include "apps/farm/commands/farm_template.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "apps/farm/commands/farm_place.h"
#include "apps/farm/commands/shell_values.h"

/* The kind of shell quotes that surround a placeholder. */
enum quotes { QUOTES_NONE, QUOTES_SINGLE, QUOTES_DOUBLE };

struct piece {
    struct farm_place place;
    enum quotes quotes;
    const char *text; /* used only by PLACE_LITERAL */
    size_t length;
    bool is_gap; /* a blank or an operator of the shell, between two words */
};

struct farm_template {
    char *text;
    struct piece *pieces;
    uint32_t count;
};

int farm_text_add(struct farm_text *text, const char *bytes, size_t length, struct error *error)
{
    if (text->length + length + 1 > text->room) {
        size_t room = 2 * (text->length + length) + 256;
        char *grown = realloc(text->bytes, room);
        if (!grown)
            return error_set(error, ONWARD_ERR_MEMORY, "a command: out of memory");
        text->bytes = grown;
        text->room = room;
    }
    memcpy(text->bytes + text->length, bytes, length);
    text->length += length;
    text->bytes[text->length] = '\0';
    return ONWARD_OK;
}

void farm_text_clear(struct farm_text *text)
{
    free(text->bytes);
    *text = (struct farm_text){NULL, 0, 0};
}

static void add_literal(struct farm_template *made, const char *text, const char *end)
{
    if (end > text)
        made->pieces[made->count++] = (struct piece){.text = text, .length = (size_t)(end - text)};
}

/* Returns the shell's quoting state after the byte at *at. Advances *at over an escaped byte. */
static enum quotes follow_quotes(const char **at, enum quotes quotes)
{
    if (**at == '\\' && quotes != QUOTES_SINGLE && (*at)[1])
        ++*at;
    else if (**at == '\'' && quotes != QUOTES_DOUBLE)
        return quotes == QUOTES_NONE ? QUOTES_SINGLE : QUOTES_NONE;
    else if (**at == '"' && quotes != QUOTES_SINGLE)
        return quotes == QUOTES_NONE ? QUOTES_DOUBLE : QUOTES_NONE;
    return quotes;
}

/* ${WORD} belongs to the shell, and {{WORD}} to the templates of other tools. */
static bool is_of_others(const struct farm_template *made, const char *at, const char *end)
{
    return at > made->text && (at[-1] == '$' || (at[-1] == '{' && end[1] == '}'));
}

/* Reads the placeholder at `at`, if there is one, and sets *end to its last byte. */
static int read_place(const char *at, const char *replaced, const struct farm_columns_names *names,
                      struct farm_place *place, const char **end, struct error *error)
{
    size_t length = replaced ? strlen(replaced) : 0;
    if (length > 0 && !strncmp(at, replaced, length)) {
        *place = (struct farm_place){.kind = PLACE_ALL};
        *end = at + length - 1;
        return ONWARD_OK;
    }
    *end = *at == '{' ? strpbrk(at + 1, "{}") : NULL;
    if (!*end || **end != '}' || (length > 0 && *end == at + 1))
        return ONWARD_OK;
    return farm_place_read(at + 1, (size_t)(*end - at - 1), names, place, error);
}

/* As in GNU parallel, a blank ends a word even inside quotes. */
static bool is_gap(char byte, enum quotes quotes)
{
    return strchr(quotes == QUOTES_NONE ? " \t\n;&|<>()`" : " \t\n", byte) != NULL;
}

static int cut(struct farm_template *made, const char *replaced,
               const struct farm_columns_names *names, bool *has_places, struct error *error)
{
    const char *literal = made->text;
    enum quotes quotes = QUOTES_NONE;
    for (const char *at = literal; *at; at++) {
        const char *end;
        struct piece piece = {.quotes = quotes};
        int code = read_place(at, replaced, names, &piece.place, &end, error);
        if (code != ONWARD_OK && !is_of_others(made, at, end))
            return code;
        if (piece.place.kind == PLACE_LITERAL && is_gap(*at, quotes)) {
            piece = (struct piece){.quotes = quotes, .text = at, .length = 1, .is_gap = true};
            end = at;
        } else if (piece.place.kind == PLACE_LITERAL) {
            quotes = follow_quotes(&at, quotes);
            continue;
        }
        add_literal(made, literal, at);
        made->pieces[made->count++] = piece;
        *has_places |= !piece.is_gap;
        at = end;
        literal = end + 1;
    }
    add_literal(made, literal, made->text + strlen(made->text));
    return ONWARD_OK;
}

int farm_template_create(const char *text, const char *replaced, const char *const *names,
                         uint32_t name_count, struct farm_template **created, struct error *error)
{
    const struct farm_columns_names columns = {names, name_count};
    struct farm_template *made = calloc(1, sizeof *made);
    bool has_places = false;
    *created = NULL;
    if (made) {
        made->text = strdup(text);
        made->pieces = calloc(strlen(text) + 3, sizeof *made->pieces);
    }
    if (!made || !made->text || !made->pieces) {
        farm_template_destroy(made);
        return error_set(error, ONWARD_ERR_MEMORY, "the command: out of memory");
    }
    int code = cut(made, replaced, &columns, &has_places, error);
    if (code != ONWARD_OK) {
        farm_template_destroy(made);
        return code;
    }
    if (!has_places) {
        made->pieces[made->count++] = (struct piece){.text = " ", .length = 1, .is_gap = true};
        made->pieces[made->count++] = (struct piece){.place = {.kind = PLACE_ALL}};
    }
    *created = made;
    return ONWARD_OK;
}

void farm_template_destroy(struct farm_template *made)
{
    if (!made)
        return;
    free(made->text);
    free(made->pieces);
    free(made);
}

static void add_value(struct shell_command *command, const struct piece *piece, const char *value)
{
    size_t length;
    const char *part = farm_place_part(piece->place.part, value, &length);
    shell_command_add_value(command, part, length);
}

static int add_column(struct shell_command *command, const struct piece *piece,
                      const struct farm_row *row, struct error *error)
{
    int32_t column = piece->place.column;
    uint32_t least = (uint32_t)(column < 0 ? -column : column + 1);
    if (least > row->count && row->may_end)
        return ONWARD_OK;
    if (least > row->count)
        return error_set(error, ONWARD_ERR_INPUT, "%s: %u column%s, expected at least %u, for {%d}",
                         row->where, row->count, row->count == 1 ? "" : "s", least,
                         column < 0 ? column : column + 1);
    add_value(command, piece, row->values[column < 0 ? (int32_t)row->count + column : column]);
    return ONWARD_OK;
}

static int add_piece(const struct piece *piece, const struct farm_row *row,
                     struct shell_command *command, struct error *error)
{
    char digits[24];
    /* The slot is known only at run time, so the shell expands it from a variable. Single quotes
     * must be closed around that variable. */
    const char *slot = piece->quotes == QUOTES_SINGLE ? "'\"$ONWARD_SLOT\"'" : "${ONWARD_SLOT}";
    switch (piece->place.kind) {
    case PLACE_LITERAL:
        shell_command_add_code(command, piece->text, piece->length);
        return ONWARD_OK;
    case PLACE_ALL:
        for (uint32_t i = 0; i < row->count; i++) {
            shell_command_add_code(command, " ", i > 0);
            add_value(command, piece, row->values[i]);
        }
        return ONWARD_OK;
    case PLACE_NUMBER:
        snprintf(digits, sizeof digits, "%llu", (unsigned long long)row->number);
        shell_command_add_code(command, digits, strlen(digits));
        return ONWARD_OK;
    case PLACE_SLOT:
        shell_command_add_code(command, slot, strlen(slot));
        return ONWARD_OK;
    default:
        return add_column(command, piece, row, error);
    }
}

/* A run of pieces without a gap, or one gap. */
struct word {
    const struct piece *pieces;
    uint32_t count;
    size_t literal_bytes;
    bool repeats; /* the word holds {}, and closes all quotes that it opens */
};

static struct word word_at(const struct farm_template *made, uint32_t first)
{
    struct word word = {.pieces = made->pieces + first};
    uint32_t end = first;
    do {
        word.repeats |= made->pieces[end].place.kind == PLACE_ALL;
        word.literal_bytes += made->pieces[end++].length;
    } while (end < made->count && !word.pieces->is_gap && !made->pieces[end].is_gap);
    enum quotes before = first > 0 ? made->pieces[first - 1].quotes : QUOTES_NONE;
    word.repeats &= before == (end < made->count ? made->pieces[end].quotes : QUOTES_NONE);
    word.count = end - first;
    return word;
}

size_t farm_template_repeated_bytes(const struct farm_template *made)
{
    size_t bytes = 0;
    for (uint32_t i = 0; i < made->count;) {
        struct word word = word_at(made, i);
        bytes += word.repeats ? word.literal_bytes : 0;
        i += word.count;
    }
    return bytes;
}

static int add_word(const struct word *word, const struct farm_row *row,
                    struct shell_command *command, struct error *error)
{
    bool repeats = word->repeats && row->repeats_words;
    int code = ONWARD_OK;
    for (uint32_t value = 0; value < (repeats ? row->count : 1) && code == ONWARD_OK; value++) {
        shell_command_add_code(command, " ", value > 0);
        for (uint32_t i = 0; i < word->count && code == ONWARD_OK; i++)
            if (repeats && word->pieces[i].place.kind == PLACE_ALL)
                add_value(command, &word->pieces[i], row->values[value]);
            else
                code = add_piece(&word->pieces[i], row, command, error);
    }
    return code;
}

/* The values are quoted last, because a repeated word can change the quoting of what follows. */
int farm_template_expand(const struct farm_template *made, const struct farm_row *row,
                         struct farm_text *text, struct error *error)
{
    struct shell_command command = {.units = NULL};
    int code = ONWARD_OK;
    for (uint32_t i = 0; i < made->count && code == ONWARD_OK;) {
        struct word word = word_at(made, i);
        code = add_word(&word, row, &command, error);
        i += word.count;
    }
    if (code == ONWARD_OK)
        code = shell_command_write(&command, row->where, text, error);
    shell_command_clear(&command);
    return code;
}
