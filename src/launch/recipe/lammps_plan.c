/* lammps_plan.c - see lammps_plan.h. */
#include "launch/recipe/lammps_plan.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdlib.h>

#include "base/file_head.h"
#include "base/match.h"
#include "launch/recipe/lammps_variables.h"

#define FORCES "@(pair|bond|angle|dihedral|improper)"

enum { SUBJECT_BYTES = 300, DATA_BYTES = 1 << 20, LONG_PERIOD = 5000 };

/* These are extended patterns of fnmatch. A command that fits none is not continued. */
static const char settings[] =
    "@(units|dimension|boundary|newton|processors|package|suffix|lattice|region|molecule|mass|"
    "special_bonds|dielectric|neighbor|run_style|timer|box|variable|next|compute|fix|dump|thermo|"
    "restart|"
    "echo|"
    "log|" FORCES "_@(style|coeff)|@(atom|comm|kspace|min|thermo)_@(style|modify)|"
    "@(pair|neigh|compute|fix|dump)_modify)";
static const char boxes[] = "@(create_box|read_data|read_restart)";
static const char deeds[] =
    "@(|create_@(atoms|bonds)|delete_@(atoms|bonds)|displace_atoms|replicate|change_box|set|"
    "velocity|"
    "group|labelmap|balance|timestep|reset_@(timestep|atoms)|read_dump|minimize|run|unfix|undump|"
    "uncompute|clear|write_@(data|restart|dump|coeff)|@(pair|bond)_write|print|info|if|label|quit|"
    "shell)";

struct planner {
    const struct recipe_use *use;
    struct lammps_plan *plan;
    json_t *holding; /* for each subject, the indexes of the commands that hold */
    struct error *error;
};

static bool fits(const struct lammps_command *command, size_t word, const char *pattern)
{
    return fnmatch(pattern, lammps_word(command->words, word), FNM_EXTMATCH) == 0;
}

/* Returns -1 unless the word is a known number of steps. */
static long long read_steps(const struct lammps_command *command, size_t word)
{
    long long steps =
        fits(command, word, "+([0-9])") ? atoll(lammps_word(command->words, word)) : -1;
    return steps <= INT_MAX ? steps : -1;
}

/* ---- how long a setting holds ---- */

/* The commands of one subject end together. The subject "lasting" outlasts `clear`. */
static void name_subject(const struct lammps_command *command, char subject[SUBJECT_BYTES])
{
    const char *name = lammps_word(command->words, 0);
    bool has_id = fits(command, 0, "?(un)@(fix|compute|dump)?(_modify)");
    name += has_id && begins_with(name, "un") ? 2 : 0;
    name = fits(command, 0, "@(variable|next|echo)") ? "lasting"
           : fits(command, 0, boxes)                 ? "box"
           : lammps_is(command, "thermo")            ? "interval"
                                                     : name;
    snprintf(subject, SUBJECT_BYTES, "%.*s%s%s", (int)strcspn(name, "_"), name, has_id ? " " : "",
             has_id ? lammps_word(command->words, 1) : "");
}

static size_t index_at(const json_t *indexes, size_t at)
{
    return (size_t)json_integer_value(json_array_get(indexes, at));
}

/* A pair style keeps its coefficients if it is chosen again. */
static bool ends_subject(const struct planner *planner, const struct lammps_command *command,
                         const json_t *indexes)
{
    const struct lammps_command *first = &planner->plan->input.commands[index_at(indexes, 0)];
    if (lammps_is(command, "pair_style"))
        return strcmp(lammps_word(first->words, 1), lammps_word(command->words, 1)) != 0;
    return fits(command, 0, "@(unfix|uncompute|undump|log|@(thermo|kspace|" FORCES ")_style)") ||
           (lammps_is(command, "restart") && read_steps(command, 1) == 0);
}

/* LAMMPS looks a fix or a compute up as it reads a command that mentions it. Returns whether such a
 * command outlasts this `unfix` or `uncompute`. A fix's own computes are called ID_NAME. */
