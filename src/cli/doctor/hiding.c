/* hiding.c - see hiding.h. */
#include "cli/doctor/hiding.h"

#include <ctype.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/grow.h"
#include "base/match.h"

/* A message may be cut short within a secret, so the secret's beginning is hidden too. */
enum { SECRET_BEGINNING = 8, MAX_GROUPS = 1024 };

#define WORD_ENDS " \t\n'\"`,;()"

static const struct {
    enum hidden_kind kind;
    const char *pattern;
} shapes[] = {
    {HIDDEN_PATH, "^[~/][^:" WORD_ENDS "]+"},
    {HIDDEN_ADDRESS, "^[^=" WORD_ENDS "]+(://|@)[^" WORD_ENDS "]+"}, /* a URL, or a login */
    {HIDDEN_ADDRESS, "^[0-9]{1,3}(\\.[0-9]{1,3}){3}"},
    {HIDDEN_ADDRESS, "^([0-9a-fA-F]{0,4}:){2,}[0-9a-fA-F]{1,4}"}, /* IPv6, or a network card's */
    {HIDDEN_ADDRESS, "^[a-z][a-z0-9-]*(\\.[a-z0-9-]+)+\\.[a-z]{2,}"},
    {HIDDEN_SECRET, "^[A-Za-z0-9]{28,}"}};

enum { SHAPE_COUNT = sizeof shapes / sizeof *shapes };

static void add_word(struct hiding *hiding, enum hidden_kind kind, const char *text, size_t length)
{
    for (uint32_t i = 0; i < hiding->count; i++)
        if (strlen(hiding->list[i].text) == length && !strncmp(hiding->list[i].text, text, length))
            return;
    struct hidden_word *grown = grow_by_one(hiding->list, hiding->count, sizeof *grown);
    char *copy = grown ? strndup(text, length) : NULL;
    hiding->list = grown ? grown : hiding->list;
    hiding->lacks_memory |= !copy;
    hiding->host_count += kind == HIDDEN_HOST;
    if (copy)
        grown[hiding->count++] = (struct hidden_word){copy, kind, hiding->host_count};
}

void hiding_add(struct hiding *hiding, enum hidden_kind kind, const char *text)
{
    static const char *const switches[] = {"true", "false", "yes", "no", "on", "off", "/", NULL};
    if (!text || is_one_of(text, switches))
        return;
    size_t length = strlen(text);
    if (length < 4 && (kind == HIDDEN_SECRET || strspn(text, "0123456789") == length))
        return;
    add_word(hiding, kind, text,
             kind == HIDDEN_HOST && isalpha((unsigned char)*text) ? strcspn(text, ".") : length);
}

static void add_variable(struct hiding *hiding, const char *pair)
{
    static const char *const secrets[] = {"TOKEN", "SECRET", "KEY",    "PASS",    "CRED",
                                          "AUTH",  "JWT",    "COOKIE", "PRIVATE", NULL};
    static const char *const names[] = {"USER",  "LOGNAME", "ACCOUNT", "PROJECT",   "GROUP",
                                        "QUEUE", "QOS",     "CLUSTER", "PARTITION", "RESERVATION",
                                        "HOST",  "NODE",    "JOBNAME", "JOB_NAME",  NULL};
    char name[256] = "";
    const char *equals = strchr(pair, '=');
    for (size_t i = 0; equals && pair + i < equals && i + 1 < sizeof name; i++)
        name[i] = (char)toupper((unsigned char)pair[i]);
    if (contains_any(name, secrets))
        hiding_add(hiding, HIDDEN_SECRET, equals + 1);
    else if (contains_any(name, names))
        hiding_add(hiding, HIDDEN_NAME, equals + 1);
}

void hiding_add_own(struct hiding *hiding)
{
    char text[PATH_MAX] = "";
    gid_t groups[MAX_GROUPS + 1] = {getgid()};
    if (gethostname(text, sizeof text - 1) == 0)
        hiding_add(hiding, HIDDEN_HOST, text);
    const struct passwd *user = getpwuid(getuid());
    hiding_add(hiding, HIDDEN_NAME, user ? user->pw_name : NULL);
    int more = getgroups(MAX_GROUPS, groups + 1);
    for (int i = more > 0 ? more : 0; i >= 0; i--) {
        const struct group *group = getgrgid(groups[i]);
        hiding_add(hiding, HIDDEN_NAME, group ? group->gr_name : NULL);
    }
    /* The shape of a path ends at a blank, which these two may have. */
    hiding_add(hiding, HIDDEN_PATH, getenv("HOME"));
    hiding_add(hiding, HIDDEN_PATH, getcwd(text, sizeof text));
    for (char **pair = environ; *pair; pair++)
        add_variable(hiding, *pair);
}

