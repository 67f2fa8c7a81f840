/* match.h - compares a text with a word, or with each word of a list that ends with NULL. */
#ifndef BASE_MATCH_H
#define BASE_MATCH_H

#include <stdbool.h>
#include <string.h>

static inline bool begins_with(const char *text, const char *beginning)
{
    return strncmp(text, beginning, strlen(beginning)) == 0;
}

/* The text must be longer than its ending, as the name of a file is. */
static inline bool ends_with(const char *text, const char *ending)
{
    size_t length = strlen(text), end = strlen(ending);
    return length > end && strcmp(text + length - end, ending) == 0;
}

static inline bool is_one_of(const char *text, const char *const *words)
{
    while (*words && strcmp(text, *words) != 0)
        words++;
    return *words != NULL;
}

static inline bool begins_with_any(const char *text, const char *const *beginnings)
{
    while (*beginnings && !begins_with(text, *beginnings))
        beginnings++;
    return *beginnings != NULL;
}

static inline bool contains_any(const char *text, const char *const *words)
{
    while (*words && !strstr(text, *words))
        words++;
    return *words != NULL;
}

#endif
