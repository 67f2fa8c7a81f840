/* main.c - onward-prterun. The mpirun of Open MPI 5 executes the program that OMPI_PRTERUN names,
 * with its own arguments. This one executes `onward mpirun' if the command's program has onward.h.
 *
 * For any other command it executes mpirun again without the variable. Only mpirun knows where its
 * real prterun is, because that depends on how Open MPI was built. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/job_step.h"
#include "base/match.h"
#include "base/process/own_job.h"
#include "base/say.h"
#include "cli/base/options.h"
#include "cli/options/launch_options.h"
#include "cli/start/plain_run.h"
#include "launch/batch/ask.h"
#include "launch/batch/batch.h"
#include "launch/mpirun/line.h"
#include "launch/programs/find.h"
#include "launch/programs/library_use.h"
#include "store/inputs/unnamed_task.h"
#include "store/io/file.h"

enum { NOT_EXECUTED = 126 }; /* as in a shell */

struct command {
    struct mpirun_line line;
    char program[PATH_MAX];
    char mpirun[PATH_MAX];
};

/* mpirun leaves its name and the folder of its libraries in the environment. Its own folder `bin'
 * is beside that folder, or beside one above it, as on Debian. */
static void find_calling_mpirun(char path[PATH_MAX])
{
    char folder[PATH_MAX], beside[2 * PATH_MAX];
    const char *libraries = getenv("OMPI_LIBDIR_LOC"), *tool = getenv("OMPI_TOOL_NAME");
    if (!libraries || !tool)
        options_refuse("expected to be started by the mpirun of Open MPI 5, after `export "
                       "OMPI_PRTERUN=$(command -v " PRTERUN_PROGRAM ")'");
    const char *const names[] = {tool, "mpirun"}; /* The first may be a link of the user's. */
    snprintf(folder, sizeof folder, "%s", libraries);
    for (char *slash; (slash = strrchr(folder, '/'));) {
        *slash = '\0';
        for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
            snprintf(beside, sizeof beside, "%s/bin/%.255s", folder, names[i]);
            if (find_program(beside, path, PATH_MAX, NULL) == ONWARD_OK)
                return;
        }
    }
    if (find_program(tool, path, PATH_MAX, NULL) != ONWARD_OK)
        options_refuse("%s: expected it in PATH, or in a folder bin beside %s", tool, libraries);
}

/* mpirun gives prterun an absolute argv[0] if it has got one itself, which implies --prefix. */
static int pass_through(char *mpirun, char **argv)
{
    argv[0] = argv[0][0] == '/' ? mpirun : strrchr(mpirun, '/') + 1;
    execv(mpirun, argv);
    say("%s cannot be executed: %m", mpirun);
    return NOT_EXECUTED;
}

/* As mpirun does, looks in the working directory after PATH. */
static bool find_in_place(struct command *command)
{
    const char *word = command->line.programs.at[0];
    return find_program(word, command->program, PATH_MAX, NULL) == ONWARD_OK ||
           find_program(line_format(&command->line, "./%s", word), command->program, PATH_MAX,
                        NULL) == ONWARD_OK;
}

/* Moves to the program's directory, and returns whether the launcher is to run the command. */
static bool read_command(struct command *command, int argc, char **argv)
{
    struct mpirun_line *line = &command->line;
    struct error error;
    int code = line_read(line, argv + 1, (uint32_t)argc - 1, &error);
    if (code == ONWARD_OK && line->program_count > 1)
        code = error_set(&error, ONWARD_ERR_INPUT, "it has several programs");
    if (code == ONWARD_OK && (line_places_by(line, "rankfile") || line_places_by(line, "seq")))
        code = error_set(&error, ONWARD_ERR_INPUT, "it gives each rank a fixed place");
    if (code == ONWARD_OK)
        return (!line->directory || chdir(line->directory) == 0) && find_in_place(command) &&
               library_reranks(command->program);
    for (char **word = argv + 1; *word; word++)
        if (find_program(*word, command->program, PATH_MAX, NULL) == ONWARD_OK &&
            library_reranks(command->program)) {
            say("warning: this mpirun runs without onward's launcher, and outlives no node: %s",
                error.text);
            break;
        }
    return false;
}

