/* recipe_use.c - see recipe_use.h. */
#include "launch/recipe/recipe_use.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/words.h"
#include "host/setup/stored_input.h"
#include "launch/follow/event.h"
#include "store/inputs/content.h"

/* A test reads this much of each end of a file that the code has written. */
enum { TESTED_BYTES = 1 << 20, MOST_INPUT_BYTES = 1 << 30 };

void recipe_use_clear(struct recipe_use *use)
{
    json_decref(use->recipe);
    json_decref(use->values);
    free(use->input);
    free(use->bare_input);
    use->recipe = use->values = NULL;
    use->input = use->bare_input = NULL;
}

const char *recipe_use_value(const struct recipe_use *use, const char *name)
{
    return json_string_value(json_object_get(use->values, name));
}

/* ---- texts and paths ---- */

static char *fill(const struct recipe_use *use, const char *form, const struct pattern_match *match,
                  bool is_glob)
{
    char *text = NULL;
    size_t size;
    FILE *stream = open_memstream(&text, &size);
    bool is_filled = stream && !pattern_fill(stream, form, use->values, match, is_glob);
    if (stream && fclose(stream) == 0 && is_filled)
        return text;
    free(text);
    return NULL;
}

char *recipe_use_fill(const struct recipe_use *use, const char *form,
                      const struct pattern_match *match)
{
    return fill(use, form, match, false);
}

static bool place(const struct recipe_use *use, const char *form, const struct pattern_match *match,
                  bool is_glob, char path[PATH_MAX])
{
    char *text = fill(use, form, match, is_glob);
    struct pattern_match directory = {use->directory, 0, {{0, (regoff_t)strlen(use->directory)}}};
    bool is_moved = text && *text != '/' && *use->directory;
    char *before = fill(use, is_moved ? "{0}/" : "", &directory, is_glob);
    bool fits = text && before && snprintf(path, PATH_MAX, "%s%s", before, text) < PATH_MAX;
    free(before);
    free(text);
    return fits;
}

bool recipe_use_path(const struct recipe_use *use, const char *form,
                     const struct pattern_match *match, char path[PATH_MAX])
{
    return place(use, form, match, false, path);
}

void recipe_use_glob(const struct recipe_use *use, const char *form, glob_t *found)
{
    char pattern[PATH_MAX];
    *found = (glob_t){.gl_pathc = 0};
    if (place(use, form, NULL, true, pattern) && glob(pattern, GLOB_BRACE, NULL, found) != 0)
        found->gl_pathc = 0;
}

bool recipe_use_compile(const struct recipe_use *use, const json_t *expression, regex_t *compiled)
{
    return json_is_string(expression) &&
           pattern_compile(compiled, json_string_value(expression),
                           !strcmp(event_text(use->recipe, "ignore_case"), "true")) == 0;
}

char *recipe_use_strip(const struct recipe_use *use, const char *text)
{
    struct pattern_match match;
    regex_t comment;
    char *bare = strdup(text);
    if (!bare)
        return NULL;
    for (char *at = strchr(bare, '\r'); at; at = strchr(at, '\r'))
        *at = ' ';
    if (!recipe_use_compile(use, json_object_get(use->recipe, "comment"), &comment))
        return bare;
    for (size_t at = 0; pattern_next(&comment, bare, at, &match); at = pattern_behind(&match))
        memset(bare + match.groups[0].rm_so, ' ',
               (size_t)(match.groups[0].rm_eo - match.groups[0].rm_so));
    regfree(&comment);
    return bare;
}

/* Closes fd. */
static char *read_text(int fd, size_t end_bytes)
{
    char piece[4096], *text = NULL;
    size_t size, total = 0;
    struct stat status;
    FILE *stream = fd >= 0 && fstat(fd, &status) == 0 ? open_memstream(&text, &size) : NULL;
    ssize_t count = -1;
    bool skips = stream && end_bytes > 0 && (size_t)status.st_size > 2 * end_bytes + sizeof piece;
    while (stream && total < MOST_INPUT_BYTES && (count = read(fd, piece, sizeof piece)) > 0) {
        for (char *zero = piece; (zero = memchr(zero, '\0', (size_t)(piece + count - zero)));)
            *zero = ' ';
        total += fwrite(piece, 1, (size_t)count, stream);
        if (skips && total >= end_bytes)
            skips = lseek(fd, -(off_t)end_bytes, SEEK_END) < 0;
    }
    int reason = count > 0 ? EFBIG : errno;
    if (fd >= 0)
        close(fd);
    if (stream && fclose(stream) == 0 && count == 0)
        return text;
    free(text);
    errno = reason;
    return NULL;
}

char *recipe_use_read(const char *path, size_t end_bytes)
{
    return read_text(open(path, O_RDONLY | O_CLOEXEC), end_bytes);
}

static void read_input(struct recipe_use *use)
{
    char path[PATH_MAX];
    if (strcmp(recipe_use_value(use, "input"), RECIPE_STANDARD_INPUT) != 0)
        use->input = recipe_use_path(use, "{input}", NULL, path) ? recipe_use_read(path, 0) : NULL;
    else if (use->stored_input)
        use->input = read_text(stored_input_open(use->stored_input), 0);
    use->bare_input = use->input ? recipe_use_strip(use, use->input) : NULL;
}

