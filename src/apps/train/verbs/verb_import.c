/* verb_import.c - onward import idx|csv: converts existing IDX or CSV files into a data file for
 * training. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "apps/train/import/import.h"
#include "base/say.h"
#include "cli/base/json_output.h"
#include "cli/base/option_list.h"
#include "cli/base/options.h"
#include "cli/verbs/verb.h"

static const double line_interval_s = 3;

enum {
    KEY_TRAIN = 256,
    KEY_TEST,
    KEY_LABEL,
    KEY_FRACTION,
    KEY_HEADER,
    KEY_MISSING,
    KEY_NOT_MISSING,
    KEY_LEAVE_OUT,
    KEY_TEXT,
    KEY_TARGET,
    KEY_DECIMAL,
    KEY_ENCODING,
    KEY_SCALING
};

enum { MAX_COLUMNS = 256 }; /* Options of one kind may name at most this many columns. */

struct import_input {
    bool is_idx;
    struct import_split train, test; /* for IDX only */
    /* This lists all CSV files given. A file before the first split has no split name. */
    struct import_split *files;
    uint32_t file_count;
    /* These count the positional arguments among `files`, and index the last one. */
    uint32_t argument_count, last_argument;
    struct import_options options;
    const char *left_out[MAX_COLUMNS], *texts[MAX_COLUMNS], *names[MAX_COLUMNS];
    bool quiet, json;
    const char *output;
};

static const char train_name[] = "train", test_name[] = "test";

/* For CSV, each argument adds a file to the split named last. The output file can be identified
 * only after all arguments are read. */
static void add_table(struct import_input *input, const char *split, const char *file)
{
    input->files[input->file_count++] = (struct import_split){.name = split, .features = file};
}

static void set_features(struct import_input *input, const char *name, const char *features)
{
    struct import_split *split = name == train_name ? &input->train : &input->test;
    if (!input->is_idx) {
        add_table(input, name, features);
        return;
    }
    if (split->features)
        options_refuse("import: --%s %s: was given before, as %s", name, features, split->features);
    *split = (struct import_split){.name = name, .features = features};
}

/* IDX: an argument that follows --train IMAGES or --test IMAGES holds their labels. */
static void take_file(struct import_input *input, const char *file)
{
    struct import_split *open = input->test.features && !input->test.labels     ? &input->test
                                : input->train.features && !input->train.labels ? &input->train
                                                                                : NULL;
    if (!input->is_idx) {
        input->last_argument = input->file_count;
        input->argument_count++;
        add_table(input, input->file_count ? input->files[input->file_count - 1].name : NULL, file);
    } else if (open) {
        open->labels = file;
    } else if (!input->output) {
        input->output = file;
    } else {
        options_refuse("import: %s: expected one output file, which is %s", file, input->output);
    }
}

/* The last argument is the output; the others are the tables, those for training first. */
static void settle_tables(struct import_input *input)
{
    struct import_split *sorted = calloc(input->file_count + 1, sizeof *sorted);
    uint32_t count = 0;
    if (!sorted)
        options_refuse("import: out of memory");
    if (input->argument_count > 0)
        input->output = input->files[input->last_argument].features;
    for (int is_test = 0; is_test < 2; is_test++)
        for (uint32_t i = 0; i < input->file_count; i++) {
            const struct import_split *file = &input->files[i];
            if (input->argument_count > 0 && i == input->last_argument)
                continue;
            if (!file->name)
                options_refuse("import: %s: expected --train or --test before it", file->features);
            if ((file->name == test_name) == is_test)
                sorted[count++] = *file;
        }
    free(input->files);
    input->files = sorted;
    input->file_count = count;
    if (count > 0 && sorted[0].name == train_name)
        input->train = sorted[0];
}

static void check_input(struct import_input *input)
{
    if (!input->is_idx)
        settle_tables(input);
    if (!input->train.features)
        options_refuse("import: expected --train %s", input->is_idx ? "IMAGES LABELS" : "FILE");
    if (input->is_idx && (!input->train.labels || (input->test.features && !input->test.labels)))
        options_refuse("import: expected LABELS behind the IMAGES of --train and --test");
    if (!input->output)
        options_refuse("import: expected the file to write, such as data.h5, as last argument");
}

/* Returns the index of text in a list such as "yes|no", counted from 0. */
static int choose(const char *option, const char *text, const char *words)
{
    size_t length = strlen(text);
    int number = 0;
    for (const char *word = words; word; word = strchr(word, '|') ? strchr(word, '|') + 1 : NULL) {
        if (strcspn(word, "|") == length && strncmp(word, text, length) == 0)
            return number;
        number++;
    }
    options_refuse("import: --%s %s: expected %s", option, text, words);
}

