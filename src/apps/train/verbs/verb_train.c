/* verb_train.c - onward train: the built-in trainers. The config and its data are checked first, so
 * that bad input ends with one line before any worker starts. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "apps/train/base/train_kind.h"
#include "base/process/captured_command.h"
#include "base/say.h"
#include "cli/base/option_list.h"
#include "cli/base/options.h"
#include "cli/options/launch_options.h"
#include "cli/start/start.h"
#include "cli/verbs/app.h"
#include "cli/verbs/new_task.h"
#include "cli/verbs/verb.h"
#include "launch/programs/find.h"

static const double check_limit_s = 600;

struct train_input {
    struct launch_options launch;
    const char *config;
};

static error_t parse_train(int key, char *text, struct argp_state *state)
{
    struct train_input *input = state->input;
    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &input->launch;
        return 0;
    case ARGP_KEY_ARG:
        if (input->config)
            options_refuse("train: %s: expected one CONFIG, which is %s", text, input->config);
        input->config = text;
        return 0;
    case ARGP_KEY_END:
        if (!input->config)
            options_refuse("train: expected a CONFIG, as in `onward train -n 4 mnist.yaml'");
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp_child children[] = {{.argp = &launch_argp}, {.argp = NULL}};
static const struct argp_option option_table[] = {
    OPTIONS_FIRST("workers hosts task dir checkpoint min"), {NULL, 0, NULL, 0, NULL, 0}};
static const struct argp train_argp = {
    .options = option_table,
    .parser = parse_train,
    .args_doc = "CONFIG",
    .doc = "Trains the model that CONFIG (YAML) describes, and keeps going when workers fail.",
    .children = children,
};

/* OpenBLAS would start a thread for each core when it is loaded, and all of them spin for a tenth
 * of a second. The cores that Slurm gives a worker go to the trainer's own threads instead. */
static void set_thread_defaults(void)
{
    const char *cores = getenv("SLURM_CPUS_PER_TASK");
    if (!getenv("OPENBLAS_NUM_THREADS"))
        setenv("OMP_NUM_THREADS", "1", 0);
    if (cores)
        setenv("ONWARD_THREADS", cores, 0);
}

/* Runs onward-train to check the config and its data, and sets options->inputs.lines. Returns 0, or
 * the exit status after it has said why. With is_optional, a failed check is no error. */
static int train_check(const char *config, bool is_optional, struct launch_options *options)
{
    char train[PATH_MAX];
    static struct captured_result result;
    struct error error;
    set_thread_defaults();
    if (find_own(train_kind.member, train_kind.member_variable, train, sizeof train, &error) !=
        ONWARD_OK)
        return say_error(&error);
    char *const command[] = {train, (char *)"--inputs", (char *)config, NULL};
    if (captured_run(command, check_limit_s, &result, &error) != ONWARD_OK)
        return say_error(&error);
    if (result.timed_out) {
        say("%s: the check of the config did not end in %.0f s", config, check_limit_s);
        return 1;
    }
    if (result.exit_status == 0)
        options->inputs.lines = result.output;
    if (result.exit_status == 0 || is_optional)
        return 0;
    fprintf(stderr, "%s\n",
            result.error_line[0] ? result.error_line : "onward: the check of the config failed");
    return result.exit_status == EXIT_USAGE ? EXIT_USAGE : 1;
}

static int train_main(int argc, char **argv)
{
    struct train_input input = {.config = NULL};
    char config[PATH_MAX];
    launch_options_init(&input.launch);
    options_parse(&train_argp, "onward train", argc, argv, &input);
    int failed = train_check(input.config, false, &input.launch);
    if (failed)
        return failed;
    if (!realpath(input.config, config)) {
        say("%s: expected a file that can be read", input.config);
        return EXIT_USAGE;
    }
    struct task_record record = new_task(&input.launch, train_kind.name, config);
    record.config = config;
    int exit_code = start_task(&input.launch, &record, false);
    launch_options_clear(&input.launch);
    return exit_code;
}

/* A task that has its result needs no data. */
static int check_resume(const struct task_record *record, bool is_done,
                        struct launch_options *options)
{
    return train_check(record->config, is_done, options);
}

/* onward-predict knows the format. Of a run directory it exports the model that `onward predict
 * TASK' would use. */
static int export_onnx(const char *model, const char *place, double limit_s, struct error *error)
{
    char program[PATH_MAX];
    char *command[] = {program, (char *)"--onnx", (char *)place, (char *)model, NULL};
    int code = find_own("onward-predict", "ONWARD_PREDICT", program, sizeof program, error);
    return code == ONWARD_OK
               ? captured_run_own(command, limit_s, "the model could not be exported", error)
               : code;
}

const struct app app_train = {.kind = &train_kind,
                              .advice_if_absent = "build with BLAS to have onward train",
                              .check = check_resume,
                              .export_ending = ".onnx",
                              .export_model = export_onnx};

const struct verb verb_train = {"train", "train a model that a configuration file describes",
                                train_main};