/* ---- tests ---- */

/* With has_lines, each option begins a line. */
static char *join_line(const struct recipe_use *use, bool has_lines)
{
    char *text = NULL;
    size_t size;
    FILE *stream = open_memstream(&text, &size);
    for (uint32_t i = use->program; stream && i < use->word_count; i++) {
        const char *word = use->words[i];
        bool is_option = *word == '-' && !isdigit((unsigned char)word[1]);
        fprintf(stream, "%s%s", i == use->program ? "" : has_lines && is_option ? "\n" : " ", word);
    }
    if (stream)
        fclose(stream);
    return text;
}

static char *read_newest(const struct recipe_use *use, const char *form)
{
    glob_t found;
    struct stat status;
    const char *newest = NULL;
    json_int_t newest_ns = 0;
    recipe_use_glob(use, form, &found);
    for (size_t i = 0; i < found.gl_pathc; i++)
        if (stat(found.gl_pathv[i], &status) == 0 && content_time(&status) >= newest_ns) {
            newest = found.gl_pathv[i];
            newest_ns = content_time(&status);
        }
    char *text = newest ? recipe_use_read(newest, TESTED_BYTES) : NULL;
    globfree(&found);
    return text;
}

static bool is_of_input(const json_t *item)
{
    return !json_object_get(item, "in") || !strcmp(event_text(item, "in"), "input");
}

/* Returns the text that the item's key `in` names. *owned is to be freed. */
static const char *find_subject(const struct recipe_use *use, const json_t *item, char **owned)
{
    const char *in = event_text(item, "in");
    *owned = is_of_input(item) || *in == '$' ? NULL
             : !strcmp(in, "line")           ? join_line(use, false)
             : !strcmp(in, "options")        ? join_line(use, true)
                                             : read_newest(use, in);
    const char *text = is_of_input(item) ? use->bare_input : *in == '$' ? getenv(in + 1) : *owned;
    return text ? text : "";
}

static bool find(const struct recipe_use *use, const json_t *expression, const char *text,
                 struct pattern_match *match)
{
    regex_t compiled;
    if (!recipe_use_compile(use, expression, &compiled))
        return false;
    bool is_found = pattern_next(&compiled, text, 0, match);
    regfree(&compiled);
    return is_found;
}

static const char *skip_past_last(const struct recipe_use *use, const json_t *expression,
                                  const char *text)
{
    struct pattern_match match;
    regex_t compiled;
    regoff_t end = 0;
    if (!recipe_use_compile(use, expression, &compiled))
        return text;
    for (size_t at = 0; pattern_next(&compiled, text, at, &match); at = pattern_behind(&match))
        end = match.groups[0].rm_eo;
    regfree(&compiled);
    return text + end;
}

static bool fits_line(const regex_t *compiled, const char *text, size_t length)
{
    return regexec(compiled, text, 0, &(regmatch_t){0, (regoff_t)length}, REG_STARTEND) == 0;
}

/* Returns the first line that fits the test's `of` but not its `only`, or NULL. */
static const char *find_other_line(const struct recipe_use *use, const json_t *test,
                                   const char *text)
{
    regex_t only, of;
    if (!recipe_use_compile(use, json_object_get(test, "only"), &only))
        return NULL;
    bool chooses = recipe_use_compile(use, json_object_get(test, "of"), &of);
    for (size_t length; *text; text += length + (text[length] == '\n')) {
        length = strcspn(text, "\n");
        if (strspn(text, " \t") < length && (!chooses || fits_line(&of, text, length)) &&
            !fits_line(&only, text, length))
            break;
    }
    regfree(&only);
    if (chooses)
        regfree(&of);
    return *text ? text : NULL;
}

/* *offset receives the place of the line that is at fault, or -1. */
static bool passes(const struct recipe_use *use, const json_t *test, long *offset)
{
    struct pattern_match match;
    char *owned;
    const char *whole = find_subject(use, test, &owned);
    const char *rest = skip_past_last(use, json_object_get(test, "after"), whole);
    char *part = find(use, json_object_get(test, "before"), rest, &match)
                     ? strndup(rest, (size_t)match.groups[0].rm_so)
                     : NULL;
    const char *text = part ? part : rest;
    const char *fault = find(use, json_object_get(test, "lacks"), text, &match)
                            ? text + match.groups[0].rm_so
                            : find_other_line(use, test, text);
    const json_t *needed = json_object_get(test, "has");
    bool is_passed = !fault && (!needed || find(use, needed, text, &match));
    *offset = fault ? fault + strspn(fault, " \t\n") - text + (rest - whole) : -1;
    free(part);
    free(owned);
    return is_passed;
}

bool recipe_use_applies(const struct recipe_use *use, const json_t *item)
{
    return recipe_use_holds(use, json_object_get(item, "if"));
}

