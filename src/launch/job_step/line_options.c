/* line_options.c - see line_options.h. */
#include "launch/job_step/line_options.h"

#include <ctype.h>
#include <limits.h>

#include "base/match.h"
#include "launch/programs/find.h"

/* The launcher itself refuses an ambiguous abbreviation, so any match will do. */
static const struct launcher_option *find_row(const struct site_launcher *launcher,
                                              const char *name, size_t name_bytes)
{
    const struct launcher_option *abbreviated = NULL;
    for (const struct launcher_option *row = launcher->options; row && row->names; row++)
        for (const char *each = row->names; *each; each += strspn(each, " ")) {
            size_t length = strcspn(each, " ");
            if (length == name_bytes && !strncmp(each, name, name_bytes))
                return row;
            if (launcher->uses_getopt && length > name_bytes && !strncmp(each, name, name_bytes))
                abbreviated = row;
            each += length;
        }
    return abbreviated;
}

/* Returns the word's row, or NULL. Leaves the value NULL unless the word itself has one. */
static const struct launcher_option *read_word(const struct site_launcher *launcher,
                                               const char *word, struct line_option *option)
{
    size_t name_bytes = strcspn(word, "=");
    if (word[1] == '-' || !(launcher->uses_getopt || isdigit((unsigned char)word[2]))) {
        option->value = word[name_bytes] ? word + name_bytes + 1 : NULL;
        return find_row(launcher, word, name_bytes);
    }
    for (const char *letter = word + 1;; letter++, option->letters_before++) {
        const struct launcher_option *row = find_row(launcher, (char[]){'-', *letter}, 2);
        option->value = letter[1] ? letter + 1 : NULL;
        if (!row || row->values != VALUES_NONE || row->role != OPTION_KEPT || !option->value)
            return row;
    }
}

/* A plugin's option is in no table. It is taken to have the next word, unless that is a program. */
static uint32_t count_values(const struct launcher_option *row, const char *word, const char *next)
{
    char path[PATH_MAX];
    if (!row)
        return *next != '-' && !isdigit((unsigned char)word[strlen(word) - 1]) &&
               find_program(next, path, sizeof path, NULL) != ONWARD_OK;
    if (row->values == VALUES_TWO)
        return strchr(next, '=') ? 1 : 2;
    return row->values == VALUES_ONE;
}

bool line_options_next(const struct site_launcher *launcher, const struct texts *line,
                       struct line_option *option)
{
    uint32_t at = option->end > 0 ? option->end : 1;
    if (!launcher->rank_variable)
        return false;
    const char *word = at < line->count ? line->at[at] : "";
    bool is_divider = !strcmp(word, "--");
    *option = (struct line_option){.first = at, .end = at + is_divider};
    if (launcher->has_divider && at < line->count && !is_divider &&
        !find_row(launcher, word, strlen(word))) {
        *option = (struct line_option){.first = at, .end = at + 1, .value = ""};
        return true;
    }
    if (*word != '-' || !word[1] || is_divider)
        return false;
    const struct launcher_option *row = read_word(launcher, word, option);
    uint32_t left = line->count - at - 1;
    uint32_t values = option->value || left == 0 ? 0 : count_values(row, word, line->at[at + 1]);
    option->role = row ? row->role : OPTION_KEPT;
    option->end = at + 1 + (values < left ? values : left);
    if (!option->value)
        option->value = values > 0 ? line->at[at + 1] : "";
    return true;
}

const char *line_options_find(const struct site_launcher *launcher, const struct texts *line,
                              const struct texts *environment, enum option_role role)
{
    const struct launcher_option *row = site_launcher_option(launcher, role);
    const char *value = NULL;
    for (struct line_option option = {.end = 0}; line_options_next(launcher, line, &option);)
        value = option.role == role ? option.value : value;
    for (int i = 0; !value && row && environment && row->variables[i]; i++)
        value = texts_get(environment, row->variables[i]);
    return value;
}

/* A colon begins another part of a step of srun, with options and nodes of its own. */
bool line_options_allow_spares(const struct site_launcher *launcher, const struct texts *line,
                               const struct texts *environment)
{
    const char *order = line_options_find(launcher, line, environment, OPTION_ORDER);
    bool has_parts = site_launcher_option(launcher, OPTION_PINS) &&
                     is_one_of(":", (const char *const *)line->at);
    return site_launcher_option(launcher, OPTION_NODES) && !has_parts &&
           !line_options_find(launcher, line, environment, OPTION_PINS) &&
           !(order && begins_with(order, "arbitrary"));
}
