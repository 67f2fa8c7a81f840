/* farm_template.c - cuts a template into literal text and placeholders, and fills them in. */
#include "apps/farm/commands/farm_template.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "apps/farm/commands/shell_values.h"
#include "base/error.h"

/* ---- placeholders ----
 * Parses a placeholder ("place") of a template; see farm_template.h. Placeholders are parsed, and
 * paths taken apart, as GNU parallel does. */

enum farm_place_kind { PLACE_LITERAL, PLACE_ALL, PLACE_NUMBER, PLACE_SLOT, PLACE_COLUMN };

/* The part of a path that a placeholder selects: {} {.} {/} {//} {/.}. */
enum farm_place_part { PART_WHOLE, PART_STEM, PART_NAME, PART_DIRECTORY, PART_NAME_STEM };

struct farm_place {
    enum farm_place_kind kind; /* PLACE_LITERAL: the braces are ordinary text */
    enum farm_place_part part;
    int32_t column; /* counts from 0, or from the end if negative: -1 is the last column */
};

struct farm_columns_names {
    const char *const *list;
    uint32_t count; /* 0: columns have no names */
};

enum { MAX_COLUMN = 1000000, MAX_DIGITS = 7, LIST_BYTES = 300 };

static const struct {
    const char *text;
    enum farm_place_part part;
} suffixes[] = {{"/.", PART_NAME_STEM}, {"//", PART_DIRECTORY}, {"/", PART_NAME}, {".", PART_STEM}};

static const char *trim(const char *text, size_t *length)
{
    while (*length > 0 && isspace((unsigned char)*text)) {
        text++;
        --*length;
    }
    while (*length > 0 && isspace((unsigned char)text[*length - 1]))
        --*length;
    return text;
}

static bool is_like(const char *name, const char *text, size_t length)
{
    size_t name_length = strlen(name);
    name = trim(name, &name_length);
    text = trim(text, &length);
    return length > 0 && length == name_length && !strncasecmp(name, text, length);
}

/* Returns how many columns match a name. An exact match wins over matches that ignore case and
 * surrounding blanks. */
static uint32_t find_column(const struct farm_columns_names *names, const char *text, size_t length,
                            int32_t *column)
{
    uint32_t found = 0;
    for (uint32_t i = 0; i < names->count; i++)
        if (strlen(names->list[i]) == length && !strncmp(names->list[i], text, length)) {
            *column = (int32_t)i;
            return 1;
        }
    for (uint32_t i = 0; i < names->count; i++)
        if (is_like(names->list[i], text, length)) {
            *column = (int32_t)i;
            found++;
        }
    return found;
}

/* Column numbers 1, 2, ... count from the first column; -1, -2, ... count from the last. */
static bool read_number(const char *text, size_t length, int32_t *column)
{
    bool from_end = length > 0 && *text == '-';
    long number = 0;
    text += from_end;
    length -= from_end;
    for (size_t i = 0; i < length; i++) {
        if (!isdigit((unsigned char)text[i]) || i == MAX_DIGITS)
            return false;
        number = 10 * number + (text[i] - '0');
    }
    *column = (int32_t)(from_end ? -number : number - 1);
    return number >= 1 && number <= MAX_COLUMN;
}

/* A word is an identifier, or GNU parallel's {##} or {= =}. Column names may contain blanks. */
static bool is_word(const char *text, size_t length, bool with_blanks)
{
    if (length >= 2 && (!strncmp(text, "##", 2) || (*text == '=' && text[length - 1] == '=')))
        return true;
    for (size_t i = 0; i < length; i++)
        if (!isalnum((unsigned char)text[i]) && !strchr("_-", text[i]) &&
            !(with_blanks && i > 0 && text[i] == ' '))
            return false;
    return length > 0 && (isalpha((unsigned char)*text) || *text == '_');
}

/* Statements such as awk's {print} and sed's {p} must not be refused as unknown placeholders. */
static bool is_statement(const char *text, size_t length)
{
    static const char *const statements[] = {"print", "next", "exit", "getline", "nextfile"};
    if (length == 1)
        return strchr("dDgGhHlnNpPqQxz", *text) != NULL;
    for (size_t i = 0; i < sizeof statements / sizeof *statements; i++)
        if (strlen(statements[i]) == length && !strncmp(statements[i], text, length))
            return true;
    return false;
}

