/* verb_run.c - onward run and onward mpirun, which differ only in their names. They take mpirun's
 * command line, and supervise a program until its task is complete. Without --plain or --elastic,
 * the program's file shows whether it uses libonward (library_use.h). Most other programs run as a
 * job step. */
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/job_step.h"
#include "base/say.h"
#include "cli/base/option_list.h"
#include "cli/base/options.h"
#include "cli/options/launch_options.h"
#include "cli/options/mpirun_arguments.h"
#include "cli/verbs/mpich_line.h"
#include "cli/verbs/new_task.h"
#include "cli/verbs/step_task.h"
#include "cli/verbs/verb.h"
#include "host/setup/stored_input.h"
#include "launch/job/job_line.h"
#include "launch/mpirun/exit_status.h"
#include "launch/programs/find.h"
#include "launch/programs/library_use.h"
#include "launch/programs/python_use.h"
#include "launch/recipe/recipe_find.h"
#include "store/io/file.h"
#include "store/rundir/rundir_request.h"

enum {
    KEY_PLAIN = 1024,
    KEY_ELASTIC,
    KEY_RANKS,
    KEY_RESTART_COMMAND,
    KEY_RESTART_FILE,
    KEY_DONE_FILE,
    KEY_NO_RESTART_ON
};

struct run_input {
    struct launch_options launch;
    bool is_plain, is_elastic; /* find_kind decides if neither option was given */
    bool is_step;              /* The program runs as a job step. */
    struct task_plain plain;   /* an option that was not given is "" */
    const char *ranks;         /* NULL: not given */
    bool may_use_module;       /* Nothing shows whether the program uses the Python module. */
    struct mpirun_line line;
};

/* ---- discovery ----
 * Learns that a program uses the Python module when that opens its task.
 *
 * A command such as `bash train.sh' does not show it, and so starts under mpirun. The module then
 * leaves a note in the run directory, and waits. The launcher stops the task, which has made no
 * step, removes it, and executes its own command again for resident programs. python/onward/task.py
 * has the module's side. */

static const char note_variable[] = "ONWARD_DISCOVERY";
static const double look_pause_s = 0.25;

/* onward run --task NAME -x ONWARD_RELAY=yes, and then the user's words */
enum { ADDED_WORDS = 5, TASK_WORD = 3 };

static struct {
    char **arguments, **environment;
    sigset_t blocked;
    char directory[PATH_MAX], base[PATH_MAX], run[PATH_MAX], note[PATH_MAX];
    double next_look_s;
    bool is_stopping;
} start;

/* Returns whether the task exists, and has been found to use the module. */
static bool discovery_is_recorded(const struct launch_options *options, const char *task)
{
    char base[PATH_MAX];
    struct rundir *rundir = NULL;
    struct task_record record;
    bool is_recorded = false;
    if (rundir_base(options->directory, base, sizeof base, NULL) == ONWARD_OK &&
        rundir_open(base, task, NULL, &rundir, NULL) == ONWARD_OK &&
        rundir_read_task(rundir, &record, NULL) == ONWARD_OK) {
        for (uint32_t i = 0; i < record.mpirun.count; i++)
            is_recorded |= strcmp(record.mpirun.at[i], PYTHON_IS_RESIDENT) == 0;
        task_record_clear(&record);
    }
    rundir_close(rundir);
    return is_recorded;
}

/* Notes the process as it is, for its second start. argv begins with the verb. */
static void discovery_note_start(int argc, char **argv)
{
    const char *const first[] = {"onward", "run", "--task", "", "-x", PYTHON_IS_RESIDENT};
    size_t count = 0;
    unsetenv(note_variable);
    while (environ[count])
        count++;
    start.environment = calloc(count + 1, sizeof *start.environment);
    if (start.environment && getcwd(start.directory, sizeof start.directory))
        start.arguments = calloc((size_t)argc + ADDED_WORDS + 1, sizeof *start.arguments);
    if (!start.arguments)
        return;
    memcpy(start.environment, environ, count * sizeof *environ);
    memcpy(start.arguments + ADDED_WORDS, argv, (size_t)argc * sizeof *argv);
    memcpy(start.arguments, first, sizeof first);
    sigprocmask(SIG_SETMASK, NULL, &start.blocked);
}

