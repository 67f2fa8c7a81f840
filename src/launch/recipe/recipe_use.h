/* recipe_use.h - a recipe beside one line of a user: its values, its tests and its checks. */
#ifndef LAUNCH_RECIPE_USE_H
#define LAUNCH_RECIPE_USE_H

#include <glob.h>
#include <limits.h>
#include <sys/stat.h>

#include "base/error.h"
#include "launch/recipe/pattern.h"

/* The value `input` has this text if the code reads its standard input. */
#define RECIPE_STANDARD_INPUT "-"

struct recipe_use {
    char name[PATH_MAX]; /* or the absolute path, if the user has given one */
    char path[PATH_MAX];
    json_t *recipe; /* NULL: the line has none */
    char *const *words;
    uint32_t word_count, program; /* The code's own words begin at `program`. */
    char directory[PATH_MAX];     /* in which the code runs, or "" for onward's own */
    const char *stored_input;     /* see host/setup/stored_input.h; NULL: none */
    json_t *values;
    char *input, *bare_input; /* the text, and the same with blanks for comments; NULL: unread */
    json_t *origins; /* FILE:LINE for each line of that text; NULL: it is the user's file */
};

void recipe_use_clear(struct recipe_use *use);

/* Finds the values anew, and reads the input once. `given` has those that onward knows itself. */
void recipe_use_evaluate(struct recipe_use *use, json_t *given);
/* Returns the value, or NULL if it has none. */
const char *recipe_use_value(const struct recipe_use *use, const char *name);

/* Returns whether all tests hold. `tests` may be NULL. */
bool recipe_use_holds(const struct recipe_use *use, const json_t *tests);
/* Returns whether the item's key `if` holds. */
bool recipe_use_applies(const struct recipe_use *use, const json_t *item);
/* Returns whether the recipe has these tests, and all hold. */
bool recipe_use_says(const struct recipe_use *use, const char *key);
bool recipe_use_is_lammps(const struct recipe_use *use);
const char *recipe_use_name_input(const struct recipe_use *use);
/* Fails for an input that cannot be continued. Adds the texts of warnings to `warnings`. */
int recipe_use_check(const struct recipe_use *use, json_t *warnings, struct error *error);

/* Fills a form, as pattern_fill does. The caller frees the text. NULL: a value is missing. */
char *recipe_use_fill(const struct recipe_use *use, const char *form,
                      const struct pattern_match *match);
/* The same for a path, which is then right in onward's own directory. */
bool recipe_use_path(const struct recipe_use *use, const char *form,
                     const struct pattern_match *match, char path[PATH_MAX]);
/* Lists the files of a form with wildcards. The caller calls globfree either way. */
void recipe_use_glob(const struct recipe_use *use, const char *form, glob_t *found);

/* Returns false if memory runs out, since the recipe's reader has checked each expression. */
bool recipe_use_compile(const struct recipe_use *use, const json_t *expression, regex_t *compiled);
/* Returns a copy of the text with blanks for comments and carriage returns, or NULL. */
char *recipe_use_strip(const struct recipe_use *use, const char *text);
/* Returns a file's text, with blanks for zeros, or NULL. Unless end_bytes is 0, only that many
 * bytes of each end are read. */
char *recipe_use_read(const char *path, size_t end_bytes);

#endif