static double read_fraction(const char *text)
{
    char *end = NULL;
    double fraction = strtod(text, &end);
    if (end == text || *end || !(fraction > 0 && fraction < 1))
        options_refuse("import: --test-fraction %s: expected a number between 0 and 1", text);
    return fraction;
}

static void add_column(const char **columns, uint32_t *count, const char *column)
{
    if (*count == MAX_COLUMNS)
        options_refuse("import: column %s: expected at most %d of a kind", column, MAX_COLUMNS);
    columns[(*count)++] = column;
}

/* Options that say how a table is to be read. */
static error_t parse_csv(int key, const char *text, struct import_input *input)
{
    struct import_options *options = &input->options;
    switch (key) {
    case KEY_LABEL:
        options->label_name = text;
        return 0;
    case KEY_HEADER:
        options->header = choose("header", text, "yes|no") ? IMPORT_HEADER_NO : IMPORT_HEADER_YES;
        return 0;
    case KEY_MISSING:
        options->missing =
            choose("missing", text, "drop|mean") ? IMPORT_MISSING_MEAN : IMPORT_MISSING_DROP;
        return 0;
    case KEY_NOT_MISSING:
        if (!*text)
            options_refuse("import: --not-missing: expected a word, such as NA");
        options->names = input->names;
        add_column(input->names, &options->name_count, text);
        return 0;
    case KEY_TARGET:
        options->target =
            choose("target", text, "class|value") ? IMPORT_TARGET_VALUE : IMPORT_TARGET_CLASS;
        return 0;
    case KEY_DECIMAL:
        options->decimal = choose("decimal", text, "point|comma") ? ',' : '.';
        return 0;
    case KEY_SCALING:
        options->scaling =
            choose("one-scale", text, "yes|no") ? IMPORT_SCALING_NO : IMPORT_SCALING_YES;
        return 0;
    case KEY_ENCODING:
        options->encoding = text;
        return 0;
    case KEY_LEAVE_OUT:
        add_column(input->left_out, &options->left_out_count, text);
        return 0;
    case KEY_TEXT:
        add_column(input->texts, &options->text_count, text);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static error_t parse_import(int key, char *text, struct argp_state *state)
{
    struct import_input *input = state->input;
    switch (key) {
    case KEY_TRAIN:
        set_features(input, train_name, text);
        return 0;
    case KEY_TEST:
        set_features(input, test_name, text);
        return 0;
    case KEY_FRACTION:
        input->options.test_fraction = read_fraction(text);
        return 0;
    case 'q':
        input->quiet = true;
        return 0;
    case 'j':
        input->json = true;
        return 0;
    case ARGP_KEY_ARG:
        take_file(input, text);
        return 0;
    case ARGP_KEY_END:
        check_input(input);
        return 0;
    default:
        if (key < KEY_LABEL || parse_csv(key, text, input) != 0)
            return ARGP_ERR_UNKNOWN;
        if (input->is_idx)
            options_refuse("import: options such as --label-column are for csv");
        return 0;
    }
}

static const struct argp_option table[] = {
    OPTIONS_FIRST("train test test-fraction label-column target missing"),
    {"train", KEY_TRAIN, "FILE", 0,
     "the training samples; for idx the images, with the file of labels behind", 0},
    {"test", KEY_TEST, "FILE", 0, "the test samples, in the same way", 0},
    {"test-fraction", KEY_FRACTION, "P", 0,
     "split this part of the training samples off as test samples, such as 0.2", 0},
    {"label-column", KEY_LABEL, "NAME|K", 0,
     "csv: the column of the class, by name or number from 0; below 0 from the last (default: the "
     "one named label, class, target or y, else the last)",
     0},
    {"leave-out", KEY_LEAVE_OUT, "NAME|K", 0, "csv: a column that is no feature; may be repeated",
     0},
    {"text-column", KEY_TEXT, "NAME|K", 0,
     "csv: a column of which each text or number becomes a feature; may be repeated (default: "
     "those with words alone)",
     0},
    {"header", KEY_HEADER, "yes|no", 0, "csv: whether the first line names the columns", 0},
    {"missing", KEY_MISSING, "drop|mean", 0,
     "csv: leave out samples in which a value is missing, or fill in the mean of its column", 0},
    {"not-missing", KEY_NOT_MISSING, "WORD", 0,
     "csv: a word such as NA that is a class or a text, and no missing value; may be repeated", 0},
    {"target", KEY_TARGET, "class|value", 0,
     "csv: whether classes are to be learned, or values to predict", 0},
    {"one-scale", KEY_SCALING, "yes|no", 0,
     "csv: whether the trainer mlp gets all features on one scale (default: if they differ much)",
     0},
    {"decimal", KEY_DECIMAL, "point|comma", 0, "csv: what stands before decimals", 0},
    {"encoding", KEY_ENCODING, "NAME", 0,
     "csv: the encoding of the text, such as windows-1252 (default: UTF-8, or UTF-16 where it "
     "is)",
     0},
    {"quiet", 'q', NULL, 0, "print warnings and errors alone", 0},
    {"json", 'j', NULL, 0, "print JSON", 0},
    {NULL, 0, NULL, 0, NULL, 0}};

static const struct argp import_argp = {
    .options = table,
    .parser = parse_import,
    .args_doc = "idx --train IMAGES LABELS [--test IMAGES LABELS] OUT.h5\n"
                "csv --train FILE... [--test FILE...] [--label-column NAME] OUT.h5",
    .doc = "Makes the HDF5 data file OUT.h5 from IDX files or tables as text (CSV), plain or gzip, "
           "and says how it understood them.",
};

static void print_samples(const char *before, const char *split, uint64_t done, uint64_t total,
                          const char *after)
{
    char of_total[32] = "";
    if (total)
        snprintf(of_total, sizeof of_total, " of %llu", (unsigned long long)total);
    fprintf(stderr, "%s%s: %llu%s samples%s", before, split, (unsigned long long)done, of_total,
            after);
}

/* The context of the callbacks that print an import's progress and messages. */
struct talk {
    bool quiet, json, live;
    double next_s; /* when the next progress line is due, if there is no terminal */
    json_t *lines, *warnings;
};

static void show_progress(void *context, const char *split, uint64_t done, uint64_t total)
{
    struct talk *talk = context;
    if (talk->live) {
        print_samples("\r", split, done, total, "\033[K");
        /* Without a terminal, print a line every few seconds. */
    } else if (clock_now_s() >= talk->next_s) {
        talk->next_s = clock_now_s() + line_interval_s;
        print_samples("", split, done, total, "\n");
    }
}

static void tell(void *context, bool is_warning, const char *line)
{
    struct talk *talk = context;
    if (talk->live)
        fputs("\r\033[K", stderr);
    if (is_warning)
        say("warning: %s", line);
    else if (!talk->quiet && !talk->json)
        printf("%s\n", line);
    json_array_append_new(is_warning ? talk->warnings : talk->lines, json_string(line));
}

static int run_import(const struct import_input *input)
{
    struct error error;
    struct import_split splits[] = {input->train, input->test};
    uint32_t count = input->test.features ? 2 : 1;
    struct talk talk = {.quiet = input->quiet,
                        .json = input->json,
                        .live = !input->quiet && isatty(STDERR_FILENO),
                        .next_s = clock_now_s() + line_interval_s,
                        .lines = json_array(),
                        .warnings = json_array()};
    struct import_options options = input->options;
    options.left_out = input->left_out;
    options.texts = input->texts;
    options.progress = input->quiet ? NULL : show_progress;
    options.tell = tell;
    options.context = &talk;
    int code = input->is_idx
                   ? import_idx(splits, count, input->output, &options, &error)
                   : import_csv(input->files, input->file_count, input->output, &options, &error);
    if (talk.live)
        fputs("\r\033[K", stderr);
    json_t *report = json_pack("{s:s, s:o, s:o}", "output", input->output, "read", talk.lines,
                               "warnings", talk.warnings);
    if (code == ONWARD_OK && input->json)
        return print_json(report);
    json_decref(report);
    if (code != ONWARD_OK)
        return say_error(&error);
    if (!input->quiet)
        printf("%s written\n", input->output);
    return finish_output(0);
}

static int import_main(int argc, char **argv)
{
    struct import_input input = {.output = NULL};
    import_options_init(&input.options);
    static const char *const valued[] = {NULL};
    bool is_help = options_ask_help(argc, argv);
    bool has_kind = !is_help && options_word_first(argc, argv, valued) &&
                    (!strcmp(argv[1], "idx") || !strcmp(argv[1], "csv"));
    if (!has_kind && !is_help) {
        say("import: expected idx or csv, as in `onward import idx --train IMAGES LABELS OUT.h5'");
        return EXIT_USAGE;
    }
    if (has_kind) {
        input.is_idx = !strcmp(argv[1], "idx");
        argc--;
        argv++;
    }
    input.files = calloc((size_t)argc, sizeof *input.files);
    if (!input.files)
        options_refuse("import: out of memory");
    options_parse(&import_argp, "onward import", argc, argv, &input);
    int status = run_import(&input);
    free(input.files);
    return status;
}

const struct verb verb_import = {"import", "make a data file from IDX or CSV files", import_main};
