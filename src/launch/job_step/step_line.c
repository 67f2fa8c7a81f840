/* step_line.c - see step_line.h. */
#include "launch/job_step/step_line.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/job_step.h"
#include "base/match.h"
#include "base/mounts.h"
#include "launch/programs/find.h"

/* The variables that lead onward into the step's Pythons. */
#define OWN_VARIABLES                                                                              \
    "LD_PRELOAD," JOB_STEP_VARIABLE "," SCRIPT_ENTRY_VARIABLE "," SCRIPT_FILES_VARIABLE            \
    "," JOB_STEP_MOUNTS_VARIABLE

uint32_t step_line_find_command(const struct site_launcher *launcher, const struct texts *line)
{
    char path[PATH_MAX];
    bool may_be_value = false;
    uint32_t at = launcher->rank_variable ? 1 : 0;
    for (; launcher->rank_variable && at < line->count; at++) {
        const char *word = line->at[at];
        bool is_option = *word == '-';
        if (launcher->pair_options && is_one_of(word, launcher->pair_options) &&
            at + 2 < line->count && !strchr(line->at[at + 1], '=')) {
            at += 2;
            may_be_value = false;
            continue;
        }
        if (!is_option &&
            (!may_be_value || find_program(word, path, sizeof path, NULL) == ONWARD_OK))
            break;
        may_be_value = is_option && !strchr(word, '=') &&
                       !isdigit((unsigned char)word[strlen(word) - 1]) &&
                       !(launcher->flags && is_one_of(word, launcher->flags));
    }
    return at;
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

/* Returns the value of the option `name` in the word at *at, and moves *at to the value's word.
 * Returns NULL for another option. */
static const char *take_value(const struct texts *line, uint32_t *at, const char *name)
{
    const char *word = line->at[*at], *rest = word + (name ? strlen(name) : 0);
    if (!name || !begins_with(word, name))
        return NULL;
    if (!*rest)
        return *at + 1 < line->count ? line->at[++*at] : NULL;
    return *rest == '=' ? rest + 1 : strlen(name) == 2 ? rest : NULL;
}

static bool take_any(const struct texts *line, uint32_t *at, const char *const *names)
{
    for (const char *const *name = names; name && *name; name++)
        if (take_value(line, at, *name))
            return true;
    return false;
}

const char *step_line_find_nodes(const struct site_launcher *launcher, const struct texts *line,
                                 bool *is_file)
{
    uint32_t command = step_line_find_command(launcher, line);
    for (uint32_t at = 1; at < command; at++) {
        for (const char *const *name = launcher->nodes_options; name && *name; name++) {
            const char *value = take_value(line, &at, *name);
            *is_file = strchr(*name, 'f') != NULL;
            if (value)
                return value;
        }
    }
    return NULL;
}

/* Returns what has to stand before onward's variables in a list of exported ones, or NULL if the
 * list has all variables. */
static const char *kept_exports(const char *list)
{
    bool is_all = !strncasecmp(list, "ALL", 3) && (!list[3] || list[3] == ',');
    return is_all || strstr(list, ",ALL") ? NULL : strcasecmp(list, "NONE") ? list : "";
}

static void add_count(const struct step_line_plan *plan, const char *const *options, uint32_t count,
                      struct texts *words)
{
    uint32_t command = step_line_find_command(plan->launcher, plan->line);
    for (uint32_t at = 1; at < command; at++)
        count = take_any(plan->line, &at, options) ? 0 : count;
    if (!options || count == 0)
        return;
    texts_add(words, "%s", options[0]);
    texts_add(words, "%u", count);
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

/* Slurm deals the nodes to a job's steps in turns, and onward's own steps take turns too. Returns
 * how many of the job's first nodes the step asks for. A step on most of the nodes gets those that
 * it would get without onward. A smaller one may run beside others, and gets only a node that it
 * names. */
static long count_first_nodes(const struct step_line_plan *plan)
{
    const struct site_launcher *launcher = plan->launcher;
    uint32_t command = step_line_find_command(launcher, plan->line);
    long node_count = 0;
    if (plan->nodes || !launcher->placing_options || plan->job_nodes->count == 0 ||
        texts_get(plan->environment, "SLURM_HOSTFILE"))
        return 0;
    for (uint32_t at = 1; at < command; at++) {
        if (take_any(plan->line, &at, launcher->nodes_options) ||
            take_any(plan->line, &at, launcher->placing_options))
            return 0;
        for (const char *const *name = launcher->node_count_options; *name; name++) {
            const char *value = take_value(plan->line, &at, *name);
            if (value) /* A range or a suffix leaves the choice to the launcher. */
                node_count = value[strspn(value, "0123456789")] ? 0 : strtol(value, NULL, 10);
        }
    }
    if (node_count >= (long)plan->job_nodes->count)
        return 0;
    if (2 * node_count > (long)plan->job_nodes->count)
        return node_count;
    return node_count > 1 &&
           (has_name(plan->line, plan->renames) || has_name(plan->environment, plan->renames));
}

static void add_first_nodes(const struct step_line_plan *plan, struct texts *words)
{
    long count = count_first_nodes(plan);
    char *list = NULL;
    size_t size;
    if (count == 0)
        return;
    FILE *stream = open_memstream(&list, &size);
    for (long i = 0; stream && i < count; i++)
        fprintf(stream, "%s%s", i > 0 ? "," : "", plan->job_nodes->at[i]);
    if (stream && fclose(stream) == 0)
        texts_add(words, "%s=%s", plan->launcher->nodes_options[0], list);
    else
        words->lacks_memory = true;
    free(list);
}

/* onward's options come first, so that the user's win. The counts are needed once the batch system
 * has taken a node from the job, because the job's variables then ask for too much. */
static void add_own_options(const struct step_line_plan *plan, struct texts *words)
{
    const struct site_launcher *launcher = plan->launcher;
    for (const char *const *each = launcher->again_options; plan->is_again && each && *each; each++)
        texts_add(words, "%s", *each);
    add_first_nodes(plan, words);
    if (!plan->nodes || !launcher->nodes_options)
        return;
    texts_add(words, "%s", launcher->nodes_options[0]);
    texts_add(words, "%s", plan->nodes);
    add_count(plan, launcher->node_count_options, plan->node_count, words);
    add_count(plan, launcher->task_count_options, plan->task_count, words);
}

/* Returns the user's mounts, or NULL if the launcher starts no container. The last option counts.
 */
static const char *find_mounts(const struct step_line_plan *plan, uint32_t command)
{
    const struct site_launcher *launcher = plan->launcher;
    bool has_container = false;
    if (!launcher->mounts_option)
        return NULL;
    const char *mounts = texts_get(plan->environment, launcher->mounts_variable);
    for (const char *const *name = launcher->container_variables; *name; name++)
        has_container |= texts_get(plan->environment, *name) != NULL;
    for (uint32_t at = 1; at < command; at++) {
        const char *given = take_value(plan->line, &at, launcher->mounts_option);
        mounts = given ? given : mounts;
        has_container |= take_any(plan->line, &at, launcher->container_options);
    }
    return !has_container ? NULL : mounts ? mounts : "";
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
        texts_add(words, "%s=%s", plan->launcher->mounts_option, list);
    else
        words->lacks_memory = true;
    free(list);
}

static void build_words(const struct step_line_plan *plan, struct step_line *line)
{
    const struct site_launcher *launcher = plan->launcher;
    const struct texts *given = plan->line;
    uint32_t command = step_line_find_command(launcher, given);
    texts_add(&line->words, "%s", given->at[0]);
    add_own_options(plan, &line->words);
    const char *mounts = find_mounts(plan, command);
    if (mounts)
        add_mounts(plan, mounts, &line->words);
    for (uint32_t at = 1; at < given->count; at++) {
        if (at < command && ((plan->nodes && take_any(given, &at, launcher->nodes_options)) ||
                             (mounts && take_value(given, &at, launcher->mounts_option))))
            continue;
        const char *exports = at < command ? take_value(given, &at, launcher->export_option) : NULL;
        const char *kept = exports ? kept_exports(exports) : NULL;
        if (kept)
            texts_add(&line->words, "%s=%s%s" OWN_VARIABLES, launcher->export_option, kept,
                      *kept ? "," : "");
        else if (exports)
            texts_add(&line->words, "%s=%s", launcher->export_option, exports);
        else
            add_renamed(line, &line->words, plan->nodes ? plan->renames : NULL, given->at[at]);
    }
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
    for (const char *const *name = launcher->node_variables; plan->nodes && name && *name; name++)
        texts_set(environment, *name, "%s", plan->healthy_nodes);
    const char *exports =
        launcher->export_variable ? texts_get(environment, launcher->export_variable) : NULL;
    const char *kept = exports ? kept_exports(exports) : NULL;
    if (kept)
        texts_set(environment, launcher->export_variable, "%s%s" OWN_VARIABLES, kept,
                  *kept ? "," : "");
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
