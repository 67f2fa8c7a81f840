/* line_fit.c - turns a line into the part of mpirun's command that the user decides; see line.h. */
#include <stdlib.h>
#include <string.h>

#include "base/match.h"
#include "launch/mpirun/line.h"
#include "launch/mpirun/trial.h"

/* Returns the index of the value of this option or parameter, or 0. */
static uint32_t find_value(const struct texts *list, const char *name)
{
    for (uint32_t i = 0; i + 1 < list->count; i++)
        if (!strcmp(list->at[i], name))
            return i + 1;
    return 0;
}

static void remove_words(struct texts *list, uint32_t at, uint32_t count)
{
    list->count -= count;
    memmove(list->at + at, list->at + at + count, (list->count + 1 - at) * sizeof *list->at);
}

bool line_take_flag(struct mpirun_line *line, const char *option)
{
    for (uint32_t i = 0; i < line->passed.count; i++)
        if (!strcmp(line->passed.at[i], option)) {
            remove_words(&line->passed, i, 1);
            return true;
        }
    return false;
}

bool line_names_own_path(const struct mpirun_line *line)
{
    bool is_named = false;
    for (uint32_t i = 0; i < line->passed.count; i++)
        is_named |=
            begins_with(line->passed.at[i], "PATH=") || strcmp(line->passed.at[i], "--prefix") == 0;
    return is_named;
}

/* A value is a list of components, or ^ and a list of those that are excluded. */
static int fit_to_fault_tolerance(struct mpirun_line *line, struct error *error)
{
    char **words = line->passed.at;
    uint32_t pml = find_value(&line->passed, "pml"), coll = find_value(&line->passed, "coll");
    if (pml && (words[pml][0] == '^') == (strstr(words[pml], "ob1") != NULL))
        return error_set(error, ONWARD_ERR_INPUT,
                         "--mca pml %s: only ob1 survives a lost process: expected --recovery "
                         "restart with it",
                         words[pml]);
    if (pml)
        words[pml] = (char *)"ob1";
    if (coll && words[coll][0] == '^')
        words[coll] = line_format(line, COMMAND_SAFE_COLLECTIVES ",%s", words[coll] + 1);
    uint32_t tolerance = find_value(&line->passed, "--with-ft");
    if (tolerance)
        remove_words(&line->passed, tolerance - 1, 2);
    return ONWARD_OK;
}

/* MPICH passes on every variable, and has another option for setting one. */
static void add_for_hydra(struct mpirun_line *line, struct texts *list, const char *pair)
{
    const char *equals = strchr(pair, '=');
    if (!equals)
        return;
    line_add(line, list, "-env");
    line_add(line, list, line_format(line, "%.*s", (int)(equals - pair), pair));
    line_add(line, list, equals + 1);
}

static void fit_to_hydra(struct mpirun_line *line)
{
    for (uint32_t at; (at = find_value(&line->passed, "-x")) > 0;)
        remove_words(&line->passed, at - 1, 2);
    for (uint32_t i = 0; i < line->variables.count; i++)
        add_for_hydra(line, &line->passed, line->variables.at[i]);
    uint32_t per_host = find_value(&line->placement, "--npernode");
    if (per_host)
        line->placement.at[per_host - 1] = (char *)"-ppn";
}

int line_fit(struct mpirun_line *line, struct command_settings *command, struct error *error)
{
    int code = command_recovers_in_place(command) ? fit_to_fault_tolerance(line, error) : ONWARD_OK;
    if (command->dialect->is_hydra)
        fit_to_hydra(line);
    for (uint32_t i = 0; command->binding == BINDING_AS_GIVEN && i < line->placement.count; i++)
        line_add(line, &line->passed, line->placement.at[i]);
    if (line->directory && command->is_plain) {
        line_add(line, &line->passed, "-wdir");
        line_add(line, &line->passed, line->directory);
    }
    command->mpirun_arguments = (const char *const *)line->passed.at;
    command->mpirun_argument_count = line->passed.count;
    return code == ONWARD_OK ? line_check_memory(line, error) : code;
}

int line_put_below(struct mpirun_line *line, const char *parent, struct command_settings *command,
                   struct error *error)
{
    struct texts below = {.count = 0};
    char **words = line->programs.at;
    bool in_options = true;
    for (uint32_t i = 0; i < line->programs.count; i++) {
        if (in_options && command->dialect->is_hydra && !strcmp(words[i], "-x")) {
            add_for_hydra(line, &below, words[++i]);
            continue;
        }
        if (in_options && words[i][0] == '-') {
            line_add(line, &below, words[i++]); /* Each of these options has one value. */
        } else {
            if (in_options)
                line_add(line, &below, parent);
            in_options = !strcmp(words[i], ":");
        }
        line_add(line, &below, words[i]);
    }
    line_add(line, &line->owned, (char *)below.at);
    command->program = (const char *const *)below.at;
    command->program_count = below.count;
    command->later_ranks = line->later_ranks;
    /* PMIx 5.0.7 crashes at a second program if one of its own parameter files has a parameter of
     * Open MPI, as Debian's has. */
    if (line->program_count > 1 && !command->dialect->is_hydra && trial_crashes_at_colon(command))
        setenv("PMIX_MCA_mca_base_param_files", "none", 1);
    return line_check_memory(line, error);
}