static bool is_mentioned(const struct planner *planner, const struct lammps_command *remover,
                         const json_t *removed)
{
    char pattern[3 * SUBJECT_BYTES];
    const char *subject, *id = lammps_word(remover->words, 1);
    const json_t *indexes;
    if (!removed || !fits(remover, 0, "un@(fix|compute)"))
        return false;
    snprintf(pattern, sizeof pattern, "@(%s%.200s|?(c_)%.200s_*)?([[]*)",
             lammps_is(remover, "unfix") ? "f_" : "?(c_)", id, id);
    json_object_foreach(planner->holding, subject, indexes)
    {
        size_t i = indexes == removed || !strcmp(subject, "lasting") ? 0 : json_array_size(indexes);
        while (i-- > 0 && index_at(indexes, i) > index_at(removed, 0)) {
            const struct lammps_command *command =
                &planner->plan->input.commands[index_at(indexes, i)];
            for (size_t word = 1; word < json_array_size(command->words); word++)
                if (fits(command, word, pattern))
                    return true;
        }
    }
    return false;
}

/* A restart then repeats the definition and its removal. */
static int keep_mentioned(const struct planner *planner, const char *subject, size_t at)
{
    char kept[32];
    json_t *indexes = json_object_get(planner->holding, subject);
    snprintf(kept, sizeof kept, "removed %zu", at);
    planner->plan->roles[at].kind = LAMMPS_SETTING;
    if (json_array_append_new(indexes, json_integer((json_int_t)at)) ||
        json_object_set(planner->holding, kept, indexes))
        return error_set(planner->error, ONWARD_ERR_MEMORY, "no memory for the input's commands");
    json_object_del(planner->holding, subject);
    return ONWARD_OK;
}

static void end_settings(const struct planner *planner, const char *own, size_t at)
{
    const struct lammps_command *command = &planner->plan->input.commands[at];
    const char *subject;
    json_t *indexes;
    void *next;
    json_object_foreach_safe(planner->holding, next, subject, indexes)
    {
        if (lammps_is(command, "clear")
                ? !strcmp(subject, "lasting") || !strcmp(subject, "log")
                : strcmp(subject, own) != 0 || !ends_subject(planner, command, indexes))
            continue;
        for (size_t i = 0; i < json_array_size(indexes); i++)
            planner->plan->roles[index_at(indexes, i)].until = at;
        json_object_del(planner->holding, subject);
    }
}

/* ---- coefficients ---- */

static bool has_command(const struct lammps_input *input, const char *force, const char *ending)
{
    char name[32];
    snprintf(name, sizeof name, "%s%s", force, ending);
    for (size_t i = 0; i < input->count; i++)
        if (lammps_is(&input->commands[i], name))
            return true;
    return false;
}

/* A style from before the box is chosen again behind read_restart, since many styles store nothing.
 * That would drop the coefficients of a data file, which therefore come from the restart file. */
static int plan_coefficients(const struct planner *planner, const struct lammps_command *box)
{
    static const char *const forces[][4] = {{"pair", "Pair Coeffs", "PairIJ Coeffs"},
                                            {"bond", "Bond Coeffs"},
                                            {"angle", "Angle Coeffs"},
                                            {"dihedral", "Dihedral Coeffs"},
                                            {"improper", "Improper Coeffs"}};
    char path[PATH_MAX];
    const struct lammps_input *input = &planner->plan->input;
    bool has_data = lammps_is(box, "read_data");
    char *data = has_data && lammps_find_file(planner->use, box, path)
                     ? recipe_use_read(path, DATA_BYTES)
                     : NULL;
    int code = ONWARD_OK;
    for (size_t i = 0; code == ONWARD_OK && i < sizeof forces / sizeof *forces; i++) {
        const json_t *indexes = json_object_get(planner->holding, forces[i][0]);
        const struct lammps_command *style = &input->commands[index_at(indexes, 0)];
        bool stores_nothing = fits(style, 1, "@(hybrid|table)*");
        bool is_given = data && strstr(data, " atom types")
                            ? contains_any(data, forces[i] + 1)
                            : !has_command(input, forces[i][0], "_coeff");
        if (!indexes || !(has_data ? is_given : lammps_is(box, "read_restart")))
            continue;
        for (size_t k = 0; k < json_array_size(indexes); k++)
            planner->plan->roles[index_at(indexes, k)].is_in_restart =
                fits(&input->commands[index_at(indexes, k)], 0, "*_style");
        if (has_data && (stores_nothing || json_object_get(planner->holding, "box")))
            code = lammps_fault(style,
                                "a restart would lack the coefficients of the data file; expected "
                                "them in the input",
                                planner->error);
    }
    free(data);
    return code;
}

