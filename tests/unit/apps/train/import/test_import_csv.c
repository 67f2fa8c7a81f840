/* test_import_csv.c - tables as people and programs save them become the same data file, or
 * are refused with one line that names file, line and column. */
#include "store_fixture.h"

#include <iconv.h>
#include <zlib.h>

#include "apps/train/data/reader.h"
#include "apps/train/import/import.h"
#include "run_suite.h"

static struct import_options options;
static char told[4096], warned[4096]; /* lines of the newest import */

static void keep_line(void *context, bool is_warning, const char *line)
{
    char *lines = is_warning ? warned : told;
    (void)context;
    ck_assert_ptr_null(strchr(line, '\n'));
    snprintf(lines + strlen(lines), sizeof told - strlen(lines), "%s\n", line);
}

static void set_up(void)
{
    make_scratch();
    import_options_init(&options);
    options.tell = keep_line;
    told[0] = warned[0] = '\0';
}

static int import_text(const char *text, size_t size)
{
    static char path[64];
    snprintf(path, sizeof path, "%s/in.csv", scratch);
    write_file(path, text, size);
    struct import_split split = {"train", path, NULL};
    return import_csv(&split, 1, in_scratch("out.h5"), &options, &failure);
}

/* Each holds the rows (1, 2.5; class 0) and (-3, 4e2; class 2), label in the column given. */
static const struct {
    int label_column;
    const char *text;
} good_csv[] = {{-1, "1,2.5,0\n-3,4e2,2\n"},
                {2, "1,2.5,0\n-3,4e2,2"},
                {0, "0,1,2.5\n2,-3,4e2\n"},
                {1, "1,0,2.5\r\n-3,2,4e2\r\n"},
                {-3, "label,a,b\n0,1,2.5\n2,-3,4e2\n"},
                {-1, "\xef\xbb\xbf"
                     "1,2.5,0\n\n  \n-3,+400.0,2.0\n\n"},
                {-1, " 1 ,\t2.5, 0\n-3 , 4e2 ,2 \n"}};

START_TEST(csv_good_files)
{
    struct reader *reader = NULL;
    float x[4];
    int32_t y[2];
    options.label_column = good_csv[_i].label_column;
    ck_ok(import_text(good_csv[_i].text, strlen(good_csv[_i].text)));
    ck_ok(reader_open(in_scratch("out.h5"), "train", 1 << 20, &reader, &failure));
    ck_assert_uint_eq(reader_rows(reader), 2);
    ck_assert_uint_eq(reader_classes(reader), 3);
    ck_ok(reader_rows_range(reader, 0, 2, x, y, &failure));
    ck_assert(x[0] == 1 && x[1] == 2.5f && x[2] == -3 && x[3] == 400);
    ck_assert(y[0] == 0 && y[1] == 2);
    reader_close(reader);
}
END_TEST

static const struct {
    const char *text, *expected;
} bad_csv[] = {
    {"", "has no rows"},
    {"a,b,c\n", "has no rows"},
    {"\n\n", "has no rows"},
    {"1,2,0\n1,2\n", "in.csv:2: has 2 columns, expected 3"},
    {"1,2,0\n1,2,3,0\n", "in.csv:2: has 4 columns, expected 3"},
    {"1\n2\n", "in.csv:1: has 1 columns"},
    {"a,b,c,d,e\n1,2.5,0\n-3,400,2\n", "in.csv:1: the header has 5 columns, and line 2 has 3"},
    {"a,b,c\n1,4x,0\n", "in.csv:2: column 2 (b): expected a number, found \"4x\""},
    {"1,2,0\n\n1,,0\n", "in.csv:3: column 2: expected a number, found \"\""},
    {"1,2,0\n1,2 3,0\n", "column 2: expected a number"},
    {"1,2,0\n1,0x10,0\n", "column 2: expected a number"},
    {"1,2,0\n1,nan,0\n", "column 2: expected a number"},
    {"1,2,0\n1,-inf,0\n", "column 2: expected a number"},
    {"1,2,0\n1,2e,0\n", "column 2: expected a number"},
    {"1,2,0\n1,1e39,0\n", "column 2: expected a number that fits float32"},
    {"1,2,0\n1,1e999,0\n", "column 2: expected a number that fits float32"},
    {"5,2,a\n6,2,b\n1,2,1.5\n", "in.csv:3: column 3: expected either classes or numbers"},
    {"1,2,0\n1,2,\n", "in.csv:2: column 3: expected a class, found \"\"; --missing"},
    {"1,2,0\n,,\n3,4,1\n", "in.csv:2: has no value"},
    {"1,2,0\n1,\"2,0\n3,4,1\n", "in.csv:2: a quote"},
    {"1,2,0\n1,2222222222222222222222222222x,0\n", "found \"222222222222222222222222...\""},
    {"1,2,0\n1,\x01\x02,0\n", "found \"\?\?\""},
};

