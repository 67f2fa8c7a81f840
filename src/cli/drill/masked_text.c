/* masked_text.c - see masked_text.h. */
#include "cli/drill/masked_text.h"

#include <ctype.h>
#include <fnmatch.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/io/hash.h"

enum { WORDS_BEFORE = 4, NEARBY_LINES = 3, COARSE_DIGITS = 3, KEY_BYTES = 24 };

struct word {
    const char *text;
    size_t length;
    bool is_number;
};

/* Returns the length of a number such as 12,345, or 0. A row of CSV has no blank before it. */
static size_t grouped_length(const char *blanks, const char *at)
{
    static const char digits[] = "0123456789";
    size_t first = strspn(at, digits), length = first;
    while (at[length] == ',' && strspn(at + length + 1, digits) == 3)
        length += 4;
    return at > blanks && first >= 1 && first <= 3 && length > first ? length : 0;
}

/* A word is a run of letters, digits and the signs of a number, or one other character. */
static bool next_word(const char **rest, struct word *word)
{
    const char *at = *rest + strspn(*rest, " \t\r\n");
    size_t grouped = grouped_length(*rest, at);
    *word = (struct word){.text = at, .is_number = grouped > 0};
    at += grouped;
    while (isalnum((unsigned char)*at) || (*at && strchr(".+-_", *at)))
        word->is_number |= isdigit((unsigned char)*at++) != 0;
    *rest = at == word->text && *at ? at + 1 : at;
    word->length = (size_t)(*rest - word->text);
    return word->length > 0;
}

