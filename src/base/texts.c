/* texts.c - see texts.h. */
#include "base/texts.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool append(struct texts *texts, char *text)
{
    char **grown = realloc(texts->at, (texts->count + 2) * sizeof *grown);
    texts->lacks_memory |= !grown;
    if (!grown)
        return false;
    texts->at = grown;
    grown[texts->count++] = text;
    grown[texts->count] = NULL;
    return true;
}

void texts_add(struct texts *texts, const char *format, ...)
{
    va_list arguments;
    char *text;
    va_start(arguments, format);
    if (vasprintf(&text, format, arguments) < 0)
        texts->lacks_memory = true;
    else if (!append(texts, text))
        free(text);
    va_end(arguments);
}

void texts_add_all(struct texts *texts, char *const *more)
{
    while (more && *more)
        texts_add(texts, "%s", *more++);
}

void texts_borrow(struct texts *texts, const char *text)
{
    texts->borrows = true;
    append(texts, (char *)text);
}

void texts_clear(struct texts *texts)
{
    for (uint32_t i = 0; !texts->borrows && i < texts->count; i++)
        free(texts->at[i]);
    free(texts->at);
    *texts = (struct texts){.at = NULL};
}

/* Returns texts->count if no text has that name. */
static uint32_t find(const struct texts *texts, const char *name)
{
    size_t length = strlen(name);
    uint32_t i = 0;
    while (i < texts->count && (strncmp(texts->at[i], name, length) || texts->at[i][length] != '='))
        i++;
    return i;
}

const char *texts_get(const struct texts *texts, const char *name)
{
    uint32_t i = find(texts, name);
    return i < texts->count ? texts->at[i] + strlen(name) + 1 : NULL;
}

/* The old value goes last, because the new one may be made of it. */
void texts_set(struct texts *texts, const char *name, const char *format, ...)
{
    va_list arguments;
    char *value;
    uint32_t old = find(texts, name), count = texts->count;
    va_start(arguments, format);
    bool has_value = vasprintf(&value, format, arguments) >= 0;
    va_end(arguments);
    texts->lacks_memory |= !has_value;
    if (!has_value)
        return;
    texts_add(texts, "%s=%s", name, value);
    free(value);
    if (old == count || texts->count == count)
        return;
    free(texts->at[old]);
    texts->at[old] = texts->at[--texts->count];
    texts->at[texts->count] = NULL;
}