START_TEST(csv_bad_files)
{
    size_t size = 0, old_size = 0;
    ck_ok(import_text("1,2,0\n", 6));
    free(read_file(in_scratch("out.h5"), &old_size));
    ck_assert_int_eq(import_text(bad_csv[_i].text, strlen(bad_csv[_i].text)), ONWARD_ERR_INPUT);
    ck_assert_msg(strstr(failure.text, bad_csv[_i].expected) != NULL, "%s", failure.text);
    ck_assert_ptr_null(strchr(failure.text, '\n'));
    unsigned char *kept = read_file(in_scratch("out.h5"), &size);
    ck_assert_uint_eq(size, old_size);
    ck_assert_int_eq(count_entries(scratch), 2);
    free(kept);
}
END_TEST

START_TEST(csv_bytes_that_are_no_text)
{
    ck_assert_int_eq(import_text("1,2,0\n1,2\0,0\n", 13), ONWARD_ERR_INPUT);
    ck_assert_ptr_nonnull(strstr(failure.text, "in.csv:2: column 2"));
    struct import_split split = {"train", scratch, NULL};
    ck_assert_int_eq(import_csv(&split, 1, in_scratch("out.h5"), &options, &failure),
                     ONWARD_ERR_INPUT);
    ck_assert_ptr_nonnull(strstr(failure.text, "expected a regular file"));
    options.label_column = 5;
    ck_assert_int_eq(import_text("1,2,0\n", 6), ONWARD_ERR_INPUT);
    ck_assert_ptr_nonnull(strstr(failure.text, "expected one with the number 5"));
}
END_TEST

START_TEST(csv_line_beyond_the_bound)
{
    size_t size = (size_t)40 << 20;
    char *text = malloc(size);
    memset(text, '1', size);
    memcpy(text, "1,2,0\n", 6);
    ck_assert_int_eq(import_text(text, size), ONWARD_ERR_INPUT);
    ck_assert_ptr_nonnull(strstr(failure.text, "in.csv:2: the line is longer than"));
    free(text);
}
END_TEST

static void note_progress(void *context, const char *split, uint64_t done, uint64_t total)
{
    uint64_t *last = context;
    ck_assert_str_eq(split, "train");
    ck_assert_uint_gt(done, 0);
    last[0] = done;
    last[1] = total;
    last[2]++;
}

/* More than one piece of rows, lines across the ends of the read buffer, gzip. */
START_TEST(csv_large)
{
    enum { ROWS = 30000, FEATURES = 12 };
    char path[64];
    uint64_t progress[3] = {0};
    float x[FEATURES];
    int32_t y = 0;
    struct reader *reader = NULL;
    options.progress = note_progress;
    options.context = progress;
    snprintf(path, sizeof path, "%s/in.csv.gz", scratch);
    gzFile file = gzopen(path, "wb1");
    for (int row = 0; row < ROWS; row++) {
        for (int i = 0; i < FEATURES; i++)
            gzprintf(file, "%d.%d,", row, i);
        gzprintf(file, "%d\n", row % 17);
    }
    gzclose(file);
    struct import_split split = {"train", path, NULL};
    ck_ok(import_csv(&split, 1, in_scratch("out.h5"), &options, &failure));
    ck_assert(progress[0] == ROWS && progress[1] == ROWS && progress[2] < 1000);
    ck_ok(reader_open(in_scratch("out.h5"), "train", 1 << 30, &reader, &failure));
    ck_assert_uint_eq(reader_rows(reader), ROWS);
    ck_assert_uint_eq(reader_classes(reader), 17);
    for (int row = 0; row < ROWS; row += 7) {
        char number[32];
        ck_ok(reader_rows_range(reader, (uint64_t)row, 1, x, &y, &failure));
        snprintf(number, sizeof number, "%d.5", row);
        ck_assert_float_eq(x[5], strtof(number, NULL));
        ck_assert_int_eq(y, row % 17);
    }
    reader_close(reader);
}
END_TEST