static bool matches(const struct word *word, const char *pattern)
{
    char text[32];
    snprintf(text, sizeof text, "%.*s", (int)word->length, word->text);
    return fnmatch(pattern, text, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

/* The plain word "time" is left to the twin, since simulations print their own time. */
static bool is_measure(const struct word *word)
{
    return isalpha((unsigned char)*word->text) && strchr("wecrtgmdWECRTGMD", *word->text) &&
           matches(word,
                   "@(wall*|elapsed*|cpu*|runtime|took|timer*|timing*|grind|memory|rss|date)");
}

static bool is_unit(const char *rest)
{
    struct word word;
    return next_word(&rest, &word) && !word.is_number &&
           matches(&word, "@(?([mun])s|?([mu])sec?(s|ond|onds)|?([kmg])flop?(s)|[kmg]?(i)b)?(.)");
}

static uint64_t mix(uint64_t hash, const void *bytes, size_t size)
{
    uint64_t pair[] = {hash, XXH3_64bits(bytes, size)};
    return XXH3_64bits(pair, sizeof pair);
}

static uint64_t shape_of(const char *line)
{
    uint64_t hash = 0;
    for (struct word word; next_word(&line, &word);)
        hash = word.is_number ? mix(hash, "0", 1) : mix(hash, word.text, word.length);
    return hash;
}

/* The tables are JSON objects, which hold a sum for each hash. Returns the new sum. */
static uint64_t add(json_t *table, uint64_t hash, uint64_t amount)
{
    char key[KEY_BYTES];
    snprintf(key, sizeof key, "%llx", (unsigned long long)hash);
    uint64_t sum = (uint64_t)json_integer_value(json_object_get(table, key)) + amount;
    if (amount != 0)
        json_object_set_new_nocheck(table, key, json_integer((json_int_t)sum));
    return sum;
}

struct comparison {
    json_t *places; /* the sum is not 0 where the numbers of the twins differ */
    json_t *lines;  /* how often each masked line is expected, less how often it was got */
    json_t *fine;   /* places that have a whole number, or one with many digits */
    json_t *timed;  /* shapes of the lines around one whose numbers differ in the twins */
    uint64_t recent[NEARBY_LINES]; /* shapes */
    long line_count, timed_until;
    bool may_repeat;
    struct text_difference found;
};

static void add_numbers(struct comparison *comparison, const char *line, int sign)
{
    uint64_t place = shape_of(line);
    for (struct word word; next_word(&line, &word); place++)
        if (word.is_number)
            add(comparison->places, place, (uint64_t)sign * mix(0, word.text, word.length));
}

static bool is_coarse(const struct word *word)
{
    size_t digits = 0;
    for (size_t i = 0; i < word->length && !isalpha((unsigned char)word->text[i]); i++)
        digits += isdigit((unsigned char)word->text[i]) && (digits > 0 || word->text[i] != '0');
    return digits <= COARSE_DIGITS && memchr(word->text, '.', word->length - 1);
}

/* In a table of times, a short one is often equal in the twins by chance. */
static void find_timed(struct comparison *comparison, const char *line, int sign)
{
    uint64_t shape = shape_of(line), place = shape;
    bool has_number = false, has_fine = false, differs = false;
    (void)sign;
    for (struct word word; next_word(&line, &word); place++) {
        has_number |= word.is_number;
        differs |= word.is_number && add(comparison->places, place, 0) != 0;
        if (word.is_number && !is_coarse(&word))
            has_fine = add(comparison->fine, place, 1) != 0;
    }
    if (!has_number)
        return;
    for (int i = 0; differs && i < NEARBY_LINES; i++)
        add(comparison->timed, comparison->recent[i], 1);
    if (differs || (!has_fine && comparison->line_count < comparison->timed_until))
        comparison->timed_until = comparison->line_count + 1 + NEARBY_LINES;
    if (comparison->line_count < comparison->timed_until)
        add(comparison->timed, shape, 1);
    comparison->recent[comparison->line_count++ % NEARBY_LINES] = shape;
}

static uint64_t masked(const struct comparison *comparison, const char *line, long *numbers)
{
    uint64_t place = shape_of(line), hash = place;
    int since_measure = WORDS_BEFORE;
    bool is_timed = add(comparison->timed, place, 0) != 0;
    for (struct word word; next_word(&line, &word); place++) {
        if (word.is_number && since_measure >= WORDS_BEFORE && !is_unit(line) &&
            add(comparison->places, place, 0) == 0 &&
            (!is_timed || add(comparison->fine, place, 0) != 0)) {
            hash = mix(hash, word.text, word.length);
            ++*numbers;
        }
        since_measure = word.is_number ? WORDS_BEFORE
                        : is_measure(&word)
                            ? 0
                            : since_measure + (isalpha((unsigned char)*word.text) != 0);
    }
    return hash;
}

static void count_line(struct comparison *comparison, const char *line, int sign)
{
    long numbers = 0;
    uint64_t hash = masked(comparison, line, &numbers);
    comparison->found.numbers += sign > 0 ? numbers : 0;
    if (!comparison->may_repeat)
        add(comparison->lines, hash, (uint64_t)sign);
    else
        add(comparison->lines, hash, (sign > 0) - add(comparison->lines, hash, 0));
}

static void find_line(struct comparison *comparison, const char *line, int sign)
{
    struct text_difference *found = &comparison->found;
    long numbers = 0;
    uint64_t hash = masked(comparison, line, &numbers);
    if ((int64_t)add(comparison->lines, hash, 0) * sign <= 0)
        return;
    add(comparison->lines, hash, (uint64_t)-sign);
    if (found->missing + found->extra == 0)
        snprintf(found->line, sizeof found->line, "%.*s", (int)strcspn(line, "\n"), line);
    ++*(sign > 0 ? &found->missing : &found->extra);
}

/* A file that cannot be read has no lines. */
static void each_line(struct comparison *comparison, const char *path, int sign,
                      void (*visit)(struct comparison *, const char *, int))
{
    char *line = NULL;
    size_t room = 0;
    FILE *file = fopen(path, "re");
    while (file && getline(&line, &room, file) >= 0)
        visit(comparison, line, sign);
    if (file)
        fclose(file);
    free(line);
}

struct text_difference masked_text_compare(const char *expected, const char *twin, const char *got,
                                           bool may_repeat)
{
    struct comparison comparison = {.places = json_object(),
                                    .lines = json_object(),
                                    .fine = json_object(),
                                    .timed = json_object(),
                                    .may_repeat = may_repeat};
    if (twin) {
        each_line(&comparison, expected, 1, add_numbers);
        each_line(&comparison, twin, -1, add_numbers);
        each_line(&comparison, expected, 1, find_timed);
    }
    each_line(&comparison, expected, 1, count_line);
    each_line(&comparison, got, -1, count_line);
    each_line(&comparison, expected, 1, find_line);
    each_line(&comparison, got, -1, find_line);
    json_decref(comparison.places);
    json_decref(comparison.lines);
    json_decref(comparison.fine);
    json_decref(comparison.timed);
    return comparison.found;
}
