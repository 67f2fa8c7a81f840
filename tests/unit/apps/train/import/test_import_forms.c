/* test_import_forms.c - a table reads as the same samples in whatever form it is written, and
 * from however many files. The forms of each random table are drawn one by one, so that they meet
 * in all ways. */
#include "store_fixture.h"

#include <iconv.h>
#include <math.h>
#include <zlib.h>

#include "apps/train/data/reader.h"
#include "apps/train/import/import.h"
#include "run_suite.h"

enum { FEATURES = 3, MOST_ROWS = 12, TABLES = 400, TEXT_BYTES = 1 << 14 };

static struct import_options options;
static char told[4096]; /* lines of the newest import, and its warnings */

static void keep_line(void *context, bool is_warning, const char *line)
{
    (void)context;
    snprintf(told + strlen(told), sizeof told - strlen(told), "%s%s\n",
             is_warning ? "warning: " : "", line);
}

static void set_up(void)
{
    make_scratch_in_memory();
    import_options_init(&options);
    options.tell = keep_line;
    told[0] = '\0';
}

/* Hundredths, so that each is written exactly. */
struct table {
    int rows;
    long cells[MOST_ROWS][FEATURES];
    int classes[MOST_ROWS];
};

struct form {
    char separator, decimal;
    bool has_header, has_names, has_title, has_units, has_comment, is_quoted, ends_empty;
    char group;                   /* between thousands; 0: none */
    int minus;                    /* how numbers below 0 are written */
    const char *line_end, *money; /* money: before the last feature */
    const char *encoding;
    bool has_mark; /* a byte-order mark of UTF-8 */
    bool is_packed;
};

static uint64_t drawn; /* state of the draws */

static unsigned draw(unsigned below)
{
    drawn = drawn * 6364136223846793005u + 1442695040888963407u;
    return (unsigned)(drawn >> 33) % below;
}

static struct form draw_form(void)
{
    static const char separators[] = {',', ';', '\t', '|'};
    static const char *const ends[] = {"\n", "\r\n", "\r"};
    static const char *const encodings[] = {"UTF-8", "UTF-8", "UTF-8", "UTF-16", "UTF-16LE"};
    struct form form = {.separator = separators[draw(4)], .has_header = draw(4) > 0};
    form.decimal = form.separator != ',' && draw(2) ? ',' : '.';
    form.has_names = draw(2);
    form.has_title = form.has_header && draw(4) == 0;
    form.has_units = form.has_header && draw(4) == 0;
    form.has_comment = draw(4) == 0;
    form.is_quoted = draw(3) == 0;
    form.ends_empty = draw(4) == 0;
    if (draw(2))
        form.group = " '."[draw(3)];
    if (form.group == '.' && form.decimal == '.') /* a comma, where it does not separate */
        form.group = form.is_quoted || form.separator != ',' ? ',' : 0;
    form.minus = (int)draw(4);
    form.line_end = ends[draw(3)];
    form.money = draw(5) ? "" : "$";
    form.encoding = encodings[draw(5)];
    form.has_mark = strcmp(form.encoding, "UTF-8") == 0 && draw(2);
    form.is_packed = draw(4) == 0;
    return form;
}

static struct table draw_table(void)
{
    struct table table = {.rows = 4 + (int)draw(MOST_ROWS - 3)};
    for (int row = 0; row < table.rows; row++) {
        for (int i = 0; i < FEATURES; i++)
            table.cells[row][i] = (long)draw(i == 1 ? 500000 : 900) - (i == 2 ? 450 : 0) + 101;
        table.cells[row][0] |= 1; /* has decimals, so that a row is no header */
        table.classes[row] = row < 3 ? row : (int)draw(3);
    }
    return table;
}

