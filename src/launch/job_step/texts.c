/* texts.c - see texts.h. */
#include "launch/job_step/texts.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "host/keeper/channel.h"

void texts_add(struct texts *texts, const char *format, ...)
{
    va_list arguments;
    char **grown = realloc(texts->at, (texts->count + 2) * sizeof *grown);
    va_start(arguments, format);
    bool has_text = grown && vasprintf(&grown[texts->count], format, arguments) >= 0;
    va_end(arguments);
    texts->lacks_memory |= !has_text;
    if (!grown)
        return;
    texts->at = grown;
    texts->count += has_text;
    grown[texts->count] = NULL;
}

void texts_clear(struct texts *texts)
{
    for (uint32_t i = 0; i < texts->count; i++)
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

json_t *texts_encode(const struct texts *texts)
{
    json_t *array = json_array();
    for (uint32_t i = 0; i < texts->count; i++)
        json_array_append_new(array, channel_encode(texts->at[i], strlen(texts->at[i])));
    return array;
}

struct texts texts_decode(const json_t *array)
{
    struct texts texts = {.at = NULL};
    for (size_t i = 0; i < json_array_size(array); i++) {
        char *text = channel_decode(json_array_get(array, i), NULL);
        texts.lacks_memory |= !text;
        if (text)
            texts_add(&texts, "%s", text);
        free(text);
    }
    return texts;
}
