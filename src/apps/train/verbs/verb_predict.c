/* verb_predict.c - onward predict: applies a trained model to new rows. By default one
 * onward-predict process does the work. With -n or hosts, the verb starts a task whose members run
 * onward-predict. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/process/captured_command.h"
#include "base/say.h"
#include "cli/base/option_list.h"
#include "cli/base/options.h"
#include "cli/options/launch_options.h"
#include "cli/start/start.h"
#include "cli/verbs/new_task.h"
#include "cli/verbs/verb.h"
#include "launch/job/job_line.h"
#include "launch/programs/find.h"
#include "store/io/file.h"

enum { KEY_SPLIT = 1024, KEY_LEAVE_OUT, KEY_HEADER, KEY_DECIMAL, KEY_ENCODING, KEY_VERBATIM };

static const double prepare_limit_s = 86400;

struct predict_input {
    struct launch_options launch;
    char program[PATH_MAX];
    char **own; /* options of onward-predict, as they were given */
    uint32_t own_count;
    const char *output;
    bool replaces;
    const char *model, *data;
};

static const struct argp_option option_table[] = {
    OPTIONS_FIRST("output force workers hosts split leave-out"),
    OPTIONS_WITHOUT("steps checkpoint keep keep-every keep-best verify"),
    {"output", 'o', "FILE", 0, "write to FILE (default: standard output)", 0},
    {"force", 'f', NULL, 0, "replace FILE if it is there", 0},
    {"split", KEY_SPLIT, "NAME", 0, "the rows of this split of a data file (default: test)", 0},
    {"leave-out", KEY_LEAVE_OUT, "NAME|K", 0,
     "a column of a table that is no feature; may be repeated", 0},
    {"header", KEY_HEADER, "yes|no", 0, "whether the first line of a table names the columns", 0},
    {"decimal", KEY_DECIMAL, "point|comma", 0, "what stands before decimals", 0},
    {"encoding", KEY_ENCODING, "NAME", 0, "the encoding of a table, such as windows-1252", 0},
    {"verbatim", KEY_VERBATIM, NULL, 0, "put no apostrophe before names that look like formulas",
     0},
    {NULL, 0, NULL, 0, NULL, 0}};

static void pass_on(struct predict_input *input, int key, char *text)
{
    static const char *const names[] = {"--split", "--leave-out", "--header", "--decimal",
                                        "--encoding"};
    input->own[input->own_count++] = (char *)names[key - KEY_SPLIT];
    input->own[input->own_count++] = text;
}

static error_t parse_predict(int key, char *text, struct argp_state *state)
{
    struct predict_input *input = state->input;
    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &input->launch;
        return 0;
    case 'o':
        input->output = text;
        return 0;
    case 'f':
        input->replaces = true;
        return 0;
    case KEY_VERBATIM:
        input->own[input->own_count++] = (char *)"--verbatim";
        return 0;
    case ARGP_KEY_ARG:
        if (input->data)
            options_refuse("predict: %s: expected MODEL and DATA alone", text);
        *(input->model ? &input->data : &input->model) = text;
        return 0;
    case ARGP_KEY_END:
        if (!input->data)
            options_refuse("predict: expected MODEL and DATA, as in `onward predict TASK new.csv'");
        return 0;
    default:
        if (key < KEY_SPLIT || key > KEY_ENCODING)
            return ARGP_ERR_UNKNOWN;
        pass_on(input, key, text);
        return 0;
    }
}

static const struct argp_child children[] = {{.argp = &launch_argp}, {.argp = NULL}};
static const struct argp predict_argp = {
    .options = option_table,
    .parser = parse_predict,
    .args_doc = "MODEL DATA",
    .doc =
        "Writes what a trained model predicts for the rows of DATA, as CSV. MODEL is a task, a run "
        "directory, a result.h5 or a checkpoint; DATA is a table, whose columns are matched by "
        "name, a file of IDX images or a data file. With -n or hosts all workers do it.",
    .children = children,
};

/* Builds the command line of onward-predict. `mode` is an option with `value`, or NULL. */
static char **make_command(const struct predict_input *input, const char *mode, const char *value,
                           const char *output, uint32_t *count)
{
    char **command = calloc(input->own_count + 9, sizeof *command);
    if (!command)
        options_refuse("predict: out of memory");
    *count = 0;
    command[(*count)++] = (char *)input->program;
    if (mode) {
        command[(*count)++] = (char *)mode;
        command[(*count)++] = (char *)value;
    }
    if (output) {
        command[(*count)++] = (char *)"-o";
        command[(*count)++] = (char *)output;
    }
    memcpy(command + *count, input->own, input->own_count * sizeof *command);
    *count += input->own_count;
    if (input->replaces && !mode)
        command[(*count)++] = (char *)"-f";
    command[(*count)++] = (char *)input->model;
    command[(*count)++] = (char *)input->data;
    return command;
}