/* ---- contacts ---- */

/* A restart file names its pair style near its beginning. */
static bool has_pair_style(const struct recipe_use *use, const struct lammps_command *box,
                           const char *style)
{
    static char head[1 << 16];
    char path[PATH_MAX];
    size_t size = lammps_find_file(use, box, path) ? file_head(path, head, sizeof head) : 0;
    return memmem(head, size, style, strlen(style)) != NULL;
}

/* LAMMPS saves the friction of granular contacts under a name with the number of pair styles that
 * it has made before. After a restart, that number is 0. */
static int check_contacts(const struct recipe_use *use, const struct lammps_plan *plan, size_t at,
                          struct error *error)
{
    const struct lammps_command *commands = plan->input.commands, *style = &commands[at];
    const char *name = lammps_word(style->words, 1);
    bool has_history = false, is_first = !begins_with(name, "hybrid"), has_pair = false;
    for (size_t word = 1; word < json_array_size(style->words); word++)
        has_history |= fits(style, word, "@(granular|gran/*/history)?(/*)");
    for (const struct lammps_command *before = commands; before < style; before++) {
        if (lammps_is(before, "pair_style"))
            is_first &= !strcmp(lammps_word(before->words, 1), name);
        else if (lammps_is(before, "read_restart"))
            is_first &= !has_history || (!has_pair && has_pair_style(use, before, name));
        else if (lammps_is(before, "clear"))
            is_first &= !has_pair;
        has_pair |= fits(before, 0, "@(pair_style|read_restart)");
    }
    return !has_history || is_first
               ? ONWARD_OK
               : lammps_fault(style,
                              "a restart would drop the friction of its contacts; expected this as "
                              "the only pair style, without hybrid",
                              error);
}

/* ---- runs ---- */

/* A multiple beyond LAMMPS's range becomes INT_MAX, which no run can stop at. */
static long long least_common_multiple(long long a, long long b)
{
    long long divisor = a;
    for (long long rest = b, next; rest > 0; divisor = rest, rest = next)
        next = divisor % rest;
    return a / divisor * b < INT_MAX ? a / divisor * b : INT_MAX;
}

static int plan_run(const struct planner *planner, size_t at)
{
    const struct lammps_command *commands = planner->plan->input.commands;
    struct lammps_role *role = &planner->plan->roles[at];
    const char *subject;
    const json_t *indexes;
    long long restart_steps = 0;
    role->steps = read_steps(&commands[at], 1);
    role->period = 1;
    json_object_foreach(planner->holding, subject, indexes)
    {
        bool is_periodic = begins_with(subject, "fix ") || !strcmp(subject, "restart");
        for (size_t i = 0; is_periodic && i < json_array_size(indexes); i++) {
            const struct lammps_command *command = &commands[index_at(indexes, i)];
            if (lammps_is(command, "restart"))
                restart_steps = strchr(command->text, '%') ? 0 : read_steps(command, 1);
            if (!lammps_is(command, "fix") || !fits(command, 3, "ave/*"))
                continue;
            if (read_steps(command, 6) < 1)
                return lammps_fault(command, "expected an interval that the input gives",
                                    planner->error);
            role->period = least_common_multiple(role->period, read_steps(command, 6));
        }
    }
    if (restart_steps > 0)
        role->restart_period = least_common_multiple(role->period, restart_steps);
    if (role->period < (role->steps < 0 ? INT_MAX : role->steps))
        role->kind = LAMMPS_RUN;
    return ONWARD_OK;
}