static void look(void *context, struct display *display)
{
    struct run_request request = {.request = "stop", .by = "the module onward"};
    struct rundir *rundir = NULL;
    (void)context, (void)display;
    if (start.is_stopping || clock_now_s() < start.next_look_s)
        return;
    start.next_look_s = clock_now_s() + look_pause_s;
    start.is_stopping =
        access(start.note, F_OK) == 0 &&
        rundir_open(start.base, start.arguments[TASK_WORD], NULL, &rundir, NULL) == ONWARD_OK &&
        rundir_put_request(rundir, &request, NULL) == ONWARD_OK;
    rundir_close(rundir);
}

/* Returns only after an error. `input` has what the first start has read of the standard input, or
 * is NULL. */
static int start_resident(const char *input)
{
    char self[PATH_MAX];
    if ((!input || freopen(input, "r", stdin)) && chdir(start.directory) == 0 &&
        realpath("/proc/self/exe", self)) {
        if (start.is_stopping)
            file_remove_tree(start.run);
        fflush(NULL);
        sigprocmask(SIG_SETMASK, &start.blocked, NULL);
        execve(self, start.arguments, start.environment);
    }
    say("onward cannot execute itself again: %m");
    return 1;
}

static int start_anew(void *context, int exit_code)
{
    (void)context;
    if (!start.is_stopping)
        return exit_code;
    say("the program uses the Python module, so it starts again outside of MPI; -x %s says that "
        "at once",
        PYTHON_IS_RESIDENT);
    return start_resident(getenv(INPUT_VARIABLE));
}

/* Sets the hooks in `options`, if the task is new. */
static void discovery_watch(struct launch_options *options, const char *task)
{
    if (rundir_base(options->directory, start.base, sizeof start.base, NULL) != ONWARD_OK ||
        file_join(start.run, sizeof start.run, start.base, task, NULL) != ONWARD_OK ||
        file_join(start.note, sizeof start.note, start.run, "uses-module", NULL) != ONWARD_OK ||
        access(start.run, F_OK) == 0)
        return;
    setenv(note_variable, start.note, 1);
    python_show_module();
    options->hooks.look = look;
    options->hooks.conclude = start_anew;
}

/* ---- the verb ---- */

static char *check_not_empty(const char *option, char *text)
{
    if (!*text)
        mpirun_refuse("%s: expected a text that is not empty", option);
    return text;
}

static char *check_statuses(char *text)
{
    if (!exit_status_is_list(text))
        mpirun_refuse("--no-restart-on %s: expected any, or exit statuses from 1 to 255 "
                      "with commas between them",
                      text);
    return text;
}

static const char *check_ranks(const char *text)
{
    bool is_number = *text >= '1' && text[strspn(text, "0123456789")] == '\0';
    if (strcmp(text, "auto") != 0 && !(is_number && strtoll(text, NULL, 10) <= LAUNCH_MAX_WORKERS))
        mpirun_refuse("--ranks %s: expected auto, or a number from 1 to %d", text,
                      LAUNCH_MAX_WORKERS);
    return text;
}