/* Rows of a split as "x x y; x x y", for comparison with a text. */
static const char *rows_of(const char *split)
{
    static char text[1024];
    struct reader *reader = NULL;
    size_t used = 0;
    ck_ok(reader_open(in_scratch("out.h5"), split, 0, &reader, &failure));
    for (uint64_t row = 0; row < reader_rows(reader) && row < 8; row++) {
        float x[16];
        double y = 0;
        int32_t class = 0;
        ck_ok(reader_rows_range(reader, row, 1, x, &class, &failure));
        ck_ok(reader_values(reader, row, 1, &y, &failure));
        for (uint64_t i = 0; i < reader_features(reader); i++)
            used += (size_t)snprintf(text + used, sizeof text - used, "%.6g ", (double)x[i]);
        used += (size_t)snprintf(text + used, sizeof text - used, "%g;", y);
    }
    reader_close(reader);
    return text;
}

/* The same three samples, as they are written here and there. */
static const char samples[] = "4.7 1234 0;6 3 1;-1.5 2 2;";
static const char *const written[] = {
    "length,width,class\n4.7,1234,0\n6.0,3,1\n-1.5,2,2\n",
    "0,1,2\n4.7,1234.0,0\n6.0,3.0,1\n-1.5,2.0,2\n", /* pandas, columns without names */
    "0,1,target\n4.7,1234,0\n6.0,3,1\n-1.5,2,2\n",  /* and one that was added */
    ",length,width,class\n0,4.7,1234,0\n1,6.0,3,1\n2,-1.5,2,2\n", /* with its index */
    "Unnamed: 0,length,width,class\n5,4.7,1234,0\n1,6.0,3,1\n2,-1.5,2,2\n",
    "length,width,class\n1,4.7,1234,0\n2,6.0,3,1\n3,-1.5,2,2\n", /* R, with row names */
    "\"length\",\"width\",\"class\"\n\"1\",4.7,1234,0\n\"2\",6,3,1\n\"3\",-1.5,2,2\n",
    "length width class\n1 4.7 1234 0\n2 6.0 3 1\n3 -1.5 2 2\n",
    "class,length,width\n0,4.7,1234\n1,6.0,3\n2,-1.5,2\n", /* the class by its name */
    "length;width;class\n4,7;1234;0\n6,0;3;1\n-1,5;2;2\n", /* where the comma is decimal */
    "length;width;class\n4,7;1.234;0\n6,0;3;1\n-1,5;2;2\n",
    "length\twidth\tclass\n4,7\t1234\t0\n6,0\t3\t1\n-1,5\t2\t2\n",
    "length,width,class\n\"4,7\",1234,0\n\"6,0\",3,1\n\"-1,5\",2,2\n",
    "\"length\",\"width\",\"class\"\n\"4.7\",\"1,234\",\"0\"\n\"6.0\",\"3\",\"1\"\n\"-1.5\",\"2\","
    "\"2\"\n",
    "length,\"width\n(cm)\",class\n4.7,1234,0\n6.0,3,1\n-1.5,2,2\n",     /* a break in a name */
    "length,width,class,,\n4.7,1234,0,,\n6.0,3,1,,\n-1.5,2,2,,\n,,,,\n", /* a sheet's rest */
    "length,width,class\n4.7,1234,0,\n6.0,3,1,\n-1.5,2,2,\n",
    "sep=;\nlength;width;class\n4.7;1234;0\n6.0;3;1\n-1.5;2;2\n",
    "Measured in May,,\n,,\nlength,width,class\n4.7,1234,0\n6.0,3,1\n-1.5,2,2\n",
    "# rows 3\n4.7,1234,0\n# two more\n6.0,3,1\n-1.5,2,2\n",
    "```csv\nlength,width,class\n4.7,1234,0\n6.0,3,1\n-1.5,2,2\n```\n", /* out of a web page */
    "length,width,class\n4.7,1234,0\nlength,width,class\n6.0,3,1\n-1.5,2,2\n", /* cat a b */
    "length,width,class\r4.7,1234,0\r6.0,3,1\r-1.5,2,2\r",
    "length,width,class\n4.7,1234,0\n6.0,3,1\n\xe2\x88\x92"
    "1.5,2,2\n", /* U+2212 */
    "length,width,class\n4.7,1'234,0\n6.0,3,1\n-1.5,2,2\n",
    "length;width;class\n4,7;1 234;0\n6,0;3;1\n-1,5;2;2\n",
    "length,width,class\n470%,1234,0\n600 %,3,1\n-150%,2,2\n",
    "length,width,class\n'4.7','1234','0'\n'6.0','3','1'\n'-1.5','2','2'\n",
    "length,width,class\r\n4.7,1234,0\r\n6.0,3,1\r\n-1.5,2,2\r\n\x1a", /* DOS */
    "Size,,Kind\nlength,width,class\n4.7,1234,0\n6.0,3,1\n-1.5,2,2\n", /* groups of columns */
    "# class,length,width\n0,4.7,1234\n1,6.0,3\n2,-1.5,2\n",           /* numpy.savetxt */
};