static int write_number(char *to, long hundredths, const struct form *form, const char *money)
{
    static const char *const minus[][2] = {{"-", ""}, {"\xe2\x88\x92", ""}, {"(", ")"}, {"", "-"}};
    long whole = labs(hundredths) / 100, decimals = labs(hundredths) % 100;
    const char *const *sign = hundredths < 0 ? minus[form->minus] : (const char *const[]){"", ""};
    char digits[32];
    if (form->group && whole >= 1000)
        snprintf(digits, sizeof digits, "%ld%c%03ld", whole / 1000, form->group, whole % 1000);
    else
        snprintf(digits, sizeof digits, "%ld", whole);
    return sprintf(to, "%s%s%s%c%02ld%s", sign[0], money, digits, form->decimal, decimals, sign[1]);
}

static int write_line(char *to, const struct form *form, const char *const *fields)
{
    const char *quote = form->is_quoted ? "\"" : "";
    char *at = to;
    for (int i = 0; i <= FEATURES; i++) {
        if (i > 0)
            *at++ = form->separator;
        at += sprintf(at, "%s%s%s", quote, fields[i], quote);
    }
    return (int)(at - to) + sprintf(at, "%s", form->line_end);
}

static size_t write_table(char *text, const struct table *table, const struct form *form)
{
    static const char *const names[] = {"length", "load", "shift", "class"};
    static const char *const units[] = {"cm", "kg", "-", ""};
    static const char *const classes[] = {"low", "mid", "top"};
    char *at = text;
    if (form->has_title)
        at += sprintf(at, "Measured in May%s%s", form->line_end, form->line_end);
    if (form->has_comment)
        at += sprintf(at, "# made by a program%s", form->line_end);
    if (form->has_header)
        at += write_line(at, form, names);
    if (form->has_units)
        at += write_line(at, form, units);
    for (int row = 0; row < table->rows; row++) {
        char numbers[FEATURES][40], number[8];
        for (int i = 0; i < FEATURES; i++)
            write_number(numbers[i], table->cells[row][i], form, i == 1 ? form->money : "");
        snprintf(number, sizeof number, "%d", table->classes[row]);
        const char *class = form->has_names ? classes[table->classes[row]] : number;
        at +=
            write_line(at, form, (const char *const[]){numbers[0], numbers[1], numbers[2], class});
    }
    if (form->ends_empty)
        at += sprintf(at, "%c%c%c%s%s", form->separator, form->separator, form->separator,
                      form->line_end, form->line_end);
    return (size_t)(at - text);
}

static void save(const char *path, const struct form *form, char *text, size_t size)
{
    char encoded[4 * TEXT_BYTES], *to = encoded;
    size_t room = sizeof encoded;
    iconv_t converter = iconv_open(form->encoding, "UTF-8");
    if (form->has_mark) {
        memcpy(to, "\xef\xbb\xbf", 3);
        to += 3;
    }
    ck_assert_uint_ne(iconv(converter, &text, &size, &to, &room), (size_t)-1);
    iconv_close(converter);
    gzFile file = gzopen(path, form->is_packed ? "wb1" : "wbT");
    ck_assert_int_eq(gzwrite(file, encoded, (unsigned)(to - encoded)), to - encoded);
    ck_assert_int_eq(gzclose(file), Z_OK);
}

static void check_samples(const struct table *table, const char *text)
{
    struct reader *reader = NULL;
    ck_ok(reader_open(in_scratch("out.h5"), "train", 1 << 20, &reader, &failure));
    ck_assert_msg(reader_rows(reader) == (uint64_t)table->rows &&
                      reader_features(reader) == FEATURES && reader_classes(reader) == 3,
                  "%s\n%s", text, told);
    for (int row = 0; row < table->rows; row++) {
        float x[FEATURES];
        int32_t y = -1;
        ck_ok(reader_rows_range(reader, (uint64_t)row, 1, x, &y, &failure));
        ck_assert_msg(y == table->classes[row], "row %d: class %d\n%s", row, y, text);
        for (int i = 0; i < FEATURES; i++)
            ck_assert_msg(x[i] == (float)((double)table->cells[row][i] / 100), "row %d: %g\n%s",
                          row, (double)x[i], text);
    }
    reader_close(reader);
}

