/* step_line.c - see step_line.h. */
#include "launch/job_step/step_line.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/job_step.h"
#include "base/match.h"
#include "base/mounts.h"
#include "launch/job_step/line_options.h"

/* The variables that lead onward into the step's Pythons. */
#define OWN_VARIABLES                                                                              \
    "LD_PRELOAD," JOB_STEP_VARIABLE "," SCRIPT_ENTRY_VARIABLE "," SCRIPT_FILES_VARIABLE            \
    "," JOB_STEP_MOUNTS_VARIABLE

uint32_t step_line_find_command(const struct site_launcher *launcher, const struct texts *line)
{
    struct line_option option = {.end = 0};
    while (line_options_next(launcher, line, &option))
        ;
    return option.end;
}

/* A node's name counts where an address can begin. So a folder that is named after a node stays. */
static bool may_begin_name(const char *text, const char *at)
{
    return at == text || strchr(" \t\n=@,\"'", at[-1]) ||
           (at - text > 2 && !strncmp(at - 3, "://", 3));
}

/* Sites add a domain to a name, or letters for another network, as in node7-ib and node7i. */
static bool may_end_name(const char *end)
{
    bool ends_in_digit = isdigit((unsigned char)end[-1]);
    return *end != '/' && *end != '_' &&
           !(ends_in_digit ? isdigit((unsigned char)*end) : isalnum((unsigned char)*end));
}

/* Returns the pair of `renames` whose old name stands at `at`, or NULL. */
static const char *find_rename(const struct texts *renames, const char *text, const char *at)
{
    for (uint32_t i = 0; may_begin_name(text, at) && i < renames->count; i++) {
        size_t length = strcspn(renames->at[i], "=");
        if (length > 0 && !strncmp(at, renames->at[i], length) && may_end_name(at + length))
            return renames->at[i];
    }
    return NULL;
}

/* Adds the text with all names replaced at once, since one node may move to another's position. */
static void add_renamed(struct step_line *line, struct texts *list, const struct texts *renames,
                        const char *text)
{
    char *renamed = NULL;
    size_t size;
    FILE *stream = open_memstream(&renamed, &size);
    for (const char *at = text; stream && *at;) {
        const char *pair = renames ? find_rename(renames, text, at) : NULL;
        line->is_renamed |= pair != NULL;
        if (pair)
            fputs(strchr(pair, '=') + 1, stream);
        else
            fputc(*at, stream);
        at += pair ? strcspn(pair, "=") : 1;
    }
    if (stream && fclose(stream) == 0)
        texts_add(list, "%s", renamed);
    else
        list->lacks_memory = true;
    free(renamed);
}

const char *step_line_find_nodes(const struct site_launcher *launcher, const struct texts *line,
                                 bool *is_file)
{
    for (struct line_option option = {.end = 0}; line_options_next(launcher, line, &option);) {
        const char *word = line->at[option.first];
        *is_file = memchr(word, 'f', strcspn(word, "=")) != NULL;
        if (option.role == OPTION_NODES)
            return option.value;
    }
    return NULL;
}

static const char *find_given(const struct step_line_plan *plan, enum option_role role)
{
    return line_options_find(plan->launcher, plan->line, NULL, role);
}

/* Adds the launcher's option with that role, and returns false if it has none. `value` may be NULL.
 */
static bool add_option(const struct step_line_plan *plan, enum option_role role, const char *value,
                       struct texts *words)
{
    const struct launcher_option *row = site_launcher_option(plan->launcher, role);
    if (row)
        texts_add(words, "%.*s%s%s", (int)strcspn(row->names, " "), row->names, value ? "=" : "",
                  value ? value : "");
    return row != NULL;
}

/* Returns what has to stand before onward's variables in a list of exported ones, or NULL if the
 * list has all variables. */
static const char *kept_exports(const char *list)
{
    bool is_all = !strncasecmp(list, "ALL", 3) && (!list[3] || list[3] == ',');
    return is_all || strstr(list, ",ALL") ? NULL : strcasecmp(list, "NONE") ? list : "";
}

static void add_exports(const struct step_line_plan *plan, const char *given, struct texts *words)
{
    const char *kept = kept_exports(given);
    if (kept)
        texts_add(words, "%s=%s%s" OWN_VARIABLES,
                  site_launcher_option(plan->launcher, OPTION_EXPORT)->names, kept,
                  *kept ? "," : "");
    else
        add_option(plan, OPTION_EXPORT, given, words);
}