START_TEST(all_ways_of_writing_are_one)
{
    int code = import_text(written[_i], strlen(written[_i]));
    ck_assert_msg(code == ONWARD_OK, "%s: %s", written[_i], failure.text);
    ck_assert_msg(strcmp(rows_of("train"), samples) == 0, "%s: %s", written[_i], rows_of("train"));
}
END_TEST

static const char *const encodings[] = {"UTF-16", "UTF-16LE", "UTF-16BE", "UTF-32", "IBM037"};

START_TEST(other_encodings_are_read)
{
    char encoded[4096], *from = (char *)written[0], *to = encoded; /* iconv does not write it */
    size_t left = strlen(written[0]), room = sizeof encoded;
    iconv_t converter = iconv_open(encodings[_i], "UTF-8");
    ck_assert_uint_ne(iconv(converter, &from, &left, &to, &room), (size_t)-1);
    iconv_close(converter);
    if (_i == 4) /* nothing in the file tells */
        options.encoding = encodings[_i];
    ck_ok(import_text(encoded, sizeof encoded - room));
    ck_assert_str_eq(rows_of("train"), samples);
}
END_TEST

/* Options that decide, a table, and what comes of it: rows, a line that is told, a warning. */
static const struct {
    struct import_options options;
    const char *text, *rows, *line, *warning;
} decided[] = {
    {{.label_column = IMPORT_LABEL_AUTO},
     "a;class\n-1.234;0\n2.345;1\n",
     "-1.234 0;2.345 1;",
     "",
     ""},
    {{.label_column = IMPORT_LABEL_AUTO},
     "a;class\n-1,234;0\n-2,345;1\n",
     "-1.234 0;-2.345 1;",
     "",
     ""},
    {{.label_column = IMPORT_LABEL_AUTO, .label_name = "width"},
     "length,width,class\n4.7,1,7\n6,0,8\n",
     "4.7 7 1;6 8 0;",
     "class in column 2 (width)",
     ""},
    {{.label_column = IMPORT_LABEL_AUTO, .header = IMPORT_HEADER_YES},
     "4,7,1\n6,3,0\n",
     "6 3 0;",
     "header on line 1",
     ""},
    {{.label_column = IMPORT_LABEL_AUTO, .header = IMPORT_HEADER_NO},
     "0,1,2\n4.7,3.5,0\n6.5,3.5,1\n",
     "0 1 2;4.7 3.5 0;6.5 3.5 1;",
     "no header",
     ""},
    {{.label_column = IMPORT_LABEL_AUTO},
     "0,1,2\n4,7,0\n6,3,1\n",
     "0 1 2;4 7 0;6 3 1;",
     "no header",
     "if it holds column numbers add --header yes"},
    {{.label_column = IMPORT_LABEL_AUTO},
     "3,2\n5.1,0\n4.9,1\n6,1\n",
     "3 2;5.1 0;4.9 1;6 1;",
     "",
     "if it holds counts add --header yes"},
    {{.label_column = IMPORT_LABEL_AUTO, .missing = IMPORT_MISSING_DROP},
     "a,b,class\n1,NA,0\n3,4,1\n5,9.97e36,0\n7,8,\n5,6,0\n",
     "3 4 1;5 6 0;",
     "3 rows are left out",
     ""},
    {{.label_column = IMPORT_LABEL_AUTO, .missing = IMPORT_MISSING_MEAN},
     "a,b,class\n1,,0\n3,4,1\n5,6,0\n",
     "1 5 0;3 4 1;5 6 0;",
     "",
     ""},
    {{.label_column = IMPORT_LABEL_AUTO},
     "a,b,class\n1,2,low\n3,4,high\n5,6,low\n",
     "1 2 1;3 4 0;5 6 1;",
     "2 classes: 0 high, 1 low",
     ""},
    {{.label_column =
          IMPORT_LABEL_AUTO}, /* two forms of Unicode; the first letter of kalam grows */
     "a,b,class\n1,2,caf\u00e9\n3,4,cafe\u0301\n5,6,\u0958\n7,8,\u0915\u093c\n",
     "1 2 0;3 4 0;5 6 1;7 8 1;",
     "2 classes: 0 caf\u00e9, 1 \u0915\u093c",
     ""},
    {{.label_column = IMPORT_LABEL_AUTO},
     "a,b,class\n1,True,-1\n3,False,1\n5,true,1\n",
     "1 1 0;3 0 1;5 1 1;",
     "2 classes: 0 -1, 1 1",
     ""},
    {{.label_column = IMPORT_LABEL_AUTO},
     "a,b,class\n1,2,1\n3,4,2\n5,6,3\n",
     "1 2 0;3 4 1;5 6 2;",
     "3 classes: 0 1, 1 2, 2 3",
     ""},
    {{.label_column = IMPORT_LABEL_AUTO},
     "a,b,price\n1,2,20.5\n3,4,21\n",
     "1 2 20.5;3 4 21;",
     "value to predict in column 3 (price)",
     ""},
    {{.label_column = IMPORT_LABEL_AUTO, .target = IMPORT_TARGET_VALUE},
     "a,b,price\n1,2,200000\n3,4,210000\n",
     "1 2 200000;3 4 210000;",
     "value to predict",
     ""},
    {{.label_column = IMPORT_LABEL_AUTO},
     "id,b,class\n1700000001,2,0\n1700000002,4,1\n",
     "1.7e+09 2 0;1.7e+09 4 1;",
     "",
     "column 1 (id): 1700000002 becomes 1700000000"},
};