START_TEST(a_table_reads_the_same_in_every_form)
{
    static char text[TEXT_BYTES];
    drawn = 20;
    for (int i = 0; i < TABLES; i++) {
        struct table table = draw_table();
        struct form form = draw_form();
        size_t size = write_table(text, &table, &form);
        const char *path = in_scratch("in.csv");
        told[0] = '\0';
        save(path, &form, text, size);
        struct import_split split = {"train", path, NULL};
        int code = import_csv(&split, 1, in_scratch("out.h5"), &options, &failure);
        ck_assert_msg(code == ONWARD_OK, "table %d: %s\n%s", i, failure.text, text);
        check_samples(&table, text);
    }
}
END_TEST

/* Parts of one table, with their columns in another order, are as the whole. */
START_TEST(several_files_are_one_table)
{
    static const char *const parts[] = {"a,b,class\n1,2.5,low\n3,4.5,top\n",
                                        "class,b,a\nmid,6.5,5\n", "a,b,class\n7,8.5,top\n"};
    static const char whole[] = "a,b,class\n1,2.5,low\n3,4.5,top\n5,6.5,mid\n7,8.5,top\n";
    struct import_split files[3], one = {"train", in_scratch("whole.csv"), NULL};
    size_t size = 0, whole_size = 0;
    options.test_fraction = 0.5;
    write_file(one.features, whole, strlen(whole));
    ck_ok(import_csv(&one, 1, in_scratch("out.h5"), &options, &failure));
    unsigned char *expected = read_file(in_scratch("out.h5"), &whole_size);
    for (int i = 0; i < 3; i++) {
        static char kept[3][64];
        snprintf(kept[i], sizeof kept[i], "%s/%d.csv", scratch, i + 1);
        write_file(kept[i], parts[i], strlen(parts[i]));
        files[i] = (struct import_split){"train", kept[i], NULL};
    }
    ck_ok(import_csv(files, 3, in_scratch("out.h5"), &options, &failure));
    unsigned char *found = read_file(in_scratch("out.h5"), &size);
    ck_assert_uint_eq(size, whole_size);
    ck_assert_mem_eq(found, expected, size);
    free(found);
    free(expected);
}
END_TEST

static const struct {
    const char *text, *line;
} lines[] = {
    {"a,b,class\ncm,kg,\n1,2.5,0\n3,4.5,1\n", ":2: is skipped, as it holds the units"},
    {"a,b,class\n1,2,small\n3,4,large\n5,6,Small\n", "\"Small\" and \"small\" are two classes"},
    {"a,b,class\n1,2,M\u00d6WE\n3,4,M\u00f6we\n",
     "\"M\u00d6WE\" and \"M\u00f6we\" are two classes"},
    {"a,b,class\n1,2,ok\n3,4,\uff4f\uff4b\n", "\"ok\" and \"\uff4f\uff4b\" are two classes"},
    {"a,b,c\n5.5,yes,0\n3.5,no,0\n", "1 class: all samples have the same"},
    {"a,b,class\n1,2,New York\n3,4,York\n5,6,new york.\n",
     "\"New York\" and \"new york.\" are two"},
};

START_TEST(what_was_typed_is_said)
{
    struct import_split split = {"train", in_scratch("in.csv"), NULL};
    write_file(split.features, lines[_i].text, strlen(lines[_i].text));
    ck_ok(import_csv(&split, 1, in_scratch("out.h5"), &options, &failure));
    ck_assert_msg(strstr(told, lines[_i].line) != NULL, "%s", told);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("import forms");
    TCase *tests = tcase_create("forms");
    tcase_add_checked_fixture(tests, set_up, remove_scratch);
    tcase_set_timeout(tests, 60);
    tcase_add_test(tests, a_table_reads_the_same_in_every_form);
    tcase_add_test(tests, several_files_are_one_table);
    tcase_add_loop_test(tests, what_was_typed_is_said, 0, (int)(sizeof lines / sizeof *lines));
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
