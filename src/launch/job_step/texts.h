/* texts.h - a list of texts that grows, such as a command or an environment. */
#ifndef LAUNCH_JOB_STEP_TEXTS_H
#define LAUNCH_JOB_STEP_TEXTS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* A zeroed struct is an empty list. The list owns its texts, and ends with NULL once it has one. */
struct texts {
    char **at;
    uint32_t count;
    bool lacks_memory; /* A text is missing, which the owner checks once at the end. */
};

void texts_add(struct texts *texts, const char *format, ...) __attribute__((format(printf, 2, 3)));
void texts_clear(struct texts *texts);

/* These two treat the texts as NAME=VALUE. texts_get returns the value, or NULL. */
const char *texts_get(const struct texts *texts, const char *name);
void texts_set(struct texts *texts, const char *name, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* The texts as an array of JSON, which carries any bytes, and back. */
json_t *texts_encode(const struct texts *texts);
struct texts texts_decode(const json_t *array);

#endif