START_TEST(what_decides_is_said)
{
    double scale = 0;
    options = decided[_i].options;
    options.scale = scale;
    options.tell = keep_line;
    int code = import_text(decided[_i].text, strlen(decided[_i].text));
    ck_assert_msg(code == ONWARD_OK, "%s: %s", decided[_i].text, failure.text);
    ck_assert_str_eq(rows_of("train"), decided[_i].rows);
    ck_assert_msg(strstr(told, decided[_i].line) != NULL, "%s: %s", decided[_i].text, told);
    ck_assert_msg(strstr(warned, decided[_i].warning) != NULL, "%s: %s", decided[_i].text, warned);
}
END_TEST

/* A table that can be read in more than one way is refused, with the option that decides. */
static const struct {
    const char *text, *expected;
} unclear[] = {
    {"length,width,class\n4,7,3,0,0\n6,0,3,1,1\n",
     "in.csv:1: the header has 3 columns, and line 2 has 5"},
    {"height,class\n1,75,0\n1,62,1\n", "in.csv:1: the header has 2 columns, and line 2 has 3"},
    {"a\tb\tclass\n1,234\t2\t0\n", "\"1,234\" has a decimal comma or a comma between thousands"},
    {"4.7x,3.5,0\n6.1,3.1,1\n", "in.csv:1: has names and numbers"},
    {"label,class,b\n1,2,3\n", "column label or column class is the class: add --label-column"},
    {"NA,NA,NA\n4.7,3.0,1\n",
     "in.csv:1: column 1: expected a number, found \"NA\"; --missing drop"},
    {",,\n4.7,3.0,1\n", "in.csv:1: has no value"},
    {"a,b,class\n1,2,0\n1,9.97e36,0\n",
     "in.csv:3: column 2 (b): 9.97e+36 stands for a missing value"},
    {"a,b,class\n1,2,M\xe4rz\n3,4,Mai\n", "in.csv:2: column 3 (class): expected a class in UTF-8"},
    {"L\xe4nge,b,class\n1,2,0\n", "in.csv:1: the name of column 1 is not UTF-8: add its encoding"},
    {"day,b,class\n2024-01-05,2,0\n",
     "found \"2024-01-05\"; --text-column 'day' makes each text a feature, --leave-out 'day'"},
    {"kind,b,c,d\nlow,2,x y,0\n",
     "column kind holds texts, and column d is the last one: add --label-column"},
    {"a,b,class\n1,2,0\nMean,2,0\n", "found \"Mean\"; remove the line if it is no sample"},
    {"{\"a\": 1}\n", "in.csv: is JSON, expected a table as text: pandas.read_json"},
    {"a,b,class\n1,2,0\n#DIV/0!,2,0\n",
     "in.csv:3: column 1 (a): expected a number, found \"#DIV/0!\""},
    {"a,b,class\n1,2,\n3,4,\n", "in.csv:2: column 3 (class): expected a class"},
    {"PK\3\4,,,,", "is a zip archive or an .xlsx workbook"},
};

