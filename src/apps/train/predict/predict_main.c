/* predict_main.c - onward-predict MODEL DATA: the program behind `onward predict`.
 *
 * By default the program writes the predictions itself. With --members it is one member of a task,
 * and an earlier call with --prepare must have made the rows. */
#include <argp.h>
#include <cblas.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "store/io/file.h"
#ifdef HAVE_ONNX
#include "apps/train/predict/onnx_model.h"
#endif
#include "apps/train/predict/predict.h"
#include "base/told.h"
#include "onward.h"

enum {
    KEY_SPLIT = 256,
    KEY_LEAVE_OUT,
    KEY_HEADER,
    KEY_DECIMAL,
    KEY_ENCODING,
    KEY_VERBATIM,
    KEY_PREPARE,
    KEY_ONNX,
    KEY_MEMBERS
};
enum { MAX_LEFT_OUT = 256 };

struct arguments {
    const char *model, *output, *onnx;
    struct predict_data data;
    const char *left_out[MAX_LEFT_OUT];
    bool prepares, is_member, replaces, is_verbatim;
};

static const struct argp_option option_table[] = {
    {"output", 'o', "FILE", 0, "write to FILE (default: standard output)", 0},
    {"force", 'f', NULL, 0, "replace FILE if it is there", 0},
    {"split", KEY_SPLIT, "NAME", 0, "the rows of this split of a data file", 0},
    {"leave-out", KEY_LEAVE_OUT, "NAME|K", 0, "a column of a table that is no feature", 0},
    {"header", KEY_HEADER, "yes|no", 0, "whether the first line names the columns", 0},
    {"decimal", KEY_DECIMAL, "point|comma", 0, "what stands before decimals", 0},
    {"encoding", KEY_ENCODING, "NAME", 0, "the encoding of the text", 0},
    {"verbatim", KEY_VERBATIM, NULL, 0, "write names that look like formulas as they are", 0},
    {"prepare", KEY_PREPARE, "ROWS", 0, "check everything, bring the rows to ROWS, and end", 0},
    {"onnx", KEY_ONNX, "FILE", 0, "write MODEL to FILE in the format ONNX, and end", 0},
    {"members", KEY_MEMBERS, "ROWS", 0, "take part in a task, with the rows of ROWS", 0},
    {NULL, 0, NULL, 0, NULL, 0}};

static bool choose(struct argp_state *state, const char *option, const char *text, const char *yes,
                   const char *no)
{
    if (strcmp(text, yes) != 0 && strcmp(text, no) != 0)
        argp_error(state, "--%s %s: expected %s or %s", option, text, yes, no);
    return strcmp(text, yes) == 0;
}

