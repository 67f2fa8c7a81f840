/* line_match.c - see line_match.h. A word is split into fields, as a shell and an option parser
 * would split it. Two fields match by the name before them, or if they differ only in passing
 * parts. */
#include "launch/batch/line_match.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/guess.h"
#include "base/match.h"

enum { FIELD_BYTES = 4096, NAME_BYTES = 64, STAMP_BYTES = 32, MOST_TRIALS = 256 };

/* A script takes its stamps soon after its start, or shortly before the line. */
enum { STAMP_WINDOW_S = 900, CLOCK_SKEW_S = 5 };

enum kind { KIND_ADDRESS = 1, KIND_LABEL = 2 };

static const char separators[] = " \t\n=;'\"&|()<>", digits[] = "0123456789";

/* The digits of a stamp. Single characters may stand between them. */
static const char *const stamp_formats[] = {
    "%Y%m%d%H%M%S", "%d%m%Y%H%M%S", "%m%d%Y%H%M%S", "%Y%m%d%H%M", "%y%m%d%H%M%S", "%d%m%Y%H%M",
    "%s",           "%Y%m%d%H",     "%y%m%d%H%M",   "%m%d%H%M%S", "%Y%m%d",       "%d%m%Y",
    "%m%d%Y",       "%m%d%H%M",     "%d%H%M%S",     "%y%m%d",     "%H%M%S",       NULL};

/* ---- passing parts: each function returns the length of the part at `at`, or 0 ---- */

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* Letters may follow a node's name, as in that of its InfiniBand address. */
static size_t measure_node(const struct line_origin *origin, const char *at, uint32_t *index)
{
    size_t longest = 0;
    for (uint32_t i = 0; i < origin->nodes.count; i++) {
        size_t length = strlen(origin->nodes.list[i].name);
        if (length > longest && !strncmp(at, origin->nodes.list[i].name, length) &&
            !is_digit(at[length])) {
            longest = length;
            *index = i;
        }
    }
    return longest;
}

static size_t measure_text(const char *text, const char *at)
{
    return begins_with(at, text) && !is_digit(at[strlen(text)]) ? strlen(text) : 0;
}

static size_t measure_host(const struct line_origin *origin, const char *at)
{
    int length = 0;
    if (is_digit(*at))
        (void)sscanf(at, "%*3[0-9].%*3[0-9].%*3[0-9].%*3[0-9]%n", &length);
    return length > 0 ? (size_t)length : measure_node(origin, at, &(uint32_t){0});
}

static size_t measure_node_list(const struct line_origin *origin, const char *at)
{
    return measure_text(origin->node_list, at);
}

/* A smaller number behind a colon counts slots or GPUs. */
static size_t measure_port(const struct line_origin *origin, const char *at)
{
    size_t length = *at == ':' ? strspn(at + 1, digits) : 0;
    (void)origin;
    return length == 4 || length == 5 ? length + 1 : 0;
}

static size_t measure_job(const struct line_origin *origin, const char *at)
{
    return measure_text(origin->job, at);
}

/* The outputs of uuidgen and mktemp. */
static size_t measure_random(const struct line_origin *origin, const char *at)
{
    int length = 0;
    (void)origin;
    if (strspn(at, "0123456789abcdef-") >= 36 && at[8] == '-' && at[13] == '-' && at[23] == '-')
        return 36;
    (void)sscanf(at, "tmp.%*10[0-9a-zA-Z]%n", &length);
    return length == 14 ? 14 : 0;
}

static bool shows_time(const char *stamp, const char *format, time_t first_s, time_t last_s)
{
    char text[STAMP_BYTES];
    struct tm parts = {0};
    for (time_t time_s = first_s; time_s <= last_s; time_s++)
        for (int is_utc = 0; is_utc < 2; is_utc++)
            if ((is_utc ? gmtime_r : localtime_r)(&time_s, &parts) &&
                strftime(text, sizeof text, format, &parts) && !strcmp(text, stamp))
                return true;
    return false;
}

static size_t measure_stamp_as(const struct line_origin *origin, const char *format, const char *at)
{
    char stamp[STAMP_BYTES] = "";
    struct tm parts;
    size_t count = strftime(stamp, sizeof stamp, format, localtime_r(&origin->line_s, &parts));
    const char *end = at;
    for (size_t i = 0; i < count; i++) {
        end += i > 0 && i % 2 == 0 && *end && !is_digit(*end);
        if (!is_digit(*end))
            return 0;
        stamp[i] = *end++;
    }
    if (tolower((unsigned char)format[strlen(format) - 1]) == 's') { /* A fraction may follow. */
        size_t dot = *end == '.', fraction = strspn(end + dot, digits);
        end += fraction > 0 && fraction % 3 == 0 ? dot + fraction : 0;
    }
    time_t first_s = origin->begin_s - CLOCK_SKEW_S, last_s = origin->line_s;
    time_t early_s = last_s - first_s > STAMP_WINDOW_S ? first_s + STAMP_WINDOW_S : last_s;
    time_t late_s = last_s - early_s > STAMP_WINDOW_S ? last_s - STAMP_WINDOW_S : early_s;
    bool is_shown = !is_digit(*end) && (shows_time(stamp, format, first_s, early_s) ||
                                        shows_time(stamp, format, late_s, last_s));
    return is_shown ? (size_t)(end - at) : 0;
}