static int plan_command(const struct planner *planner, size_t at)
{
    char subject[SUBJECT_BYTES];
    const struct lammps_command *command = &planner->plan->input.commands[at];
    struct lammps_role *role = &planner->plan->roles[at];
    *role = (struct lammps_role){.identity = at > 0 ? role[-1].identity : 1, .until = SIZE_MAX};
    for (const char *letter = lammps_word(command->words, 0); *letter; letter++)
        role->identity = (role->identity ^ (unsigned char)*letter) * UINT64_C(1099511628211);
    name_subject(command, subject);
    if (is_mentioned(planner, command, json_object_get(planner->holding, subject)))
        return keep_mentioned(planner, subject, at);
    end_settings(planner, subject, at);
    if (fits(command, 0, deeds))
        return lammps_is(command, "run") ? plan_run(planner, at) : ONWARD_OK;
    bool is_box = fits(command, 0, boxes);
    if (!is_box && !fits(command, 0, settings))
        return lammps_fault(command, "expected a command whose place in a restart the recipe knows",
                            planner->error);
    if (!command->is_known && strstr(command->text, "\"\"\""))
        return lammps_fault(command, "expected no triple quotes beside a computed value",
                            planner->error);
    int code = is_box ? plan_coefficients(planner, command) : ONWARD_OK;
    bool is_first = !json_object_get(planner->holding, subject);
    role->kind = !is_box ? LAMMPS_SETTING : is_first ? LAMMPS_BOX : LAMMPS_DONE;
    if (is_first)
        json_object_set_new_nocheck(planner->holding, subject, json_array());
    if (json_array_append_new(json_object_get(planner->holding, subject),
                              json_integer((json_int_t)at)))
        return error_set(planner->error, ONWARD_ERR_MEMORY, "no memory for the input's commands");
    return code;
}

/* Returns whether any run can stop. */
static bool find_repeated(const struct lammps_plan *plan)
{
    size_t stoppable = SIZE_MAX, next = SIZE_MAX, second = SIZE_MAX;
    for (size_t at = plan->input.count; at-- > 0;) {
        struct lammps_role *role = &plan->roles[at];
        role->is_repeated = role->kind == LAMMPS_SETTING && stoppable < role->until;
        role->spans_runs = role->is_repeated && second < role->until;
        stoppable = role->kind == LAMMPS_RUN ? at : stoppable;
        if (role->steps != 0 || lammps_is(&plan->input.commands[at], "minimize")) {
            second = next;
            next = at;
        }
    }
    return stoppable != SIZE_MAX;
}

int lammps_plan_make(const struct recipe_use *use, struct lammps_plan *plan, struct error *error)
{
    int code = lammps_input_read(use, &plan->input, error);
    if (!(plan->roles = calloc(plan->input.count + 1, sizeof *plan->roles)))
        return error_set(error, ONWARD_ERR_MEMORY, "no memory for the input's commands");
    struct planner planner = {use, plan, json_object(), error};
    for (size_t at = 0; code == ONWARD_OK && at < plan->input.count; at++)
        code = plan_command(&planner, at);
    json_decref(planner.holding);
    bool can_stop = code == ONWARD_OK && find_repeated(plan);
    for (size_t at = 0; code == ONWARD_OK && at < plan->input.count; at++)
        if (plan->roles[at].is_repeated && lammps_is(&plan->input.commands[at], "pair_style"))
            code = check_contacts(use, plan, at, error);
    if (code != ONWARD_OK || can_stop)
        return code;
    static const char expected[] =
        "expected a `run' of several steps, and of several averages if it has any";
    for (size_t at = plan->input.count; at-- > 0;)
        if (fits(&plan->input.commands[at], 0, "@(run|minimize)"))
            return lammps_fault(&plan->input.commands[at], expected, error);
    return error_set(error, ONWARD_ERR_INPUT, "%.300s: %s", recipe_use_name_input(use), expected);
}

