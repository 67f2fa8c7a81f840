/* pattern.c - see pattern.h. */
#include "launch/recipe/pattern.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyz0123456789_"

int pattern_compile(regex_t *compiled, const char *expression, bool ignores_case)
{
    char *plain = strdup(expression), *to = plain;
    if (!plain)
        return REG_ESPACE;
    for (const char *from = expression; *from; from++) {
        bool is_escape = *from == '\\' && from[1];
        if (is_escape && !strchr("nt", from[1]))
            *to++ = *from++;
        else if (is_escape) {
            *to++ = *++from == 'n' ? '\n' : '\t';
            continue;
        }
        *to++ = *from;
    }
    *to = '\0';
    int code =
        regcomp(compiled, plain, REG_EXTENDED | REG_NEWLINE | (ignores_case ? REG_ICASE : 0));
    free(plain);
    return code;
}

bool pattern_next(const regex_t *compiled, const char *text, size_t from,
                  struct pattern_match *match)
{
    size_t length = from > 0 && match->text == text ? match->length : strlen(text);
    *match = (struct pattern_match){text, length, {{(regoff_t)from, (regoff_t)length}}};
    return from <= length &&
           regexec(compiled, text, PATTERN_GROUPS, match->groups, REG_STARTEND) == 0;
}

size_t pattern_behind(const struct pattern_match *match)
{
    return (size_t)match->groups[0].rm_eo + (match->groups[0].rm_eo == match->groups[0].rm_so);
}

static void put(FILE *stream, const char *text, size_t length, bool is_glob)
{
    for (size_t i = 0; i < length; i++) {
        if (is_glob && strchr("*?[]\\{},", text[i]))
            fputc('\\', stream);
        fputc(text[i], stream);
    }
}

static const char *find_value(const json_t *values, const char *name, size_t length)
{
    char key[64];
    snprintf(key, sizeof key, "%.*s", (int)(length < sizeof key ? length : 0), name);
    return json_string_value(json_object_get(values, key));
}

static bool put_sum(FILE *stream, const char *terms, const json_t *values)
{
    long long sum = 0;
    for (int sign = 1;; sign = *terms++ == '-' ? -1 : 1) {
        size_t length = strspn(terms, NAME_LETTERS);
        bool is_number = isdigit((unsigned char)*terms);
        const char *value = is_number ? terms : find_value(values, terms, length);
        char *end;
        long long term = value ? strtoll(value, &end, 10) : 0;
        if (!value || end == value || (!is_number && *end) ||
            __builtin_mul_overflow(term, sign, &term) || __builtin_add_overflow(sum, term, &sum))
            return false;
        terms += length;
        if (*terms == '}')
            return fprintf(stream, "%lld", sum) > 0;
    }
}

static bool put_placeholder(FILE *stream, const char *name, size_t length, const json_t *values,
                            const struct pattern_match *match, bool is_glob)
{
    if (strspn(name, NAME_LETTERS) < length)
        return put_sum(stream, name, values);
    if (length == 1 && isdigit((unsigned char)*name) && match) {
        regmatch_t group = match->groups[*name - '0'];
        if (group.rm_so >= 0)
            put(stream, match->text + group.rm_so, (size_t)(group.rm_eo - group.rm_so), is_glob);
        return true;
    }
    const char *value = find_value(values, name, length);
    if (value)
        put(stream, value, strlen(value), is_glob);
    return value != NULL;
}

/* ${NAME} belongs to the code's own language, and {A,B} to a pattern of files. */
const char *pattern_fill(FILE *stream, const char *form, const json_t *values,
                         const struct pattern_match *match, bool is_glob)
{
    for (const char *at = form; *at; at++) {
        size_t length = *at == '{' ? strspn(at + 1, NAME_LETTERS "+-") : 0;
        if (length == 0 || at[1 + length] != '}' || (at > form && at[-1] == '$'))
            fputc(*at, stream);
        else if (put_placeholder(stream, at + 1, length, values, match, is_glob))
            at += 1 + length;
        else
            return at;
    }
    return NULL;
}