static size_t measure_stamp(const struct line_origin *origin, const char *at)
{
    size_t length = 0;
    for (const char *const *format = stamp_formats; *format && !length && is_digit(*at); format++)
        length = measure_stamp_as(origin, *format, at);
    return length;
}

static const struct part {
    size_t (*measure)(const struct line_origin *origin, const char *at);
    enum kind kind;
    enum guess guess;
} parts[] = {{measure_node_list, KIND_ADDRESS, GUESS_ADDRESS},
             {measure_host, KIND_ADDRESS, GUESS_ADDRESS},
             {measure_port, KIND_ADDRESS, GUESS_PORT},
             {measure_stamp, KIND_LABEL, GUESS_TIME_STAMP},
             {measure_job, KIND_LABEL, GUESS_JOB_ID},
             {measure_random, KIND_LABEL, GUESS_RANDOM_NAME}};

/* ---- fields ---- */

static bool is_within_number(const char *field, const char *at)
{
    return at > field && is_digit(at[-1]) && is_digit(*at);
}

/* A node's name elsewhere, as in out/n3 or log-n3, labels a file. */
static bool may_be_address(const char *field, const char *at)
{
    return at == field || *at == ':' || strchr(",@", at[-1]) ||
           (at - field > 3 && begins_with(at - 3, "://"));
}

/* A number elsewhere is a setting, as in train[:1000]. A node's name may go on, as in n1-ib.site.
 */
static bool follows_host(const struct line_origin *origin, const char *field, const char *at)
{
    const char *name = at;
    while (name > field && (isalnum((unsigned char)name[-1]) || strchr(".-_", name[-1])))
        name--;
    return name < at && (measure_host(origin, name) > 0 || begins_with(name, "localhost:") ||
                         (name - field > 3 && begins_with(name - 3, "://")));
}

struct field_match {
    const struct line_origins *origins;
    const char *field; /* the old one */
    int trials;        /* bounds the search */
    unsigned kinds;    /* of the parts that differ */
    unsigned guesses;  /* a bit for each enum guess */
};

static bool match_parts(struct field_match *match, const char *was, const char *is)
{
    for (; strcmp(was, is) != 0; was++, is++) {
        for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
            if (is_within_number(match->field, was))
                break;
            if (!guess_is_allowed(parts[i].guess) ||
                (parts[i].guess == GUESS_PORT &&
                 !follows_host(&match->origins->was, match->field, was)))
                continue;
            size_t one = parts[i].measure(&match->origins->was, was);
            size_t other = one ? parts[i].measure(&match->origins->is, is) : 0;
            if (!other || (one == other && !strncmp(was, is, one)) ||
                match->trials++ >= MOST_TRIALS)
                continue;
            if (match_parts(match, was + one, is + other)) {
                match->kinds |= may_be_address(match->field, was) ? parts[i].kind : KIND_LABEL;
                match->guesses |= 1u << parts[i].guess;
                return true;
            }
        }
        if (*was != *is)
            return false;
    }
    return true;
}

/* `name` is an option or a variable, with a leading underscore. Returns 0 if it tells nothing. */
static unsigned kind_by_name(const char *name, const char *was, const char *is)
{
    static const char *const addresses[] = {
        "_rdzv_id=",     "_rdzv_endpoint=", "_master_addr=", "_master_ip=", "_main_process_ip=",
        "_init_method=", "_dist_url=",      "_nodelist=",    NULL};
    static const char *const labels[] = {"_run_id=", "_wandb_id=", "_wandb.id=", "_uuid=", NULL};
    bool are_numbers = !was[strspn(was, digits)] && !is[strspn(is, digits)];
    if (contains_any(name, addresses) || (are_numbers && strstr(name, "_port=")))
        return KIND_ADDRESS;
    /* A script may also number its runs. */
    return contains_any(name, labels) && (strlen(was) > 2 || strlen(is) > 2) ? KIND_LABEL : 0;
}

/* Returns the field for the ranks, or NULL. */
static const char *match_field(const struct line_origins *origins, const char *name,
                               const char *was, const char *is)
{
    struct field_match match = {
        origins, was, 0, guess_is_allowed(GUESS_OPTION_NAME) ? kind_by_name(name, was, is) : 0, 0};
    match.guesses = match.kinds ? 1u << GUESS_OPTION_NAME : 0;
    if (!*was || (!match.kinds && !match_parts(&match, was, is)))
        return origins->is_same && origins->is_same(origins, was, is) ? was : NULL;
    for (int id = 0; origins->notes_guesses && id < GUESS_COUNT; id++)
        if (match.guesses & 1u << id)
            guess(id, is);
    return match.kinds & KIND_LABEL && !(origins->is_gone && origins->is_gone(was, is)) ? was : is;
}