static error_t parse_run(int key, char *text, struct argp_state *state)
{
    struct run_input *input = state->input;
    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &input->launch;
        return 0;
    case KEY_PLAIN:
        input->is_plain = true;
        return 0;
    case KEY_ELASTIC:
        input->is_elastic = true;
        return 0;
    case KEY_RANKS:
        input->ranks = check_ranks(text);
        return 0;
    case KEY_RESTART_COMMAND:
        input->plain.restart_command = check_not_empty("--restart-cmd", text);
        return 0;
    case KEY_RESTART_FILE:
        input->plain.restart_file = check_not_empty("--restart-file", text);
        return 0;
    case KEY_DONE_FILE:
        input->plain.done_file = check_not_empty("--done-file", text);
        return 0;
    case KEY_NO_RESTART_ON:
        input->plain.final_statuses = check_statuses(text);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp_option option_table[] = {
    OPTIONS_FIRST("workers hosts task dir checkpoint min"),
    {"ranks", KEY_RANKS, "R|auto", 0,
     "train an unchanged script of Hugging Face or Lightning as R processes of torchrun would", 0},
    {"plain", KEY_PLAIN, NULL, 0,
     "PROGRAM has nothing that onward could save (default: as its file and libraries tell)", 0},
    {"elastic", KEY_ELASTIC, NULL, 0, "PROGRAM uses libonward, or starts one that does", 0},
    {"restart-cmd", KEY_RESTART_COMMAND, "CMD", 0,
     "plain: after a restart or a resume run CMD by the shell in place of PROGRAM", 0},
    {"restart-file", KEY_RESTART_FILE, "PATTERN", 0,
     "plain: what PROGRAM restarts from; --restart-cmd is run only where such a file is", 0},
    {"done-file", KEY_DONE_FILE, "FILE", 0,
     "plain: the task is complete when FILE is there (default: when all ranks ended with 0)", 0},
    {"no-restart-on", KEY_NO_RESTART_ON, "STATUS,...|any", 0,
     "plain: these exit statuses of PROGRAM end the task at once", 0},
    {NULL, 0, NULL, 0, NULL, 0}};
static const struct argp_child children[] = {
    {.argp = &launch_argp}, {.argp = &mpirun_argp}, {.argp = &recipe_argp}, {.argp = NULL}};
static const struct argp run_argp = {
    .options = option_table,
    .parser = parse_run,
    .args_doc = "PROGRAM [ARGUMENT...] [: -n N PROGRAM [ARGUMENT...]]...",
    .doc = "Runs PROGRAM under mpirun, and keeps it going until its task is complete: one that "
           "uses libonward, or trains with PyTorch, from its newest state, and any other by a "
           "recipe or from its own restart files.",
    .children = children,
};

static void refuse_one(bool is_given, const char *option, const char *why)
{
    if (is_given)
        mpirun_refuse("%s: %s", option, why);
}

static void check_plain(const struct run_input *input)
{
    const char *name = launch_options_for_library(&input->launch, input->is_step);
    refuse_one(input->ranks != NULL, "--ranks", "expected no --plain with it");
    if (name)
        mpirun_refuse("--%s: expected a program that uses libonward (--elastic)", name);
}

static void check_elastic(const struct run_input *input)
{
    static const char why[] = "PROGRAM uses libonward: expected --plain with it";
    refuse_one(*input->plain.restart_command, "--restart-cmd", why);
    refuse_one(*input->plain.restart_file, "--restart-file", why);
    refuse_one(*input->plain.done_file, "--done-file", why);
    refuse_one(*input->plain.final_statuses, "--no-restart-on", why);
    refuse_one(input->line.program_count > 1, "several programs", why);
    refuse_one(input->line.input &&
                   strspn(input->line.input, "0123456789") > strspn(input->line.input, "0"),
               "--stdin", "ranks change in a program with libonward: expected all or none");
}

/* As mpirun does, looks in the program's own directory after PATH, and takes a relative path from
 * there. Changes *word if that alone would not find the program. */
static int find_as_mpirun(struct mpirun_line *line, char **word, const char *directory,
                          char path[PATH_MAX], struct error *error)
{
    char whole[PATH_MAX];
    bool has_slash = strchr(*word, '/') != NULL;
    bool is_moved = directory && has_slash && **word != '/';
    const char *there = line_format(line, "%s/%s", directory ? directory : ".", *word);
    int code = find_program(is_moved ? there : *word, path, PATH_MAX, error);
    if (code != ONWARD_OK && !has_slash && find_program(there, path, PATH_MAX, NULL) == ONWARD_OK)
        *word = line_format(line, "./%s", *word);
    else if (code != ONWARD_OK && is_moved &&
             find_program(*word, path, PATH_MAX, NULL) == ONWARD_OK && realpath(path, whole))
        *word = line_format(line, "%s", whole);
    else
        return code;
    return line_check_memory(line, error);
}

/* Finds all programs, and tells whether one is linked with libonward. A program with
 * libonward-world gets its kind of recovery. */
static int find_programs(struct run_input *input, bool *is_linked, struct error *error)
{
    struct mpirun_line *line = &input->line;
    const char **recovery = &input->launch.recovery;
    *is_linked = *recovery && !strcmp(*recovery, "world");
    char path[PATH_MAX];
    const char *directory = line->directory;
    uint32_t at = 0;
    do {
        if (directory && access(line_format(line, "%s/.", directory), X_OK) != 0)
            mpirun_refuse("--wdir %s: %m", directory);
        int code = find_as_mpirun(line, &line->programs.at[at], directory, path, error);
        if (code != ONWARD_OK)
            return code;
        if (input->is_plain || !library_is_used(path))
            continue;
        *is_linked = true;
        if (!library_of_world_is_used(path))
            continue;
        refuse_one(*recovery && !strcmp(*recovery, "in-place"), "--recovery in-place",
                   "PROGRAM uses onward_world.h, whose ranks all restart: expected world");
        *recovery = "world";
    } while ((at = line_next_program(line, at, &directory)) > 0);
    return ONWARD_OK;
}

static void change_directory(const char *directory)
{
    if (directory && chdir(directory) != 0)
        mpirun_refuse("%s: %m", directory);
}

/* The task stores its variables, so `onward resume' finds them again. */
static void record_variable(struct mpirun_line *line, const char *pair)
{
    line_add(line, &line->recorded, "-x");
    line_add(line, &line->recorded, pair);
    line_add(line, &line->variables, pair);
}

/* In a job the record has the name of the line's task, and the words for its ranks. */
static struct task_record make_record(const struct run_input *input)
{
    const struct texts *programs = &input->line.programs;
    const char *script = python_program(programs->at, programs->count);
    struct task_record record = new_task(&input->launch, input->is_plain ? "plain" : "run",
                                         script ? script : programs->at[0]);
    record.arguments = programs->at;
    record.argument_count = programs->count;
    record.mpirun = input->line.recorded;
    record.plain = input->plain;
    if (input->is_plain && input->launch.min_workers == 0 && input->launch.workers > 0)
        record.min_workers = input->launch.workers;
    job_line_find(&input->launch, &record, false);
    return record;
}

/* The line has the number of ranks, and the task's workers are the members beside them. */
static struct task_record make_step_record(struct run_input *input)
{
    static struct texts line;
    struct launch_options *launch = &input->launch;
    texts_add(&line, JOB_STEP_MPIRUN);
    if (launch->workers > 0) {
        texts_add(&line, "-n");
        texts_add(&line, "%u", launch->workers);
    }
    if (launch->min_workers > 0) {
        char *pair =
            line_format(&input->line, JOB_STEP_MIN_RANKS_VARIABLE "=%u", launch->min_workers);
        record_variable(&input->line, pair);
    }
    texts_add_all(&line, input->line.recorded.at);
    texts_add(&line, "--");
    texts_add_all(&line, input->line.programs.at);
    launch->workers = launch->min_workers = 0;
    struct task_record record = step_task(launch, JOB_STEP_MPIRUN, &line);
    job_line_find(launch, &record, false);
    return record;
}

static bool has_restart_option(const struct task_plain *plain)
{
    return *plain->restart_command || *plain->restart_file || *plain->done_file ||
           *plain->final_statuses;
}

/* Returns whether the command or the options show that the module is used. */
static bool find_module(struct run_input *input)
{
    struct mpirun_line *line = &input->line;
    if (input->ranks)
        record_variable(line, line_format(line, PYTHON_RANKS "=%s", input->ranks));
    python_take_variables(line->variables.at, line->variables.count);
    if (python_program(line->programs.at, line->programs.count))
        return true;
    input->may_use_module =
        line->program_count == 1 && !getenv("ONWARD_RELAY") && !has_restart_option(&input->plain);
    return false;
}

/* The job step reports a recipe that cannot be read. */
static bool has_recipe(const struct texts *programs)
{
    static struct recipe_use use;
    use.words = programs->at;
    use.word_count = programs->count;
    bool has_one = recipe_find(&use, 0, getenv(RECIPE_VARIABLE), &(struct error){0}) != ONWARD_OK ||
                   use.recipe;
    recipe_use_clear(&use);
    return has_one;
}

/* A job step saves the training of any script, and applies recipes. It has nothing for another
 * program that calls MPI itself. It needs Open MPI, and hosts that stay. */
static bool gains_by_step(const struct run_input *input)
{
    static struct mpirun_choice choice;
    char path[PATH_MAX];
    struct command_settings command = {.is_plain = true};
    const struct texts *programs = &input->line.programs;
    const struct launch_options *launch = &input->launch;
    choice.given = launch->mpirun;
    if (has_restart_option(&input->plain) || input->line.program_count > 1 ||
        launch->supervise.job.nodes.most > 0)
        return false;
    bool calls_mpi = find_program(programs->at[0], path, sizeof path, NULL) == ONWARD_OK &&
                     library_of_mpi_is_used(path);
    return (!calls_mpi || has_recipe(programs)) &&
           mpirun_choose(&choice, MPIRUN_FOR_USERS_PROGRAM, &command, &(struct error){0}) ==
               ONWARD_OK &&
           !command.dialect->is_hydra;
}

/* Decides whether the program is plain or elastic, and refuses the options of the other kind.
 * Keepers and spawns know nothing of --wdir, so the launcher of an elastic program moves there. */
static int find_kind(struct run_input *input, struct error *error)
{
    static char here[PATH_MAX], base[PATH_MAX];
    struct mpirun_line *line = &input->line;
    bool is_linked = false;
    int code = find_programs(input, &is_linked, error);
    if (code == ONWARD_OK && line->directory) {
        code = rundir_base(input->launch.directory, base, sizeof base, error);
        input->launch.directory = base;
    }
    if (code != ONWARD_OK)
        return code;
    refuse_one(input->is_plain && input->is_elastic, "--plain with --elastic",
               "expected one of them");
    const char *back = line->directory ? getcwd(here, sizeof here) : NULL;
    change_directory(line->directory);
    if (!input->is_plain && !is_linked && !find_module(input) && !input->is_elastic) {
        input->is_plain = true;
        input->is_step = gains_by_step(input);
    }
    if (input->is_plain) {
        change_directory(input->is_step ? NULL : back);
        check_plain(input);
    } else {
        check_elastic(input);
    }
    return line_check_memory(line, error);
}

static int start_run(struct run_input *input)
{
    struct task_record record = input->is_step ? make_step_record(input) : make_record(input);
    if (input->may_use_module && start.arguments) {
        start.arguments[TASK_WORD] = record.task;
        if (discovery_is_recorded(&input->launch, record.task))
            return start_resident(NULL);
        discovery_watch(&input->launch, record.task);
    }
    return new_task_start(&input->launch, &record);
}

int verb_run_on_step(int argc, char **argv, const char *hosts)
{
    struct run_input input = {.plain = {(char *)"", (char *)"", (char *)"", (char *)""}};
    struct error error;
    char *const *of_mpich = library_find_mpich_block(argv + 1);
    if (of_mpich)
        return mpich_line_run(argc, argv, of_mpich);
    discovery_note_start(argc, argv);
    launch_options_init(&input.launch);
    input.launch.hosts.of_job = hosts;
    mpirun_arguments_parse(&run_argp, argc, argv, &input, &input.launch, &input.line);
    int exit_code = find_kind(&input, &error) == ONWARD_OK ? start_run(&input) : say_error(&error);
    line_clear(&input.line);
    launch_options_clear(&input.launch);
    return exit_code;
}

static int run_main(int argc, char **argv)
{
    return verb_run_on_step(argc, argv, NULL);
}

const struct verb verb_run = {"run", "run a program whose workers re-rank after a failure",
                              run_main};
const struct verb verb_mpirun = {
    "mpirun", "run a command line of mpirun or mpiexec through failures", run_main};
