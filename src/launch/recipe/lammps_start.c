/* lammps_start.c - see lammps_start.h.
 *
 * A mark's label is IDENTITY.LAG.STEP: the run, and by how many steps the mark follows the restart.
 * FOLDER/line.IDENTITY has a setting with the values that it had as it was first executed. */
#include "launch/recipe/lammps_start.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/match.h"
#include "base/recipe_notes.h"
#include "launch/recipe/lammps_plan.h"
#include "launch/recipe/lammps_variables.h"
#include "store/io/file.h"

#define LINE_FILE "\"%s/line.%" PRIx64 "\""
#define MARK_FILE "%s/" RECIPE_MARK_FILE "%" PRIx64
#define FINISHED_FILE "finished"
#define FIRST_WITH_IS_FILE "20210408"

/* A run looks for the stop file every LOOK_STEPS steps, and at least LEAST_LOOKS times. */
enum { LOOK_STEPS = 20, LEAST_LOOKS = 10 };

struct writer {
    FILE *stream;
    struct lammps_plan plan;
    const struct restart_set *restart;
    const char *folder;
    const char *echo; /* the user's choice; onward's own commands stay out of the log */
};

void lammps_start_find_step(struct restart_set *restart)
{
    long long lag, step;
    if (sscanf(restart->label, "%*x.%1lld.%18lld", &lag, &step) == 2)
        snprintf(restart->step, sizeof restart->step, "%lld", step - lag);
}

/* ---- runs ---- */

/* Returns the word behind a keyword of `run`. */
static const char *find_keyword(const json_t *words, const char *keyword, const char *otherwise)
{
    for (size_t i = 2; i < json_array_size(words); i++)
        if (!strcmp(lammps_word(words, i), keyword))
            return lammps_word(words, i + 1);
    return otherwise;
}

/* A continued run needs its first step, and the range over which ramps go. */
static void write_range(const struct writer *writer, size_t at, bool goes_on)
{
    const json_t *words = writer->plan.input.commands[at].words;
    const struct lammps_role *role = &writer->plan.roles[at];
    if (!goes_on)
        fprintf(writer->stream,
                "print \"\"\"variable onward_steps equal %s\n"
                "variable onward_last equal %s+v_onward_steps\n"
                "variable onward_from equal %s\n"
                "variable onward_to equal %s\"\"\" file " LINE_FILE " screen no\n",
                lammps_word(words, 1), find_keyword(words, "upto", NULL) ? "0" : "$(step)",
                find_keyword(words, "start", "$(step)"),
                find_keyword(words, "stop", "v_onward_last"), writer->folder, role->identity);
    fprintf(writer->stream, "include " LINE_FILE "\n", writer->folder, role->identity);
    if (goes_on && role->steps > 0) /* The user may have made the run longer. */
        fprintf(writer->stream, "variable onward_steps equal %lld\n", role->steps);
}

/* LAMMPS writes a step's line of thermo behind its restart file. So an empty dump of the next step
 * gives the mark. Another average must follow, since later commands may use its value. */
static void write_marks(const struct writer *writer, const struct lammps_role *role)
{
    fprintf(writer->stream,
            "variable onward_restart equal (floor(step/%lld)+1)*%lld\n"
            "variable onward_mark equal "
            "v_onward_restart+1+(v_onward_restart+%lld>v_onward_last)*v_onward_last\n"
            "dump onward_mark all custom 1 \"" MARK_FILE ".1.*\" id\n"
            "dump_modify onward_mark every v_onward_mark thresh id < 0\n",
            role->restart_period, role->restart_period, role->period, writer->folder,
            role->identity);
}

/* Ranks may see the stop file at different steps, and `fix halt' of 2023 and before lets each halt
 * by itself. So a compute makes them agree. A continued run has the command that removes its sign
 * of arrival. */
