/* farm_place.c - parses placeholders and takes paths apart, both as GNU parallel does. */
#include "apps/farm/commands/farm_place.h"

#include <ctype.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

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

int farm_place_read(const char *inside, size_t length, const struct farm_columns_names *names,
                    struct farm_place *place, struct error *error)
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

const char *farm_place_part(enum farm_place_part part, const char *value, size_t *length)
{
    const char *base = base_of(value), *dot = strrchr(base, '.');
    const char *from = part == PART_NAME || part == PART_NAME_STEM ? base : value;
    bool has_stem = dot && (part == PART_STEM || part == PART_NAME_STEM);
    if (part == PART_DIRECTORY)
        return directory_of(value, length);
    *length = has_stem ? (size_t)(dot - from) : strlen(from);
    return from;
}
