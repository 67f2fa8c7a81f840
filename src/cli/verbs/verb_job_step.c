/* verb_job_step.c - onward srun, onward python and their like: the user's own line starts the
 * ranks, and onward finds the training in it (doc/developers/job-steps.md). */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "cli/base/option_list.h"
#include "cli/base/options.h"
#include "cli/start/plain_run.h"
#include "cli/verbs/new_task.h"
#include "cli/verbs/srun_line.h"
#include "cli/verbs/step_task.h"
#include "cli/verbs/verb.h"
#include "launch/batch/batch.h"
#include "launch/job_step/step_line.h"
#include "launch/programs/find.h"

enum { KEY_ELASTIC = 0x7102 };

/* srun has a --wait of its own. Its --quiet means the same as onward's, so both get it. */
/* clang-format off */
#define SHARED_OPTIONS \
    OPTIONS_FIRST("task checkpoint no-requeue recipe no-recipe"), \
    OPTIONS_WITHOUT("steps workers min max spares verify replace recovery hosts hostfile agent " \
                    "wait json detach grow give-back by-cpus")
/* clang-format on */

static const struct argp_option option_table[] = {SHARED_OPTIONS, {NULL, 0, NULL, 0, NULL, 0}};
/* The letters belong to the site's launcher. */
static const struct argp_option site_table[] = {
    SHARED_OPTIONS, OPTIONS_WITHOUT("-d -q"), {NULL, 0, NULL, 0, NULL, 0}};
static const struct argp_option srun_table[] = {
    SHARED_OPTIONS,
    OPTIONS_WITHOUT("-d -q"),
    {"elastic", KEY_ELASTIC, NULL, 0,
     "COMMAND starts a program with onward.h, as a shell script may", 0},
    {NULL, 0, NULL, 0, NULL, 0}};

static error_t parse_option(int key, char *text, struct argp_state *state)
{
    (void)text;
    if (key == ARGP_KEY_INIT)
        state->child_inputs[0] = state->input;
    /* Only a line without a command, or with ONWARD_OFF, has --elastic here. */
    return key == ARGP_KEY_INIT || key == KEY_ELASTIC ? 0 : ARGP_ERR_UNKNOWN;
}

extern const struct verb verb_hydra, verb_ibrun, verb_srun;

static const struct argp_child children[] = {
    {.argp = &launch_argp}, {.argp = &recipe_argp}, {.argp = NULL}};

/* `first` is the line's first word, or NULL if the line follows onward's options. */
static int run_line(const struct argp *argp, const char *title, const char *row, const char *first,
                    int argc, char **argv)
{
    static struct texts line;
    char path[PATH_MAX];
    struct launch_options launch;
    struct error error;
    int own = option_list_count_leading(argp, argc, argv);
    plain_run_prepare();
    launch_options_init(&launch);
    options_parse(argp, title, own, argv, &launch);
    own += !first && own < argc && !strcmp(argv[own], "--");
    if (own == argc)
        options_refuse("%s: expected %s", argv[0], argp->args_doc);
    if (first)
        texts_add(&line, "%s", first);
    if (launch.quiet && !strcmp(row, "srun"))
        texts_add(&line, "--quiet");
    for (int i = own; i < argc; i++)
        texts_add(&line, "%s", argv[i]);
    if (line.lacks_memory)
        options_refuse("%s: out of memory", argv[0]);
    if (find_program(line.at[0], path, sizeof path, &error) != ONWARD_OK)
        options_refuse("%s", error.text);
    if (plain_run_is_wanted())
        return plain_run(line.at, NULL);
    launch.plain_command = line.at;
    bool is_file;
    const char *nodes = step_line_find_nodes(site_launcher_find(row), &line, &is_file);
    if (nodes && !batch_now() && strcmp(row, "srun") != 0) /* Only the line knows the hosts. */
        launch_read_hosts(&launch, is_file ? "--hostfile" : "--hosts", nodes);
    struct task_record record = step_task(&launch, row, &line);
    int exit_code = new_task_start(&launch, &record);
    launch_options_clear(&launch);
    return exit_code;
}

static int srun_main(int argc, char **argv)
{
    static const struct argp argp = {
        .options = srun_table,
        .parser = parse_option,
        .args_doc = "[OPTION OF SRUN...] COMMAND [ARGUMENT...]",
        .doc =
            "Runs srun with these arguments, and saves the training of PyTorch in its step. After "
            "a failure or a time limit, the training resumes from where it was. The workers of a "
            "program with onward.h re-rank instead.",
        .children = children};
    if (!plain_run_is_wanted() && srun_line_reranks(argc, argv))
        return srun_line_run(argc, argv);
    return run_line(&argp, "onward srun", "srun", argv[0], argc, argv);
}

static int python_main(int argc, char **argv)
{
    static const struct argp argp = {
        .options = option_table,
        .parser = parse_option,
        .args_doc = "[OPTION OF PYTHON...] SCRIPT [ARGUMENT...]",
        .doc =
            "Runs the unchanged SCRIPT on this host, with the processes that it starts, and saves "
            "its training as onward srun does.",
        .children = children};
    return run_line(&argp, "onward python", "exec", argv[0], argc, argv);
}

static int exec_main(int argc, char **argv)
{
    static const struct argp argp = {
        .options = option_table,
        .parser = parse_option,
        .args_doc = "COMMAND [ARGUMENT...]",
        .doc = "Runs COMMAND on this host, and saves the training in it as onward srun does.",
        .children = children};
    return run_line(&argp, "onward exec", "exec", NULL, argc, argv);
}

static const char *file_of(const char *path)
{
    return strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
}

const struct argp site_argp = {.options = site_table,
                               .parser = parse_option,
                               .args_doc = "[OPTION OF THE LAUNCHER...] COMMAND [ARGUMENT...]",
                               .doc = "Runs the site's launcher with these arguments, and "
                                      "saves the training as onward srun does.",
                               .children = children};

static int site_main(int argc, char **argv)
{
    const char *row = !strcmp(file_of(argv[0]), "ibrun")     ? "ibrun"
                      : !strcmp(file_of(argv[0]), "mpiexec") ? "pals"
                                                             : "hydra";
    return run_line(&site_argp, *row == 'i' ? "onward ibrun" : "onward mpiexec.hydra", row, argv[0],
                    argc, argv);
}

/* No earlier release has run the mpiexec of PALS, so that word need not mean onward mpirun. */
const struct verb *verb_of_site(const char *name)
{
    char path[PATH_MAX], real[PATH_MAX];
    const char *file = file_of(name);
    if (!strcmp(file, verb_srun.name) || !strcmp(file, verb_ibrun.name))
        return *file == 's' ? &verb_srun : &verb_ibrun;
    bool is_pals = !strcmp(file, "mpiexec") &&
                   find_program(name, path, sizeof path, NULL) == ONWARD_OK &&
                   realpath(path, real) && strstr(real, "/pals/");
    return is_pals || !strcmp(file, "mpiexec.mpich") || !strcmp(file, verb_hydra.name) ? &verb_hydra
                                                                                       : NULL;
}

const struct verb verb_hydra = {"mpiexec.hydra",
                                "as srun, for the mpiexec of MPICH, Intel MPI or PALS", site_main};
const struct verb verb_ibrun = {"ibrun", "as srun, for TACC's ibrun", site_main};
const struct verb verb_srun = {
    "srun", "run a job script's srun line through failures and time limits", srun_main};
const struct verb verb_python = {"python", "the same for a script on this host", python_main};
const struct verb verb_exec = {"exec", "the same for any command that starts a script", exec_main};