static void write_run(const struct writer *writer, size_t at, const char *remover)
{
    const struct lammps_command *command = &writer->plan.input.commands[at];
    const struct lammps_role *role = &writer->plan.roles[at];
    bool is_short = role->steps > 0 && role->steps < LOOK_STEPS * LEAST_LOOKS;
    long long periods = (is_short ? role->steps / LEAST_LOOKS : LOOK_STEPS) / role->period;
    fputs("echo none\n", writer->stream);
    write_range(writer, at, remover != NULL);
    if (role->restart_period > 0)
        write_marks(writer, role);
    fprintf(writer->stream,
            "variable onward_seen atom \"is_file(%s/" RECIPE_SHARED_STOP_FILE ")\"\n"
            "if \"$(version) < " FIRST_WITH_IS_FILE "\" then \"variable onward_seen atom 0\" "
            "\"print 'onward: warning: a LAMMPS of before April 2021 cannot be asked to stop'\"\n"
            "compute onward_seen all reduce max v_onward_seen\n"
            "variable onward_stop equal \"(c_onward_seen>0)*(step+%lld<=v_onward_last)\"\n"
            "fix onward_stop all halt %lld v_onward_stop > 0 error continue message no\n"
            "echo %s\n",
            writer->folder, role->period, (periods > 0 ? periods : 1) * role->period, writer->echo);
    if (remover)
        fprintf(writer->stream,
                "run ${onward_last} upto start ${onward_from} stop ${onward_to} post %s\n"
                "echo none\n%s onward_arrival\n",
                find_keyword(command->words, "post", "yes"), remover);
    else
        fprintf(writer->stream, "%s\necho none\n", command->written);
    fprintf(writer->stream,
            "unfix onward_stop\nuncompute onward_seen\n%s"
            "if \"$(step) < ${onward_last}\" then \"write_restart '%s/restart.%lld'\" "
            "\"write_dump all custom '" MARK_FILE ".0.*' id modify thresh id < 0\" quit\n"
            "echo %s\n",
            role->restart_period > 0 ? "undump onward_mark\n" : "", writer->folder,
            writer->restart->number + 1, writer->folder, role->identity, writer->echo);
}

/* ---- the repeated setup ---- */

static bool is_in_name(char letter)
{
    return isalnum((unsigned char)letter) || letter == '_' || letter == '{';
}

/* `elapsed` would count from the restart. `elaplong` counts from the run's `start`. */
static void write_text(const struct writer *writer, const struct lammps_command *command)
{
    static const char *const formulas[] = {"equal", "atom", "vector", NULL};
    static const char word[] = "elapsed";
    const char *text = command->text, *style = lammps_word(command->words, 2);
    const char *at = lammps_is(command, "thermo_style") ? text
                     : lammps_is(command, "variable") && is_one_of(style, formulas)
                         ? strstr(text, style)
                         : "";
    for (; (at = strstr(at, word)); at += strlen(word))
        if (!is_in_name(at[-1]) && !is_in_name(at[strlen(word)])) {
            fprintf(writer->stream, "%.*selaplong", (int)(at - text), text);
            text = at + strlen(word);
        }
    fputs(text, writer->stream);
}

static void repeat(const struct writer *writer, size_t at)
{
    if (writer->plan.input.commands[at].is_known)
        write_text(writer, &writer->plan.input.commands[at]);
    else
        fprintf(writer->stream, "include " LINE_FILE, writer->folder,
                writer->plan.roles[at].identity);
    fputc('\n', writer->stream);
}

static bool holds(const struct writer *writer, size_t at, size_t run, enum lammps_kind kind)
{
    return writer->plan.roles[at].kind == kind && writer->plan.roles[at].until > run;
}

/* read_restart replaces the styles of forces, and gives a fix its state only if that comes later.
 */
static bool belongs_behind_box(const struct lammps_command *command)
{
    static const char *const names[] = {"fix",       "pair_",     "bond_", "angle_",
                                        "dihedral_", "improper_", NULL};
    return begins_with_any(lammps_word(command->words, 0), names);
}

/* read_restart cuts the box evenly. `balance' prepares a run, and so drops the saved state of each
 * fix that is not defined yet. Its weights may name what is gone, and fixed cuts fit only as many
 * ranks. */
static void write_balance(const struct writer *writer, size_t box, size_t run)
{
    static const char *const styles[] = {"shift", "rcb", NULL}, *const ends[] = {"weight", "out",
                                                                                 NULL};
    const struct lammps_command *last = &writer->plan.input.commands[run];
    while (last > &writer->plan.input.commands[box] && !lammps_is(last, "balance"))
        last--;
    if (!lammps_is(last, "balance") || !last->is_known ||
        !is_one_of(lammps_word(last->words, 2), styles))
        return;
    for (size_t i = 0;
         i < json_array_size(last->words) && !is_one_of(lammps_word(last->words, i), ends); i++)
        fprintf(writer->stream, "%s ", lammps_word(last->words, i));
    fputc('\n', writer->stream);
}

/* The outputs count again from where the mark was: before the next step's fixes after a stop, and
 * otherwise behind that step's dumps. */