void lammps_plan_clear(struct lammps_plan *plan)
{
    lammps_input_clear(&plan->input);
    free(plan->roles);
    plan->roles = NULL;
}

/* ---- checks ---- */

static char *list_checked(const struct lammps_plan *plan, json_t *origins)
{
    char *text = NULL;
    size_t size;
    FILE *stream = open_memstream(&text, &size);
    for (size_t at = 0; stream && at < plan->input.count; at++) {
        const struct lammps_command *command = &plan->input.commands[at];
        /* fix adapt changes other settings for good. */
        if (plan->roles[at].kind == LAMMPS_SETTING && !plan->roles[at].is_repeated &&
            !fits(command, 3, "adapt*"))
            continue;
        for (size_t i = 0; i < json_array_size(command->words); i++) {
            fputs(i > 0 ? " " : "", stream);
            for (const char *letter = lammps_word(command->words, i); *letter; letter++)
                fputc(isspace((unsigned char)*letter) ? '~' : *letter, stream);
        }
        if (plan->roles[at].spans_runs && fits(command, 0, "@(fix|thermo_style)"))
            fputs(" # in several runs", stream);
        fputc('\n', stream);
        json_array_append_new(origins, json_string_nocheck(command->origin));
    }
    if (stream && fclose(stream) == 0)
        return text;
    free(text);
    return NULL;
}

/* The longest run has the most to lose. */
static void warn_of_losses(const struct lammps_plan *plan, json_t *warnings)
{
    char text[200];
    struct error warning;
    size_t at = 0;
    for (size_t i = 0; i < plan->input.count; i++)
        if ((uint64_t)plan->roles[i].steps >= (uint64_t)plan->roles[at].steps)
            at = i;
    const struct lammps_role *run = &plan->roles[at];
    snprintf(text, sizeof text, "its averages let this run stop only every %lld steps",
             run->period);
    if (run->period > LONG_PERIOD || run->kind != LAMMPS_RUN) {
        lammps_fault(&plan->input.commands[at], text, &warning);
        json_array_append_new(warnings, json_string_nocheck(warning.text));
    }
    if (run->restart_period > 0 && (uint64_t)run->restart_period < (uint64_t)run->steps)
        return;
    lammps_fault(&plan->input.commands[at],
                 "a failure costs all work since the last stop; restart files from within this run "
                 "avoid that, as by `restart 10000 run.restart'",
                 &warning);
    json_array_append_new(warnings, json_string_nocheck(warning.text));
}

int lammps_plan_check(const struct recipe_use *use, json_t *warnings, struct error *error)
{
    struct lammps_plan plan;
    struct recipe_use listed = *use;
    const char *folder = recipe_use_value(use, "folder");
    if (!use->input)
        return recipe_use_check(use, warnings, error);
    if (folder && strpbrk(folder, "\"'$*%(),"))
        return error_set(error, ONWARD_ERR_INPUT,
                         "%.300s: expected a run directory (--dir) without any of \"'$*%%(),",
                         folder);
    int code = lammps_plan_make(use, &plan, error);
    listed.origins = json_array();
    listed.input = listed.bare_input =
        code == ONWARD_OK ? list_checked(&plan, listed.origins) : NULL;
    if (code == ONWARD_OK && (code = recipe_use_check(&listed, warnings, error)) == ONWARD_OK)
        warn_of_losses(&plan, warnings);
    free(listed.input);
    json_decref(listed.origins);
    lammps_plan_clear(&plan);
    return code;
}