bool recipe_use_holds(const struct recipe_use *use, const json_t *tests)
{
    for (size_t i = 0; i < json_array_size(tests); i++)
        if (recipe_use_applies(use, json_array_get(tests, i)) &&
            !passes(use, json_array_get(tests, i), &(long){0}))
            return false;
    return true;
}

bool recipe_use_says(const struct recipe_use *use, const char *key)
{
    const json_t *tests = json_object_get(use->recipe, key);
    return tests && recipe_use_holds(use, tests);
}

bool recipe_use_is_lammps(const struct recipe_use *use)
{
    return !strcmp(event_text(use->recipe, "language"), "lammps");
}

const char *recipe_use_name_input(const struct recipe_use *use)
{
    const char *input = recipe_use_value(use, "input");
    return input && strcmp(input, RECIPE_STANDARD_INPUT) ? input : "standard input";
}

static void name_fault(const struct recipe_use *use, const json_t *check, long offset,
                       struct words *words)
{
    char *owned = NULL;
    bool is_input = is_of_input(check) && use->input;
    if (!is_input && (offset < 0 || strcmp(event_text(check, "in"), "options") != 0))
        return;
    const char *text = is_input ? use->input : find_subject(use, check, &owned), *line = text;
    size_t number = 0;
    for (const char *end; (end = strchr(line, '\n')) && end - text < offset; line = end + 1)
        number++;
    line += strspn(line, " \t");
    int length = (int)strcspn(line, "\r\n");
    if (offset < 0)
        words_add(words, "%.200s: ", recipe_use_name_input(use));
    else if (is_input && use->origins)
        words_add(words, "%s: ", json_string_value(json_array_get(use->origins, number)));
    else if (is_input)
        words_add(words, "%.200s:%zu: ", recipe_use_name_input(use), number + 1);
    if (offset >= 0)
        words_add(words, "`%.*s': ", length < 80 ? length : 80, line);
    free(owned);
}

int recipe_use_check(const struct recipe_use *use, json_t *warnings, struct error *error)
{
    char text[ERROR_TEXT_BYTES];
    const json_t *checks = json_object_get(use->recipe, "checks");
    const char *input = recipe_use_value(use, "input");
    long offset;
    if (input && !use->input)
        return error_set(error, ONWARD_ERR_INPUT, "%.300s: expected an input that can be read",
                         recipe_use_name_input(use));
    for (size_t i = 0; i < json_array_size(checks); i++) {
        const json_t *check = json_array_get(checks, i);
        if (!recipe_use_applies(use, check) || passes(use, check, &offset))
            continue;
        struct words words = words_start(text, sizeof text);
        name_fault(use, check, offset, &words);
        if (json_object_get(check, "or_refuse"))
            return error_set(error, ONWARD_ERR_INPUT, "%s%s", text, event_text(check, "or_refuse"));
        words_add(&words, "%s", event_text(check, "or_warn"));
        json_array_append_new(warnings, json_string_nocheck(text));
    }
    return ONWARD_OK;
}

/* ---- values ---- */

/* Returns the value of the last such option, in the next word or behind an equals sign. */
static const char *find_option(const struct recipe_use *use, const json_t *names)
{
    const char *value = NULL;
    for (uint32_t at = use->program + 1; at < use->word_count; at++)
        for (size_t i = 0; i < json_array_size(names); i++) {
            const char *name = json_string_value(json_array_get(names, i)), *word = use->words[at];
            size_t length = strlen(name);
            if (!strcmp(word, name) && at + 1 < use->word_count && *use->words[at + 1] != '-')
                value = use->words[at + 1];
            else if (!strncmp(word, name, length) && word[length] == '=')
                value = word + length + 1;
        }
    return value;
}

static char *try_choice(const struct recipe_use *use, const json_t *choice)
{
    struct pattern_match match;
    char *owned = NULL, *value = NULL;
    const json_t *option = json_object_get(choice, "option"), *has = json_object_get(choice, "has");
    const char *form = json_string_value(json_object_get(choice, "text"));
    const char *text = option ? find_option(use, option) : find_subject(use, choice, &owned);
    if (text && has && find(use, has, text, &match))
        value = recipe_use_fill(use, form ? form : "{1}", &match);
    if (text && !has) {
        regmatch_t all = {0, option ? (regoff_t)strlen(text) : 0};
        value =
            recipe_use_fill(use, form ? form : "{1}", &(struct pattern_match){text, 0, {all, all}});
    }
    free(owned);
    return value;
}

void recipe_use_evaluate(struct recipe_use *use, json_t *given)
{
    const char *name;
    const json_t *choices;
    json_decref(use->values);
    use->values = given ? json_copy(given) : json_object();
    json_object_foreach(json_object_get(use->recipe, "values"), name, choices)
    {
        char *value = NULL;
        for (size_t i = 0; !value && i < json_array_size(choices); i++)
            if (recipe_use_applies(use, json_array_get(choices, i)))
                value = try_choice(use, json_array_get(choices, i));
        if (value && json_object_set_new(use->values, name, json_string_nocheck(value)) == 0 &&
            !strcmp(name, "input") && !use->input)
            read_input(use);
        free(value);
    }
}
