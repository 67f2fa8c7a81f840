/* pattern.h - the regular expressions and the placeholders of a recipe. Nothing here does I/O. */
#ifndef LAUNCH_RECIPE_PATTERN_H
#define LAUNCH_RECIPE_PATTERN_H

#include <jansson.h>
#include <regex.h>
#include <stdbool.h>
#include <stdio.h>

enum { PATTERN_GROUPS = 10 };

/* A place in a text at which an expression has matched. */
struct pattern_match {
    const char *text;
    size_t length; /* of the text */
    regmatch_t groups[PATTERN_GROUPS];
};

/* Compiles an extended expression of POSIX, in which \n and \t also count. Returns as regcomp. */
int pattern_compile(regex_t *compiled, const char *expression, bool ignores_case);
/* Finds the first match from the offset `from` on. Unless that is 0, `match` has an earlier match.
 */
bool pattern_next(const regex_t *compiled, const char *text, size_t from,
                  struct pattern_match *match);
/* Returns the offset from which the next match is sought. It may lie behind the text. */
size_t pattern_behind(const struct pattern_match *match);

/* Writes the form with each {NAME} replaced from `values`, each {1} to {9} from `match`, and each
 * {NAME-NAME+1} by that sum. `match` may be NULL. With is_glob, the values' wildcards are escaped.
 * Returns NULL, or the first placeholder that has no value. */
const char *pattern_fill(FILE *stream, const char *form, const json_t *values,
                         const struct pattern_match *match, bool is_glob);

#endif
