/* texts.h - a list of texts that grows, such as a command or an environment. */
#ifndef BASE_TEXTS_H
#define BASE_TEXTS_H

#include <stdbool.h>
#include <stdint.h>

/* A zeroed struct is an empty list. The list ends with NULL once it has a text. */
struct texts {
    char **at;
    uint32_t count;
    bool borrows;
    bool lacks_memory; /* A text is missing, which the owner checks once at the end. */
};

/* A list either owns copies of all its texts, by the first two calls, or borrows all of them. */
void texts_add(struct texts *texts, const char *format, ...) __attribute__((format(printf, 2, 3)));
void texts_add_all(struct texts *texts, char *const *more); /* `more` ends with NULL. */
void texts_borrow(struct texts *texts, const char *text);
void texts_clear(struct texts *texts);

static inline bool texts_are_whole(const struct texts *texts)
{
    return texts->count > 0 && !texts->lacks_memory;
}

/* These two treat the texts as NAME=VALUE. texts_get returns the value, or NULL. */
const char *texts_get(const struct texts *texts, const char *name);
void texts_set(struct texts *texts, const char *name, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