static bool is_of_host(const char *pair)
{
    static const char *const of_host[] = {"SLURM", "PBS_", "LSB_", "HOSTNAME=", "HOST=", NULL};
    return begins_with_any(pair, of_host);
}

static bool has_name(const struct texts *texts, const struct texts *names)
{
    for (uint32_t i = 0; i < texts->count; i++)
        for (const char *at = texts->at[i]; *at && !is_of_host(texts->at[i]); at++)
            if (find_rename(names, texts->at[i], at))
                return true;
    return false;
}

/* Returns 0 for a range or a suffix, too. */
static long find_count(const struct step_line_plan *plan, enum option_role role)
{
    const char *given = find_given(plan, role);
    return !given || given[strspn(given, "0123456789")] ? 0 : strtol(given, NULL, 10);
}

/* Slurm deals the nodes to a job's steps in turns, and onward's own steps take turns too. Returns
 * how many of the job's first nodes the step asks for, from its --relative on. A small step that
 * may run beside others gets only a node that it names. */
static long count_first_nodes(const struct step_line_plan *plan)
{
    long job_count = (long)plan->job_nodes->count, node_count = find_count(plan, OPTION_NODE_COUNT);
    if (plan->nodes || !site_launcher_option(plan->launcher, OPTION_RELATIVE) ||
        find_given(plan, OPTION_NODES) || find_given(plan, OPTION_PLACES) ||
        find_given(plan, OPTION_EXCLUDES) ||
        !line_options_allow_spares(plan->launcher, plan->line, plan->environment))
        return 0;
    node_count = find_count(plan, OPTION_TASK_COUNT) == 1 ? 1 : node_count;
    if (node_count >= job_count || find_count(plan, OPTION_RELATIVE) > job_count - node_count)
        return 0;
    if (2 * node_count > job_count || plan->is_alone || find_given(plan, OPTION_RELATIVE))
        return node_count;
    return node_count > 1 &&
           (has_name(plan->line, plan->renames) || has_name(plan->environment, plan->renames));
}

static void add_first_nodes(const struct step_line_plan *plan, struct texts *words)
{
    long count = count_first_nodes(plan), first = find_count(plan, OPTION_RELATIVE);
    char *list = NULL;
    size_t size;
    if (count == 0)
        return;
    FILE *stream = open_memstream(&list, &size);
    for (long i = 0; stream && i < count; i++)
        fprintf(stream, "%s%s", i > 0 ? "," : "", plan->job_nodes->at[first + i]);
    if (stream && fclose(stream) == 0)
        add_option(plan, OPTION_NODES, list, words);
    else
        words->lacks_memory = true;
    free(list);
}

/* onward's options come first, so that the user's win. The counts are needed once the batch system
 * has taken a node from the job, because the job's variables then ask for too much. */
static void add_own_options(const struct step_line_plan *plan, struct texts *words)
{
    if (plan->overlaps)
        add_option(plan, OPTION_OVERLAP, NULL, words);
    if (plan->overlaps && find_given(plan, OPTION_EXCLUSIVE))
        add_option(plan, OPTION_EXACT, NULL, words);
    if (plan->overlaps && !find_given(plan, OPTION_MEMORY) &&
        line_options_find(plan->launcher, plan->line, plan->environment, OPTION_CPU_MEMORY))
        add_option(plan, OPTION_MEMORY, "0", words);
    if (plan->is_again)
        add_option(plan, OPTION_OPEN_MODE, "append", words);
    add_first_nodes(plan, words);
    if (!plan->nodes || !add_option(plan, OPTION_NODES, NULL, words))
        return;
    texts_add(words, "%s", plan->nodes);
    if (add_option(plan, OPTION_NODE_COUNT, NULL, words))
        texts_add(words, "%u", plan->node_count);
    if (plan->task_count > 0 && (plan->is_shrunk || !find_given(plan, OPTION_TASK_COUNT)) &&
        add_option(plan, OPTION_TASK_COUNT, NULL, words))
        texts_add(words, "%u", plan->task_count);
}

/* Returns the user's mounts, or NULL if the launcher starts no container. */
static const char *find_mounts(const struct step_line_plan *plan)
{
    if (!line_options_find(plan->launcher, plan->line, plan->environment, OPTION_CONTAINER))
        return NULL;
    const char *mounts =
        line_options_find(plan->launcher, plan->line, plan->environment, OPTION_MOUNTS);
    return mounts ? mounts : "";
}