static int refuse(const char *inside, int length, const struct farm_columns_names *names,
                  const char *why, struct error *error)
{
    char list[LIST_BYTES] = "";
    size_t used = 0;
    if (names->count == 0)
        return error_set(
            error, ONWARD_ERR_INPUT,
            "{%.*s}: expected {} {1} {#} {%%} {.} {/} {//} or {/.}; to keep the braces, "
            "write {'%.*s'}",
            length, inside, length, inside);
    for (uint32_t i = 0; i < names->count && used < sizeof list; i++)
        used += (size_t)snprintf(list + used, sizeof list - used, "%s%s", i ? ", " : "",
                                 names->list[i]);
    return error_set(error, ONWARD_ERR_INPUT, "{%.*s}: %s: expected one of the columns: %s%s",
                     length, inside, why, list, used >= sizeof list ? "..." : "");
}

/* Parses a placeholder whose path suffix, such as "/.", has already been removed. */
static int read_whole(const char *text, size_t length, const struct farm_columns_names *names,
                      struct farm_place *place, struct error *error)
{
    uint32_t found = find_column(names, text, length, &place->column);
    place->kind = length == 0 ? PLACE_ALL : PLACE_COLUMN;
    if (length == 0 || found == 1 || read_number(text, length, &place->column))
        return ONWARD_OK;
    place->kind = PLACE_LITERAL;
    if (found > 1)
        return refuse(text, (int)length, names, "is more than one column", error);
    if (!is_word(text, length, names->count > 0) || is_statement(text, length))
        return ONWARD_OK;
    return refuse(text, (int)length, names, "is no column", error);
}

/* Parses the `length` bytes between two braces. Returns ERR_INPUT for a word that is not a valid
 * placeholder. */
static int farm_place_read(const char *inside, size_t length,
                           const struct farm_columns_names *names, struct farm_place *place,
                           struct error *error)
{
    *place = (struct farm_place){.kind = PLACE_LITERAL};
    if (length == 1 && (*inside == '#' || *inside == '%')) {
        place->kind = *inside == '#' ? PLACE_NUMBER : PLACE_SLOT;
        return ONWARD_OK;
    }
    int32_t column;
    if (find_column(names, inside, length, &column) > 0) /* a name may end with a dot */
        return read_whole(inside, length, names, place, error);
    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++) {
        size_t end = strlen(suffixes[i].text);
        if (length >= end && !strncmp(inside + length - end, suffixes[i].text, end)) {
            place->part = suffixes[i].part;
            length -= end;
            break;
        }
    }
    return read_whole(inside, length, names, place, error);
}

static const char *base_of(const char *value)
{
    const char *slash = strrchr(value, '/');
    return slash ? slash + 1 : value;
}

/* Returns the directory of a path, as dirname(1) does. */
static const char *directory_of(const char *value, size_t *length)
{
    size_t end = strlen(value);
    while (end > 1 && value[end - 1] == '/')
        end--;
    while (end > 0 && value[end - 1] != '/')
        end--;
    while (end > 1 && value[end - 1] == '/')
        end--;
    *length = end ? end : 1;
    return end ? value : ".";
}

/* Returns the selected part of a value, *length bytes long. Nothing is allocated. */
static const char *farm_place_part(enum farm_place_part part, const char *value, size_t *length)
{
    const char *base = base_of(value), *dot = strrchr(base, '.');
    const char *from = part == PART_NAME || part == PART_NAME_STEM ? base : value;
    bool has_stem = dot && (part == PART_STEM || part == PART_NAME_STEM);
    if (part == PART_DIRECTORY)
        return directory_of(value, length);
    *length = has_stem ? (size_t)(dot - from) : strlen(from);
    return from;
}

/* ---- templates ---- */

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

void farm_text_add(struct farm_text *text, const char *bytes, size_t length)
{
    if (text->length + length + 1 > text->room) {
        size_t room = 2 * (text->length + length) + 256;
        char *grown = realloc(text->bytes, room);
        text->lacks_memory |= !grown;
        if (!grown)
            return;
        text->bytes = grown;
        text->room = room;
    }
    memcpy(text->bytes + text->length, bytes, length);
    text->length += length;
    text->bytes[text->length] = '\0';
}

void farm_text_join(struct farm_text *text, const char *const *words, uint32_t count)
{
    text->length = 0;
    for (uint32_t i = 0; i < count; i++) {
        farm_text_add(text, " ", i > 0);
        farm_text_add(text, words[i], strlen(words[i]));
    }
}

void farm_text_clear(struct farm_text *text)
{
    free(text->bytes);
    *text = (struct farm_text){.bytes = NULL};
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