/* --master-port and MASTER_PORT both end with _master_port=. */
static void spell_name(const char *field, size_t length, char name[NAME_BYTES])
{
    snprintf(name, NAME_BYTES, "_%.*s=", length < NAME_BYTES - 3 ? (int)length : 0, field);
    for (char *c = name; *c; c++)
        *c = *c == '-' ? '_' : (char)tolower((unsigned char)*c);
}

static bool match_fields(const struct line_origins *origins, char name[NAME_BYTES], const char *was,
                         const char *is, FILE *word)
{
    char old[FIELD_BYTES], new[FIELD_BYTES];
    while (*was || *is) {
        size_t gap = strspn(was, separators);
        if (gap != strspn(is, separators) || strncmp(was, is, gap) != 0)
            return false;
        fwrite(is, 1, gap, word);
        size_t one = strcspn(was += gap, separators), other = strcspn(is += gap, separators);
        if (one == other && !strncmp(was, is, one)) {
            fwrite(is, 1, one, word);
        } else {
            snprintf(old, sizeof old, "%.*s", (int)one, was);
            snprintf(new, sizeof new, "%.*s", (int)other, is);
            bool fits = one < FIELD_BYTES && other > 0 && other < FIELD_BYTES;
            const char *field = fits ? match_field(origins, name, old, new) : NULL;
            if (!field)
                return false;
            fputs(field, word);
        }
        spell_name(is, other, name);
        was += one;
        is += other;
    }
    return true;
}

char *line_match_word(const struct line_origins *origins, const char *before, const char *was,
                      const char *is)
{
    char name[NAME_BYTES], *text = NULL;
    size_t size;
    FILE *word = open_memstream(&text, &size);
    if (!word)
        return NULL;
    spell_name(before, strlen(before), name);
    bool matches = match_fields(origins, name, was, is, word);
    if (fclose(word) == 0 && matches)
        return text;
    free(text);
    return NULL;
}

char *line_move_word(const struct line_origins *origins, const char *was)
{
    const struct hosts *nodes = &origins->is.nodes;
    char *text = NULL;
    size_t size;
    FILE *word = open_memstream(&text, &size);
    if (!word)
        return NULL;
    for (const char *field = was, *at = was; *at;) {
        uint32_t index = 0;
        bool may_be = nodes->count > 0 && may_be_address(field, at);
        size_t list =
            may_be && origins->was.nodes.count > 1 ? measure_node_list(&origins->was, at) : 0;
        size_t node = may_be ? measure_node(&origins->was, at, &index) : 0;
        if (list > 0 || (node > 0 && at[node] != '/')) {
            fputs(list ? origins->is.node_list : nodes->list[index % nodes->count].name, word);
            at += list ? list : node;
        } else {
            field = strchr(separators, *at) ? at + 1 : field;
            putc(*at++, word);
        }
    }
    if (fclose(word) == 0)
        return text;
    free(text);
    return NULL;
}

void line_list_labels(const char *kept, const char *is,
                      void (*take)(void *context, const char *kept, const char *is), void *context)
{
    char old[FIELD_BYTES], new[FIELD_BYTES];
    while (*kept && *is) {
        size_t one = strcspn(kept, separators), other = strcspn(is, separators);
        snprintf(old, sizeof old, "%.*s", (int)one, kept);
        snprintf(new, sizeof new, "%.*s", (int)other, is);
        if (other > 0 && other < FIELD_BYTES && strcmp(old, new) != 0)
            take(context, old, new);
        kept += one + strspn(kept + one, separators);
        is += other + strspn(is + other, separators);
    }
}

char *line_replace_label(const char *word, const char *is, const char *kept)
{
    char *text = NULL;
    size_t size, length = strlen(is);
    FILE *stream = open_memstream(&text, &size);
    if (!stream)
        return NULL;
    for (const char *at = word; *at;) {
        bool is_label = length > 0 && (at == word || at[-1] == '/' || strchr(separators, at[-1])) &&
                        begins_with(at, is) &&
                        (at[length] == '/' || strchr(separators, at[length]));
        fwrite(is_label ? kept : at, 1, is_label ? strlen(kept) : 1, stream);
        at += is_label ? length : 1;
    }
    if (fclose(stream) == 0)
        return text;
    free(text);
    return NULL;
}

bool line_has_stamp(const struct line_origin *origin, const char *text)
{
    for (const char *at = text; *at; at++)
        if (!is_within_number(text, at) && measure_stamp(origin, at) > 0)
            return true;
    return false;
}