/* Replaces this process with onward-predict. */
static int predict_alone(const struct predict_input *input)
{
    uint32_t count;
    char **command = make_command(input, NULL, NULL, input->output, &count);
    if (input->launch.directory)
        setenv("ONWARD_DIR", input->launch.directory, 1);
    execv(input->program, command);
    say("%s: %s", input->program, strerror(errno));
    free(command);
    return 1;
}

/* Converts the table's rows into a data file in the run directory, and reports any error in
 * them. */
static int prepare_rows(void *context, const char *run, struct error *error)
{
    char rows[PATH_MAX];
    uint32_t count;
    int code = file_join(rows, sizeof rows, run, "rows.h5", error);
    if (code != ONWARD_OK)
        return code;
    char **command = make_command(context, "--prepare", rows, NULL, &count);
    code = captured_run_own(command, prepare_limit_s, "the rows could not be prepared", error);
    free(command);
    return code;
}

static int print_file(const char *path)
{
    char bytes[1 << 16];
    size_t size;
    FILE *file = fopen(path, "re");
    if (!file) {
        say("%s: %s", path, strerror(errno));
        return 1;
    }
    while ((size = fread(bytes, 1, sizeof bytes, file)) > 0)
        fwrite(bytes, 1, size, stdout);
    fclose(file);
    return finish_output(0);
}

/* Removes the workers' temporary files, and prints the predictions unless -o was given. */
static int conclude(const struct predict_input *input, const char *run, const char *predictions)
{
    char path[PATH_MAX];
    struct error error;
    if (file_join(path, sizeof path, run, "parts", &error) == ONWARD_OK)
        file_remove_tree(path);
    if (file_join(path, sizeof path, run, "rows.h5", &error) == ONWARD_OK)
        unlink(path);
    return input->output ? 0 : print_file(predictions);
}

/* Finds the absolute path of the output: that of -o, or a file in the run directory. */
static int find_output(const struct predict_input *input, const char *run, char *path,
                       struct error *error)
{
    char here[PATH_MAX];
    if (!input->output)
        return file_join(path, PATH_MAX, run, "predictions.csv", error);
    if (!input->replaces && access(input->output, F_OK) == 0)
        return error_set(error, ONWARD_ERR_INPUT, "%s: is there already: --force replaces it",
                         input->output);
    if (input->output[0] != '/' && !getcwd(here, sizeof here))
        return error_set(error, ONWARD_ERR_INPUT, "%s: the working directory is gone",
                         input->output);
    return input->output[0] == '/' ? file_join(path, PATH_MAX, "", input->output + 1, error)
                                   : file_join(path, PATH_MAX, here, input->output, error);
}

static int predict_together(struct predict_input *input)
{
    char base[PATH_MAX], run[PATH_MAX], rows[PATH_MAX], output[PATH_MAX];
    struct error error;
    struct task_record record = new_task(&input->launch, "run", "predict");
    /* The whole command names the task's files, and so needs the task first. */
    record.arguments = make_command(input, "--members", "", "", &record.argument_count);
    job_line_find(&input->launch, &record, false);
    free(record.arguments);
    int code = rundir_base(input->launch.directory, base, sizeof base, &error);
    if (code == ONWARD_OK)
        code = file_join(run, sizeof run, base, record.task, &error);
    if (code == ONWARD_OK)
        code = file_join(rows, sizeof rows, run, "rows.h5", &error);
    if (code == ONWARD_OK)
        code = find_output(input, run, output, &error);
    if (code != ONWARD_OK)
        return say_error(&error);
    char **command = make_command(input, "--members", rows, output, &record.argument_count);
    record.arguments = command;
    input->launch.hooks.prepare = prepare_rows;
    input->launch.hooks.prepare_context = input;
    int exit_code = start_task(&input->launch, &record, false);
    free(command);
    return exit_code == 0 ? conclude(input, run, output) : exit_code;
}

static int predict_main(int argc, char **argv)
{
    struct predict_input input = {.model = NULL};
    struct error error;
    input.own = calloc(2 * (size_t)argc, sizeof *input.own);
    if (!input.own)
        options_refuse("predict: out of memory");
    launch_options_init(&input.launch);
    options_parse(&predict_argp, "onward predict", argc, argv, &input);
    if (find_own("onward-predict", "ONWARD_PREDICT", input.program, sizeof input.program, &error) !=
        ONWARD_OK)
        return say_error(&error);
    bool is_task = input.launch.workers > 0 || input.launch.hosts.list;
    int exit_code = is_task ? predict_together(&input) : predict_alone(&input);
    launch_options_clear(&input.launch);
    free(input.own);
    return exit_code;
}

const struct verb verb_predict = {"predict", "write what a trained model predicts for new rows",
                                  predict_main};
