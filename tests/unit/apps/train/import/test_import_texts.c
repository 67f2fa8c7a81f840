/* test_import_texts.c - columns of texts become features, and rows for a model get the same
 * ones whatever texts they have. */
#include "store_fixture.h"

#include "apps/train/data/reader.h"
#include "apps/train/import/import.h"
#include "run_suite.h"

static struct import_options options;
static char warned[4096];

static void keep_warning(void *context, bool is_warning, const char *line)
{
    (void)context;
    if (is_warning)
        snprintf(warned + strlen(warned), sizeof warned - strlen(warned), "%s\n", line);
}

static void set_up(void)
{
    make_scratch();
    import_options_init(&options);
    options.tell = keep_warning;
    warned[0] = '\0';
}

/* Features of the rows of a split, as "0 1 2;1 0 3;". */
static const char *features_of(const char *split)
{
    static char text[1024];
    const struct reader_place place = {
        .path = in_scratch("out.h5"), .split = split, .has_no_y = true};
    struct reader *reader = NULL;
    size_t used = 0;
    ck_ok(reader_open_place(&place, 0, &reader, &failure));
    for (uint64_t row = 0; row < reader_rows(reader) && row < 8; row++) {
        float x[16];
        int32_t class;
        ck_ok(reader_rows_range(reader, row, 1, x, &class, &failure));
        for (uint64_t i = 0; i < reader_features(reader); i++)
            used += (size_t)snprintf(text + used, sizeof text - used, "%s%g", i ? " " : "",
                                     (double)x[i]);
        used += (size_t)snprintf(text + used, sizeof text - used, ";");
    }
    reader_close(reader);
    return text;
}

static int import_two(const char *train, const char *test)
{
    char train_path[64], test_path[64];
    snprintf(train_path, sizeof train_path, "%s/train.csv", scratch);
    snprintf(test_path, sizeof test_path, "%s/test.csv", scratch);
    write_file(train_path, train, strlen(train));
    write_file(test_path, test ? test : "", test ? strlen(test) : 0);
    struct import_split splits[] = {{"train", train_path, NULL}, {"test", test_path, NULL}};
    return import_csv(splits, test ? 2 : 1, in_scratch("out.h5"), &options, &failure);
}

static const char *const ages[] = {"age"};

static const struct {
    struct import_options options;
    const char *text, *rows;
} trained[] = {
    {{.label_column = IMPORT_LABEL_AUTO},
     "colour,b,class\nred,7,0\n\"blue\",8,1\n red ,9,0\n",
     "0 1 7;1 0 8;0 1 9;"},
    {{.label_column = IMPORT_LABEL_AUTO}, "7,red,0\n8,blue,1\n", "7 0 1;8 1 0;"},
    {{.label_column = IMPORT_LABEL_AUTO}, /* without a name anywhere: texts that are there again */
     "x,s,p\nb,s,e\nx,y,e\n",
     "0 1 1 0;1 0 1 0;0 1 0 1;"},
    {{.label_column = IMPORT_LABEL_AUTO}, "a,b,class\nx,s,p\nb,s,e\n", "0 1 1;1 0 1;"},
    {{.label_column = IMPORT_LABEL_AUTO, .texts = ages, .text_count = 1},
     "age,b,class\n18-25,7,0\n26-40,8,1\n",
     "1 0 7;0 1 8;"},
    {{.label_column = IMPORT_LABEL_AUTO, .missing = IMPORT_MISSING_MEAN},
     "colour,b,class\nred,7,0\n,8,1\nblue,9,1\n",
     "0 1 7;0 0 8;1 0 9;"},
};

/* The first row has a word for a number, and is not passed over as units. */
START_TEST(a_row_of_texts_is_a_row)
{
    ck_assert_int_eq(import_two("colour,b,class\nred,ca. 7,x\nred,8,y\nblue,9,x\n", NULL),
                     ONWARD_ERR_INPUT);
    ck_assert_ptr_nonnull(strstr(failure.text, "train.csv:2: column 2 (b): expected a number"));
}
END_TEST

START_TEST(texts_become_features)
{
    options = trained[_i].options;
    int code = import_two(trained[_i].text, NULL);
    ck_assert_msg(code == ONWARD_OK, "%s: %s", trained[_i].text, failure.text);
    ck_assert_str_eq(features_of("train"), trained[_i].rows);
}
END_TEST

START_TEST(test_samples_have_the_texts_of_training)
{
    ck_ok(import_two("colour,b,class\nred,7,0\nblue,8,1\n",
                     "class,b,colour\n0,7,pink\n1,8,red\n0,9,Red\n"));
    ck_assert_str_eq(features_of("test"), "0 0 7;0 1 8;0 0 9;");
    ck_assert_ptr_nonnull(strstr(warned, "2 x a text that the training samples do not have, such "
                                         "as \"pink\" in column 3 (colour)"));
}
END_TEST

START_TEST(too_many_texts_are_refused)
{
    char text[65536] = "name,b,class\n";
    for (int i = 0; i < (_i ? 40 : 2000); i++)
        snprintf(text + strlen(text), 24, "n%d,1,%d\n", i, i % 2);
    ck_assert_int_eq(import_two(text, NULL), ONWARD_ERR_INPUT);
    ck_assert_msg(strstr(failure.text, _i ? "column 1 (name): has 40 different texts in 40 rows"
                                          : "column 1 (name): expected at most 1000 different"),
                  "%s", failure.text);
}
END_TEST

/* Names of the model's features, a table, and its rows, or why it is refused. */
static const struct {
    char names[4][IMPORT_NAME_BYTES];
    const char *text, *rows, *refusal;
} wanted[] = {
    {{"colour=blue", "colour=red", "b", "c=d"},
     "b,c=d,colour\n7,1,red\n8,2,\n",
     "0 1 7 1;nan nan 8 2;",
     ""},
    {{"colour=blue", "colour=red", "b", "c=d"}, "red,7,d\npink,8,e\n", "0 1 7 1;0 0 8 0;", ""},
    {{"1=blue", "1=red", "2", "3"}, "a,b,c\nred,7,1\n", "0 1 7 1;", ""},
    {{"colour=blue", "colour=red", "b", "c"}, "b,c\n7,1\n", NULL, "has no column \"colour\""},
    {{"colour=blue", "colour=red", "b", "c"}, "red,7\n", NULL, "has 2 columns, expected the 3"},
};

START_TEST(rows_for_a_model_have_its_texts)
{
    const struct import_wanted features = {wanted[_i].names[0], 4, NULL};
    options.wanted = &features;
    options.missing = IMPORT_MISSING_KEEP;
    int code = import_two(wanted[_i].text, NULL);
    ck_assert_msg((code == ONWARD_OK) == (wanted[_i].rows != NULL), "%s", failure.text);
    if (wanted[_i].rows)
        ck_assert_str_eq(features_of("train"), wanted[_i].rows);
    else
        ck_assert_msg(strstr(failure.text, wanted[_i].refusal) != NULL, "%s", failure.text);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("store import texts");
    TCase *tests = tcase_create("texts");
    tcase_add_checked_fixture(tests, set_up, remove_scratch);
    tcase_add_loop_test(tests, texts_become_features, 0, (int)(sizeof trained / sizeof *trained));
    tcase_add_test(tests, a_row_of_texts_is_a_row);
    tcase_add_test(tests, test_samples_have_the_texts_of_training);
    tcase_add_loop_test(tests, too_many_texts_are_refused, 0, 2);
    tcase_add_loop_test(tests, rows_for_a_model_have_its_texts, 0,
                        (int)(sizeof wanted / sizeof *wanted));
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