static bool is_in_word(char letter)
{
    return isalnum((unsigned char)letter) || (unsigned char)letter > 127;
}

/* Returns how many bytes at `at` belong to the word. A host takes its domain along, and a directory
 * the rest of its path. */
static size_t measure_word(const struct hidden_word *word, const char *at, bool begins_word)
{
    size_t same = 0;
    while (word->text[same] && word->text[same] == at[same])
        same++;
    bool is_whole = !word->text[same];
    if (word->kind == HIDDEN_SECRET)
        return is_whole || (same >= SECRET_BEGINNING && *at != '/') ? same : 0;
    if (!is_whole || !begins_word || is_in_word(at[same]))
        return 0;
    bool goes_on = word->kind == HIDDEN_PATH ||
                   (word->kind == HIDDEN_HOST && at[same] == '.' && is_in_word(at[same + 1]));
    return same + (goes_on ? strcspn(at + same, ":" WORD_ENDS) : 0);
}

static size_t measure_shape(const regex_t *shape, const char *at)
{
    static const char *const system_paths[] = {"/dev/shm", "/usr/bin/", "/usr/lib/", "/proc/",
                                               NULL};
    regmatch_t match;
    if (begins_with_any(at, system_paths) || regexec(shape, at, 1, &match, 0) != 0)
        return 0;
    return is_in_word(at[match.rm_eo]) ? 0 : (size_t)match.rm_eo;
}

/* Writes the label of the longest hidden text at `at`, or else one byte. Returns the bytes used. */
static size_t write_next(FILE *out, const struct hiding *hiding, const regex_t *compiled,
                         const char *at, bool begins_word)
{
    static const char *const labels[] = {[HIDDEN_NAME] = "name",
                                         [HIDDEN_HOST] = "host",
                                         [HIDDEN_PATH] = "path",
                                         [HIDDEN_ADDRESS] = "address",
                                         [HIDDEN_SECRET] = "secret"};
    struct hidden_word found = {.text = NULL};
    size_t longest = 0;
    for (uint32_t i = 0; i < hiding->count + (begins_word ? SHAPE_COUNT : 0); i++) {
        bool is_word = i < hiding->count;
        size_t length = is_word ? measure_word(&hiding->list[i], at, begins_word)
                                : measure_shape(&compiled[i - hiding->count], at);
        if (length <= longest)
            continue;
        longest = length;
        found = is_word ? hiding->list[i]
                        : (struct hidden_word){.kind = shapes[i - hiding->count].kind};
    }
    if (longest == 0)
        putc(*at, out);
    else if (found.kind == HIDDEN_HOST)
        fprintf(out, "<%s%u>", labels[found.kind], found.number);
    else
        fprintf(out, "<%s>", labels[found.kind]);
    return longest ? longest : 1;
}

char *hiding_apply(const struct hiding *hiding, const char *text)
{
    regex_t compiled[SHAPE_COUNT];
    char *result = NULL;
    size_t bytes;
    int count = 0;
    while (count < SHAPE_COUNT && !regcomp(&compiled[count], shapes[count].pattern, REG_EXTENDED))
        count++;
    FILE *out =
        count == SHAPE_COUNT && !hiding->lacks_memory ? open_memstream(&result, &bytes) : NULL;
    for (const char *at = text; out && *at;)
        at += write_next(out, hiding, compiled, at, at == text || !is_in_word(at[-1]));
    while (count > 0)
        regfree(&compiled[--count]);
    if (out && fclose(out) == 0)
        return result;
    free(result);
    return NULL;
}

void hiding_clear(struct hiding *hiding)
{
    for (uint32_t i = 0; i < hiding->count; i++)
        free(hiding->list[i].text);
    free(hiding->list);
    *hiding = (struct hiding){.list = NULL};
}