static void write_setup(const struct writer *writer, size_t run)
{
    const struct lammps_command *commands = writer->plan.input.commands;
    long long next = atoll(writer->restart->step) + 1;
    bool is_stop = strstr(writer->restart->label, ".0.") != NULL;
    size_t box = 0;
    for (; box < run && !holds(writer, box, run, LAMMPS_BOX); box++)
        if (holds(writer, box, run, LAMMPS_SETTING) && !belongs_behind_box(&commands[box]))
            repeat(writer, box);
    fprintf(writer->stream, "read_restart \"%s\"\n", writer->restart->path);
    if (is_stop)
        fprintf(writer->stream,
                "variable onward_arrival equal \"is_file(%s/" RECIPE_ARRIVAL_FILE ")\"\n"
                "fix onward_arrival all halt %lld v_onward_arrival < 0\n",
                writer->folder, next <= INT_MAX ? next : 1);
    for (size_t at = 0; at < run; at++)
        if (holds(writer, at, run, LAMMPS_SETTING) && !writer->plan.roles[at].is_in_restart &&
            (at > box || belongs_behind_box(&commands[at])))
            repeat(writer, at);
    write_balance(writer, box, run);
    if (!is_stop)
        fprintf(writer->stream,
                "variable onward_arrival equal %lld+(step>=%lld)*v_onward_last\n"
                "dump onward_arrival all custom 1 \"%s/" RECIPE_ARRIVAL_FILE ".*\" id\n"
                "dump_modify onward_arrival every v_onward_arrival thresh id < 0\n",
                next, next, writer->folder);
    write_run(writer, run, is_stop ? "unfix" : "undump");
}

/* ---- the whole input ---- */

static void write_command(const struct writer *writer, size_t at)
{
    const struct lammps_command *command = &writer->plan.input.commands[at];
    const struct lammps_role *role = &writer->plan.roles[at];
    if (role->is_repeated && !command->is_known) {
        fputs("echo none\nprint \"\"\"", writer->stream);
        write_text(writer, command);
        fprintf(writer->stream, " \"\"\" file " LINE_FILE " screen no\necho %s\n", writer->folder,
                role->identity, writer->echo);
    }
    if (role->kind == LAMMPS_RUN)
        write_run(writer, at, NULL);
    else if (!lammps_is(command, "quit"))
        fprintf(writer->stream, "%s\n", command->written);
}

/* Returns false if the input lacks the restart's run. */
static bool write_all(struct writer *writer)
{
    const struct lammps_input *input = &writer->plan.input;
    bool has_begun = !*writer->restart->path;
    for (size_t at = 0; at < input->count; at++) {
        const struct lammps_role *role = &writer->plan.roles[at];
        if (has_begun)
            write_command(writer, at);
        else if ((has_begun = role->kind == LAMMPS_RUN &&
                              role->identity == strtoull(writer->restart->label, NULL, 16)))
            write_setup(writer, at);
        if (lammps_is(&input->commands[at], "echo"))
            writer->echo = lammps_word(input->commands[at].words, 1);
    }
    const struct lammps_command *last = &input->commands[input->count - 1];
    fprintf(writer->stream, "echo none\nprint yes file \"%s/" FINISHED_FILE "\" screen no\n%s\n",
            writer->folder, lammps_is(last, "quit") ? last->written : "");
    return has_begun;
}

int lammps_start_write(const struct recipe_use *use, const struct restart_set *restart, char **text,
                       struct error *error)
{
    char path[PATH_MAX];
    size_t size;
    const char *echo = recipe_use_value(use, "echo");
    struct writer writer = {.stream = open_memstream(text, &size),
                            .restart = restart,
                            .folder = recipe_use_value(use, "folder"),
                            .echo = echo ? echo : "log"};
    int code = lammps_plan_make(use, &writer.plan, error);
    if (code == ONWARD_OK && writer.stream && !write_all(&writer))
        code = error_set(error, ONWARD_ERR_INPUT,
                         "%.300s: expected the same commands before the interrupted run as in the "
                         "first start, or a new task",
                         recipe_use_name_input(use));
    lammps_plan_clear(&writer.plan);
    if (!writer.stream || fclose(writer.stream) != 0)
        code = error_set(error, ONWARD_ERR_MEMORY, "no memory for a copy of the input");
    if (code == ONWARD_OK)
        code = file_join(path, sizeof path, writer.folder, FINISHED_FILE, error);
    if (code == ONWARD_OK && unlink(path) != 0 && errno != ENOENT)
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "removing %.500s", path);
    return code;
}