START_TEST(what_is_unclear_is_refused)
{
    ck_assert_int_eq(import_text(unclear[_i].text, strlen(unclear[_i].text)), ONWARD_ERR_INPUT);
    ck_assert_msg(strstr(failure.text, unclear[_i].expected) != NULL, "%s", failure.text);
}
END_TEST

/* The columns of the test split, which are those of the training split in any order, and what is
 * wrong with them. */
static const struct {
    const char *text, *rows, *expected;
} tests_of[] = {
    {"length,width,class\n4.7,3,0\n", "4.7 3 0;", ""},
    {"class,width,length\n0,3,4.7\n", "4.7 3 0;", ""},
    {"width;more;length;class\n3;9;4,7;0\n", "4.7 3 0;", "column more is left out"},
    {"4.7,3,0\n", "4.7 3 0;", ""},
    {"length,class\n4.7,0\n", NULL, "has 2 columns"},
    {"length,width\n4.7,3\n", NULL, "column 3 (class), as a test needs its classes"},
    {"4.7,0\n", NULL, "has 2 columns, expected 3"},
};

START_TEST(test_columns_are_matched_by_name)
{
    char train[64], test[64];
    snprintf(train, sizeof train, "%s/train.csv", scratch);
    snprintf(test, sizeof test, "%s/test.csv", scratch);
    write_file(train, written[0], strlen(written[0]));
    write_file(test, tests_of[_i].text, strlen(tests_of[_i].text));
    struct import_split splits[] = {{"train", train, NULL}, {"test", test, NULL}};
    int code = import_csv(splits, 2, in_scratch("out.h5"), &options, &failure);
    ck_assert_msg(code == (tests_of[_i].rows ? ONWARD_OK : ONWARD_ERR_INPUT), "%s", failure.text);
    if (tests_of[_i].rows)
        ck_assert_str_eq(rows_of("test"), tests_of[_i].rows);
    const char *said = tests_of[_i].rows ? warned : failure.text;
    ck_assert_msg(strstr(said, tests_of[_i].expected) != NULL, "%s", said);
}
END_TEST

/* In thousands beside 1 to 3: readers give both on one scale, if they are asked for it. */
START_TEST(features_come_to_one_scale)
{
    struct reader *reader = NULL;
    float x[6];
    int32_t y[3];
    const char *text = "income,age,class\n10000,1,0\n20000,2,1\n30000,3,0\n";
    ck_ok(import_text(text, strlen(text)));
    ck_assert_ptr_nonnull(strstr(told, "features are of different scale"));
    ck_ok(reader_open(in_scratch("out.h5"), "train", _i ? 1 << 20 : 0, &reader, &failure));
    ck_ok(reader_rows_range(reader, 0, 3, x, y, &failure));
    ck_assert(x[0] == 10000 && x[1] == 1);
    ck_assert(reader_use_units(reader));
    ck_ok(reader_rows_range(reader, 0, 3, x, y, &failure));
    for (int i = 0; i < 6; i++)
        ck_assert_float_eq_tol(x[i], (float)(i / 2 - 1) * 1.2247449F, 1e-6F);
    reader_close(reader);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("store import csv");
    TCase *tests = tcase_create("csv");
    tcase_add_checked_fixture(tests, set_up, remove_scratch);
    tcase_set_timeout(tests, 60);
    tcase_add_loop_test(tests, csv_good_files, 0, (int)(sizeof good_csv / sizeof *good_csv));
    tcase_add_loop_test(tests, csv_bad_files, 0, (int)(sizeof bad_csv / sizeof *bad_csv));
    tcase_add_test(tests, csv_bytes_that_are_no_text);
    tcase_add_test(tests, csv_line_beyond_the_bound);
    tcase_add_test(tests, csv_large);
    tcase_add_loop_test(tests, all_ways_of_writing_are_one, 0,
                        (int)(sizeof written / sizeof *written));
    tcase_add_loop_test(tests, other_encodings_are_read, 0,
                        (int)(sizeof encodings / sizeof *encodings));
    tcase_add_loop_test(tests, what_decides_is_said, 0, (int)(sizeof decided / sizeof *decided));
    tcase_add_loop_test(tests, what_is_unclear_is_refused, 0,
                        (int)(sizeof unclear / sizeof *unclear));
    tcase_add_loop_test(tests, test_columns_are_matched_by_name, 0,
                        (int)(sizeof tests_of / sizeof *tests_of));
    tcase_add_loop_test(tests, features_come_to_one_scale, 0, 2);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