static void add_mounts(const struct step_line_plan *plan, const char *given, struct texts *words)
{
    char *list = NULL;
    size_t size, length;
    FILE *stream = open_memstream(&list, &size);
    if (stream)
        fputs(given, stream);
    for (const char *path = plan->mounts; stream && *path; path += length + (path[length] == ',')) {
        length = strcspn(path, ",");
        if (!mounts_show(given, path, length))
            fprintf(stream, "%s%.*s", ftell(stream) > 0 ? "," : "", (int)length, path);
    }
    if (stream && fclose(stream) == 0)
        add_option(plan, OPTION_MOUNTS, list, words);
    else
        words->lacks_memory = true;
    free(list);
}

static bool is_dropped(const struct step_line_plan *plan, enum option_role role)
{
    switch (role) {
    case OPTION_NODES:
    case OPTION_NODE_COUNT:
    case OPTION_PLACES:
    case OPTION_EXCLUDES:
        return plan->nodes != NULL;
    case OPTION_TASK_COUNT:
        return plan->is_shrunk;
    case OPTION_RELATIVE:
        return plan->nodes || count_first_nodes(plan) > 0;
    case OPTION_EXCLUSIVE:
    case OPTION_CPU_MEMORY:
        return plan->overlaps;
    case OPTION_OPEN_MODE:
    case OPTION_IMPATIENT:
        return plan->is_again;
    case OPTION_MOUNTS:
        return find_mounts(plan) != NULL;
    default:
        return false;
    }
}

static void add_given(const struct step_line_plan *plan, uint32_t first, uint32_t end,
                      struct step_line *line)
{
    for (uint32_t at = first; at < end; at++)
        add_renamed(line, &line->words, plan->nodes ? plan->renames : NULL, plan->line->at[at]);
}

static void build_words(const struct step_line_plan *plan, struct step_line *line)
{
    const struct texts *given = plan->line;
    struct line_option option = {.first = 1};
    texts_add(&line->words, "%s", given->at[0]);
    add_own_options(plan, &line->words);
    const char *mounts = find_mounts(plan);
    if (mounts)
        add_mounts(plan, mounts, &line->words);
    while (line_options_next(plan->launcher, given, &option)) {
        if (option.role == OPTION_EXPORT)
            add_exports(plan, option.value, &line->words);
        else if (!is_dropped(plan, option.role))
            add_given(plan, option.first, option.end, line);
        else if (option.letters_before > 0)
            texts_add(&line->words, "%.*s", 1 + option.letters_before, given->at[option.first]);
    }
    add_given(plan, option.first, given->count, line);
}

static void build_environment(const struct step_line_plan *plan, struct step_line *line)
{
    const struct site_launcher *launcher = plan->launcher;
    struct texts *environment = &line->environment;
    for (uint32_t i = 0; i < plan->environment->count; i++) {
        const char *pair = plan->environment->at[i];
        bool renames = plan->nodes && plan->renames_variables && !is_of_host(pair);
        add_renamed(line, environment, renames ? plan->renames : NULL, pair);
    }
    for (const char *const *name = launcher->node_variables; plan->nodes && *name; name++)
        texts_set(environment, *name, "%s", plan->healthy_nodes);
    const struct launcher_option *row = site_launcher_option(launcher, OPTION_EXPORT);
    for (int i = 0; row && row->variables[i]; i++) {
        const char *exports = texts_get(environment, row->variables[i]);
        const char *kept = exports ? kept_exports(exports) : NULL;
        if (kept)
            texts_set(environment, row->variables[i], "%s%s" OWN_VARIABLES, kept, *kept ? "," : "");
    }
    const char *preloaded = texts_get(environment, "LD_PRELOAD");
    texts_set(environment, "LD_PRELOAD", "%s%s%s", preloaded ? preloaded : "",
              preloaded && *preloaded ? ":" : "", plan->entry_library);
    texts_set(environment, JOB_STEP_VARIABLE, "%s", plan->folder);
    texts_set(environment, JOB_STEP_MOUNTS_VARIABLE, "%s", plan->mounts);
    texts_set(environment, SCRIPT_ENTRY_VARIABLE, "%s", plan->entry);
    texts_set(environment, SCRIPT_FILES_VARIABLE, "%s", plan->files_library);
}

bool step_line_build(const struct step_line_plan *plan, struct step_line *line)
{
    *line = (struct step_line){.is_renamed = false};
    build_words(plan, line);
    build_environment(plan, line);
    return !line->words.lacks_memory && !line->environment.lacks_memory;
}

void step_line_clear(struct step_line *line)
{
    texts_clear(&line->words);
    texts_clear(&line->environment);
}