static error_t parse_table(int key, const char *value, struct argp_state *state)
{
    struct arguments *arguments = state->input;
    struct import_options *options = &arguments->data.options;
    switch (key) {
    case KEY_LEAVE_OUT:
        if (options->left_out_count == MAX_LEFT_OUT)
            argp_error(state, "--leave-out: expected at most %d columns", MAX_LEFT_OUT);
        arguments->left_out[options->left_out_count++] = value;
        return 0;
    case KEY_HEADER:
        options->header =
            choose(state, "header", value, "yes", "no") ? IMPORT_HEADER_YES : IMPORT_HEADER_NO;
        return 0;
    case KEY_DECIMAL:
        options->decimal = choose(state, "decimal", value, "point", "comma") ? '.' : ',';
        return 0;
    case KEY_ENCODING:
        options->encoding = value;
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static error_t parse_option(int key, char *value, struct argp_state *state)
{
    struct arguments *arguments = state->input;
    switch (key) {
    case 'o':
        arguments->output = value;
        return 0;
    case 'f':
        arguments->replaces = true;
        return 0;
    case KEY_VERBATIM:
        arguments->is_verbatim = true;
        return 0;
    case KEY_SPLIT:
        arguments->data.split = value;
        return 0;
    case KEY_PREPARE:
    case KEY_MEMBERS:
        arguments->data.rows = value;
        arguments->prepares = key == KEY_PREPARE;
        arguments->is_member = key == KEY_MEMBERS;
        return 0;
    case KEY_ONNX:
        arguments->onnx = value;
        return 0;
    case ARGP_KEY_ARG:
        if (arguments->data.path)
            argp_error(state, "%s: expected MODEL and DATA alone", value);
        *(arguments->model ? &arguments->data.path : &arguments->model) = value;
        return 0;
    case ARGP_KEY_END:
        if (!(arguments->onnx ? arguments->model : arguments->data.path))
            argp_error(state, "expected MODEL and DATA, as in `onward predict TASK new.csv'");
        return 0;
    default:
        return parse_table(key, value, state);
    }
}

static void tell(void *context, bool is_warning, const char *line)
{
    (void)context;
    fprintf(stderr, "onward-predict: %s%s\n", is_warning ? "warning: " : "", line);
}

/* OpenBLAS defaults to one thread here, as in training, because another count could give different
 * bits. */
static void limit_threads(void)
{
    if (!getenv("OPENBLAS_NUM_THREADS") && !getenv("OMP_NUM_THREADS"))
        openblas_set_num_threads(1);
}

/* Creates a temporary file that holds the converted rows while they are read. */
static int make_temporary_rows(char *path, struct error *error)
{
    const char *directory = getenv("TMPDIR");
    snprintf(path, PATH_MAX, "%s/onward-rows-XXXXXX", directory && *directory ? directory : "/tmp");
    int fd = mkstemp(path);
    if (fd < 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s: cannot write", path);
    close(fd);
    return ONWARD_OK;
}

static int open_alone(struct arguments *arguments, struct model *model, struct reader **reader,
                      struct error *error)
{
    char rows[PATH_MAX];
    if (!predict_needs_rows(&arguments->data))
        return predict_open_rows(&arguments->data, model, reader, error);
    int code = make_temporary_rows(rows, error);
    if (code != ONWARD_OK)
        return code;
    arguments->data.rows = rows;
    code = predict_make_rows(&arguments->data, model, error);
    if (code == ONWARD_OK)
        code = predict_open_rows(&arguments->data, model, reader, error);
    unlink(rows); /* the open file stays readable */
    arguments->data.rows = NULL;
    return code;
}

static int write_onnx(const struct model *model, FILE *file, struct error *error)
{
#ifdef HAVE_ONNX
    return onnx_write_model(model, file, error);
#else
    (void)model, (void)file;
    return error_set(error, ONWARD_ERR_INPUT,
                     "this onward writes no ONNX: it was built without protobuf-c and onnx.proto "
                     "(Debian: libprotobuf-c-dev protobuf-c-compiler libonnx-dev)");
#endif
}

/* Writes the predictions for the rows, or the model as ONNX if reader is NULL. */
static int write_all(struct model *model, struct reader *reader, FILE *file, const char *name,
                     struct error *error)
{
    uint64_t missing = 0;
    int code = ONWARD_OK;
    if (reader) {
        predict_write_head(model, file);
        code = predict_write_rows(model, reader, 0, reader_rows(reader), file, &missing, error);
    } else {
        code = write_onnx(model, file, error);
    }
    if (code == ONWARD_OK && (fflush(file) != 0 || ferror(file)))
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "%s: cannot write", name);
    if (code == ONWARD_OK && missing > 0)
        fprintf(
            stderr,
            "onward-predict: warning: %llu rows in which a value is missing have NA in place of "
            "a prediction\n",
            (unsigned long long)missing);
    if (code == ONWARD_OK && model->filled_count > 0)
        fprintf(stderr,
                "onward-predict: missing values were filled in as in the training (%llu x)\n",
                (unsigned long long)model->filled_count);
    return code;
}

static int write_file(struct model *model, struct reader *reader, const char *path,
                      struct error *error)
{
    struct file_stream stream;
    int code = file_stream_open(&stream, path, error);
    if (code != ONWARD_OK)
        return code;
    return file_stream_finish(write_all(model, reader, stream.file, path, error), &stream, error);
}

static int predict_alone(struct arguments *arguments, struct model *model, struct error *error)
{
    struct reader *reader = NULL;
    int code = open_alone(arguments, model, &reader, error);
    if (code == ONWARD_OK)
        code = arguments->output ? write_file(model, reader, arguments->output, error)
                                 : write_all(model, reader, stdout, "standard output", error);
    reader_close(reader);
    return code;
}

static int take_part(const struct arguments *arguments, struct model *model, struct error *error)
{
    struct reader *reader = NULL;
    int code = predict_open_rows(&arguments->data, model, &reader, error);
    if (code == ONWARD_OK)
        code = predict_members(model, reader, arguments->output, error);
    reader_close(reader);
    return code;
}

/* Converts the input unless it is already a data file, and opens the rows once to check them. */
static int prepare(const struct arguments *arguments, struct model *model, struct error *error)
{
    struct reader *reader = NULL;
    int code = predict_needs_rows(&arguments->data)
                   ? predict_make_rows(&arguments->data, model, error)
                   : ONWARD_OK;
    if (code == ONWARD_OK)
        code = predict_open_rows(&arguments->data, model, &reader, error);
    reader_close(reader);
    return code;
}

static void choose_spelling(const struct arguments *arguments, struct model *model)
{
    const char *formula = predict_find_formula(model);
    model->writes_verbatim = arguments->is_verbatim;
    if (formula && !arguments->is_verbatim && !arguments->onnx && !arguments->is_member)
        fprintf(stderr,
                "onward-predict: warning: %s is written as '%s, or a spreadsheet would compute it; "
                "--verbatim keeps such names as they are\n",
                formula, formula);
}

static int run(struct arguments *arguments, struct error *error)
{
    struct model *model = NULL;
    if (arguments->output && !arguments->replaces && !arguments->is_member &&
        access(arguments->output, F_OK) == 0)
        return error_set(error, ONWARD_ERR_INPUT, "%s: is there already: --force replaces it",
                         arguments->output);
    int code = model_open(arguments->model, &model, error);
    if (code == ONWARD_OK)
        choose_spelling(arguments, model);
    if (code == ONWARD_OK)
        code = arguments->onnx        ? write_file(model, NULL, arguments->onnx, error)
               : arguments->prepares  ? prepare(arguments, model, error)
               : arguments->is_member ? take_part(arguments, model, error)
                                      : predict_alone(arguments, model, error);
    model_close(model);
    return code;
}

int main(int argc, char **argv)
{
    static const struct argp parser = {
        .options = option_table,
        .parser = parse_option,
        .args_doc = "MODEL DATA",
        .doc = "Writes what a trained MODEL predicts for the rows of DATA, as CSV. Started by "
               "onward predict."};
    struct arguments arguments = {.model = NULL};
    struct error error = {.text = ""};
    import_options_init(&arguments.data.options);
    arguments.data.options.left_out = arguments.left_out;
    arguments.data.options.tell = tell;
    argp_err_exit_status = 2;
    argp_parse(&parser, argc, argv, 0, NULL, &arguments);
    limit_threads();
    int code = run(&arguments, &error);
    if (code != ONWARD_OK && !(arguments.is_member && end_is_told(code)))
        fprintf(stderr, "onward-predict: %s\n", error.text);
    return onward_exit_code(code);
}