static struct inputs *collect_inputs(const void *context)
{
    const struct command *command = context;
    const struct texts *words = &command->line.programs;
    struct inputs *inputs = inputs_create("run", NULL);
    inputs_add_program(inputs, words->at[0], command->program);
    for (uint32_t i = 1; i < words->count; i++)
        inputs_add_argument(inputs, words->at[i]);
    return inputs;
}

/* The task is the one that the command has without the launcher. But the launcher would not run the
 * program of a complete task, which is right only in a requeued job. */
static void add_task(const struct command *command, struct texts *words)
{
    char base[PATH_MAX];
    struct error error;
    const char *name = batch_variable("ONWARD_TASK");
    struct unnamed_task task = {.collect = collect_inputs,
                                .context = command,
                                .takes_complete = own_job_find().requeues > 0};
    if (rundir_base(NULL, base, sizeof base, &error) != ONWARD_OK ||
        (!name && unnamed_task_choose(&task, &error) != ONWARD_OK))
        options_refuse("%s", error.text);
    texts_add(words, "--dir=%s", base);
    texts_add(words, "--task=%s", name ? name : task.name);
}

/* mpirun reaches a job's hosts through the batch system, even if the command names them. */
static void add_agent(const struct mpirun_line *line, struct texts *words)
{
    static const char *const variables[] = {"PRTE_MCA_plm_ssh_agent", "OMPI_MCA_plm_ssh_agent",
                                            "OMPI_MCA_plm_rsh_agent"};
    char helper[PATH_MAX], *hosts = NULL, *of_job = NULL;
    const char *agent = line->agent;
    for (size_t i = 0; !agent && !batch_now() && i < sizeof variables / sizeof *variables; i++)
        agent = batch_variable(variables[i]);
    if (!agent && batch_now() && (line->hosts.count > 0 || line->host_file) &&
        find_own("onward-host", "ONWARD_HOST", helper, sizeof helper, NULL) == ONWARD_OK &&
        batch_place(helper, false, &hosts, &of_job, NULL) == ONWARD_OK)
        agent = of_job;
    if (agent)
        texts_add(words, "--agent=%s", agent);
    free(hosts);
    free(of_job);
}

/* The launcher sets the members' variables itself, so the user's become its options. */
static void list_options(const struct command *command, struct texts *words)
{
    const struct mpirun_line *line = &command->line;
    for (uint32_t i = 0; i < line->variables.count; i++)
        if (putenv(line->variables.at[i]) != 0)
            options_refuse("-x %s: %m", line->variables.at[i]);
    add_task(command, words);
    add_agent(line, words);
    launch_options_from_variables(words);
    if (batch_variable("ONWARD_SPARES"))
        texts_add(words, "--spares=%s", getenv("ONWARD_SPARES"));
    texts_add(words, "--no-requeue");
}

int main(int argc, char **argv)
{
    static struct command command;
    static struct texts words;
    char here[PATH_MAX], onward[PATH_MAX];
    struct error error;
    find_calling_mpirun(command.mpirun);
    unsetenv("OMPI_PRTERUN");
    if (plain_run_is_wanted() || getenv("ONWARD_INCARNATION") || getenv(JOB_STEP_VARIABLE) ||
        !getcwd(here, sizeof here))
        return pass_through(command.mpirun, argv);
    bool is_taken = read_command(&command, argc, argv);
    if (is_taken &&
        find_own("onward", "ONWARD_PROGRAM", onward, sizeof onward, &error) != ONWARD_OK)
        return say_error(&error);
    if (is_taken) {
        texts_add(&words, "%s", onward);
        texts_add(&words, "mpirun");
        list_options(&command, &words);
        texts_add_all(&words, argv + 1);
    }
    if (command.line.directory && chdir(here) != 0)
        options_refuse("%s: %m", here);
    if (!is_taken)
        return pass_through(command.mpirun, argv);
    if (words.lacks_memory || setenv("ONWARD_MPIRUN", command.mpirun, 0) != 0)
        options_refuse("mpirun: out of memory");
    execv(onward, words.at);
    say("%s cannot be executed: %m", onward);
    return NOT_EXECUTED;
}
