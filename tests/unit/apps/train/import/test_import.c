/* test_import.c - IDX files become data files that the reader gives back; bad files are
 * refused with one line that names file and place, and leave the old output as it was. */
#include "store_fixture.h"

#include <zlib.h>

#include "apps/train/data/reader.h"
#include "apps/train/import/import.h"
#include "run_suite.h"
#include "store/result/result.h"

static struct import_options options;

static const char one_row[] = "1,2,0\n";

static int import_row(const char *output)
{
    char path[64];
    struct import_options plain;
    snprintf(path, sizeof path, "%s/row.csv", scratch);
    write_file(path, one_row, strlen(one_row));
    struct import_split split = {"train", path, NULL};
    import_options_init(&plain);
    int code = import_csv(&split, 1, output, &plain, &failure);
    unlink(path);
    return code;
}

/* Bytes of a data file that a failed import must leave as it is. */
static unsigned char *old_bytes;
static size_t old_size;

static void make_old(const char *output)
{
    ck_ok(import_row(output));
    old_bytes = read_file(output, &old_size);
}

static void check_old(const char *output)
{
    size_t size = 0;
    unsigned char *bytes = read_file(output, &size);
    ck_assert(size == old_size && memcmp(bytes, old_bytes, size) == 0);
    free(bytes);
    free(old_bytes);
}

static void set_up(void)
{
    make_scratch();
    import_options_init(&options);
}

/* An IDX file: head, then size bytes of pattern (i * 7) % 251, or all of `fill` where that is >= 0.
 */
static const char *make_idx(const char *name, int ndims, const uint32_t *dims, size_t size,
                            int fill, bool gzip)
{
    const char *path = in_scratch(name);
    unsigned char head[64] = {0, 0, 8, (unsigned char)ndims};
    gzFile file = gzopen(path, gzip ? "wb" : "wbT");
    ck_assert_ptr_nonnull(file);
    for (int i = 0; i < ndims; i++)
        for (int k = 0; k < 4; k++)
            head[4 + 4 * i + k] = (unsigned char)(dims[i] >> (24 - 8 * k));
    gzwrite(file, head, (unsigned)(4 + 4 * ndims));
    for (size_t i = 0; i < size; i++)
        gzputc(file, fill >= 0 ? fill : (int)(i * 7 % 251));
    ck_assert_int_eq(gzclose(file), Z_OK);
    return path;
}

static void check_rows(const char *path, const char *split, uint64_t rows, uint64_t features)
{
    struct reader *reader = NULL;
    float x[64];
    int32_t y = -1;
    ck_ok(reader_open(path, split, 0, &reader, &failure));
    ck_assert_uint_eq(reader_rows(reader), rows);
    ck_assert_uint_eq(reader_features(reader), features);
    for (uint64_t row = 0; row < rows; row++) {
        ck_ok(reader_rows_range(reader, row, 1, x, &y, &failure));
        for (uint64_t i = 0; i < features; i++)
            ck_assert_float_eq(x[i], (float)((row * features + i) * 7 % 251) * (float)(1.0 / 255));
        ck_assert_int_eq(y, (int)(row * 7 % 251));
    }
    reader_close(reader);
}

/* Files whose bytes are right: rows of 3 x 4 and labels. */
static void make_good(const char *images, const char *labels, uint32_t rows, bool gzip)
{
    make_idx(images, 3, (uint32_t[]){rows, 3, 4}, (size_t)rows * 12, -1, gzip);
    make_idx(labels, 1, (uint32_t[]){rows}, rows, -1, gzip);
}

START_TEST(idx_plain_and_gzip)
{
    make_good("i1", "l1", 20, _i);
    make_good("i2", "l2", 5, !_i);
    struct import_split splits[] = {{"train", strdup(in_scratch("i1")), strdup(in_scratch("l1"))},
                                    {"test", strdup(in_scratch("i2")), strdup(in_scratch("l2"))}};
    const char *output = in_scratch("out.h5");
    ck_ok(import_idx(splits, 2, output, &options, &failure));
    check_rows(in_scratch("out.h5"), "train", 20, 12);
    check_rows(in_scratch("out.h5"), "test", 5, 12);
    ck_assert_int_eq(count_entries(scratch), 5);
    for (int i = 0; i < 2; i++) {
        free((char *)splits[i].features);
        free((char *)splits[i].labels);
    }
}
END_TEST

/* Bytes of images (head of 3 dimensions, data) and labels; what is wrong, and the text. */
static const struct {
    const char *what;
    uint32_t image_dims[3], label_dims[1];
    size_t image_bytes, label_bytes;
    int gzip_cut; /* bytes to cut off the gzip file of images */
    const char *text;
} bad_idx[] = {
    {"images truncated",
     {4, 2, 2},
     {4},
     15,
     4,
     0,
     "images: is truncated: it ends within its samples, after 31 bytes, expected 32"},
    {"images trailing", {4, 2, 2}, {4}, 17, 4, 0, "images: has bytes behind"},
    {"labels truncated",
     {4, 2, 2},
     {4},
     16,
     3,
     0,
     "labels: is truncated: it ends within its labels, after 11 bytes, expected 12"},
    {"labels trailing", {4, 2, 2}, {4}, 16, 5, 0, "labels: has bytes behind"},
    {"fewer labels", {4, 2, 2}, {3}, 16, 3, 0, "has 3 labels, expected 4"},
    {"no rows", {0, 2, 2}, {0}, 0, 0, 0, "dimension 0 is 0"},
    {"huge rows", {4, 0x40000000, 0x40000000}, {4}, 16, 4, 0, "features a sample"},
    {"huge count", {0xffffffff, 2, 2}, {0xffffffff}, 16, 4, 0, "labels: is truncated"},
    {"gzip cut", {40, 2, 2}, {40}, 160, 40, 1, "images: "},
    {"gzip cut in data", {400, 2, 2}, {400}, 1600, 400, 12, " bytes when unpacked, expected 1616"},
};

START_TEST(idx_bad_files)
{
    char images[64], labels[64];
    snprintf(images, sizeof images, "%s/images", scratch);
    snprintf(labels, sizeof labels, "%s/labels", scratch);
    make_idx("images", 3, bad_idx[_i].image_dims, bad_idx[_i].image_bytes, 1,
             bad_idx[_i].gzip_cut > 0);
    make_idx("labels", 1, bad_idx[_i].label_dims, bad_idx[_i].label_bytes, 1, false);
    if (bad_idx[_i].gzip_cut > 0) {
        struct stat status;
        stat(images, &status);
        ck_assert_int_eq(truncate(images, status.st_size - bad_idx[_i].gzip_cut), 0);
    }
    make_old(in_scratch("out.h5"));
    struct import_split split = {"train", images, labels};
    ck_assert_msg(import_idx(&split, 1, in_scratch("out.h5"), &options, &failure) ==
                      ONWARD_ERR_INPUT,
                  "%s: %s", bad_idx[_i].what, failure.text);
    ck_assert_msg(strstr(failure.text, bad_idx[_i].text) != NULL, "%s: %s", bad_idx[_i].what,
                  failure.text);
    ck_assert_ptr_null(strchr(failure.text, '\n'));
    ck_assert_int_eq(count_entries(scratch), 3);
    check_old(in_scratch("out.h5"));
}
END_TEST

/* First bytes that are no IDX head. */
static const struct {
    unsigned char head[8];
    size_t size;
    const char *text;
} bad_heads[] = {{{0}, 0, "is truncated"},
                 {{0, 0, 8}, 3, "is truncated: it ends within its first 4 bytes, after 3 bytes"},
                 {{0, 0, 10, 3, 0, 0, 0, 1}, 8, "expected 00 00 08"},
                 {{1, 0, 8, 3, 0, 0, 0, 1}, 8, "expected 00 00 08"},
                 {{0, 0, 8, 0, 0, 0, 0, 1}, 8, "has 0 dimensions"},
                 {{0, 0, 8, 1, 0, 0, 0, 1}, 8, "has 1 dimensions, expected 2 to"},
                 {{0, 0, 8, 9, 0, 0, 0, 1}, 8, "has 9 dimensions"},
                 {{0, 0, 8, 3, 0, 0, 0, 1}, 8, "is truncated"},
                 {{'P', 'K', 3, 4}, 8, "expected 00 00 08"}};

START_TEST(idx_bad_heads)
{
    char images[64], labels[64];
    snprintf(images, sizeof images, "%s/images", scratch);
    snprintf(labels, sizeof labels, "%s/labels", scratch);
    write_file(images, bad_heads[_i].head, bad_heads[_i].size);
    make_idx("labels", 1, (uint32_t[]){1}, 1, 1, false);
    struct import_split split = {"train", images, labels};
    ck_assert_int_eq(import_idx(&split, 1, in_scratch("out.h5"), &options, &failure),
                     ONWARD_ERR_INPUT);
    ck_assert_msg(strstr(failure.text, bad_heads[_i].text) != NULL, "%s", failure.text);
}
END_TEST

START_TEST(idx_splits_must_agree)
{
    make_idx("i1", 3, (uint32_t[]){2, 2, 2}, 8, 1, false);
    make_idx("i2", 3, (uint32_t[]){2, 1, 4}, 8, 1, false);
    make_idx("l", 1, (uint32_t[]){2}, 2, 1, false);
    char i1[64], i2[64], l[64];
    snprintf(i1, sizeof i1, "%s/i1", scratch);
    snprintf(i2, sizeof i2, "%s/i2", scratch);
    snprintf(l, sizeof l, "%s/l", scratch);
    struct import_split splits[] = {{"train", i1, l}, {"test", i2, l}};
    ck_assert_int_eq(import_idx(splits, 2, in_scratch("out.h5"), &options, &failure),
                     ONWARD_ERR_INPUT);
    ck_assert_ptr_nonnull(strstr(failure.text, "another shape"));
    splits[1].name = "train";
    ck_assert_int_eq(import_idx(splits, 2, in_scratch("out.h5"), &options, &failure),
                     ONWARD_ERR_ARGUMENT);
    splits[1] = (struct import_split){"test", in_scratch("none"), l};
    ck_assert_int_eq(import_idx(splits, 2, in_scratch("out.h5"), &options, &failure),
                     ONWARD_ERR_NOT_FOUND);
}
END_TEST

START_TEST(full_disk_leaves_the_old_output)
{
    char small[64], output[80], images[64], labels[64];
    snprintf(small, sizeof small, "%s/small", scratch);
    snprintf(output, sizeof output, "%s/out.h5", small);
    snprintf(images, sizeof images, "%s/images", scratch);
    snprintf(labels, sizeof labels, "%s/labels", scratch);
    make_idx("images", 3, (uint32_t[]){4000, 16, 16}, 4000 * 256, 1, true);
    make_idx("labels", 1, (uint32_t[]){4000}, 4000, 1, false);
    if (!mount_small(small, 256))
        return;
    make_old(output);
    struct import_split split = {"train", images, labels};
    ck_assert_int_eq(import_idx(&split, 1, output, &options, &failure), ONWARD_ERR_NO_SPACE);
    ck_assert_msg(strstr(failure.text, "out.h5: cannot write") != NULL, "%s", failure.text);
    ck_assert_int_eq(count_entries(small), 1);
    check_old(output);
    umount(small);
}
END_TEST

START_TEST(output_in_no_directory)
{
    ck_assert_int_eq(import_row(in_scratch("none/out.h5")), ONWARD_ERR_IO);
}
END_TEST

/* What a person would miss is not replaced: an input under any name, or a file of another kind. */
START_TEST(only_data_files_are_replaced)
{
    static const char *const outputs[][2] = {{"l1", "l1: is an input of this import"},
                                             {"link", "link: is an input of this import"},
                                             {"notes", "notes: exists and is not a data file"},
                                             {"result.h5", "exists and is not a data file"},
                                             {"folder", "folder: is no plain file"}};
    char images[64], labels[64], output[64];
    make_good("i1", "l1", 20, false);
    snprintf(images, sizeof images, "%s/i1", scratch);
    snprintf(labels, sizeof labels, "%s/l1", scratch);
    snprintf(output, sizeof output, "%s/%s", scratch, outputs[_i][0]);
    ck_assert_int_eq(symlink("i1", in_scratch("link")), 0);
    ck_assert_int_eq(mkdir(in_scratch("folder"), 0777), 0);
    write_file(in_scratch("notes"), "notes", 5);
    struct result *result = NULL;
    ck_ok(result_open("task", "", &result, &failure));
    ck_ok(result_save(result, in_scratch("result.h5"), &failure));
    result_close(result);
    struct import_split split = {"train", images, labels};
    ck_assert_int_eq(import_idx(&split, 1, output, &options, &failure), ONWARD_ERR_INPUT);
    ck_assert_msg(strstr(failure.text, outputs[_i][1]) != NULL, "%s", failure.text);
    ck_assert_int_eq(count_entries(scratch), 6);
    ck_ok(import_idx(&split, 1, in_scratch("out.h5"), &options, &failure));
    ck_ok(import_idx(&split, 1, in_scratch("out.h5"), &options, &failure));
    write_file(in_scratch("empty"), "", 0); /* as mktemp makes it */
    ck_ok(import_idx(&split, 1, in_scratch("empty"), &options, &failure));
}
END_TEST

/* Letters are numbered from 1: class 0 would have no sample. */
START_TEST(labels_from_1_are_numbered)
{
    const unsigned char labels[] = {0, 0, 8, 1, 0, 0, 0, 4, 1, 3, 2, 3};
    char images[64], path[64];
    struct reader *reader = NULL;
    float x[16];
    int32_t y[4];
    make_idx("i", 3, (uint32_t[]){4, 2, 2}, 16, 1, false);
    write_file(in_scratch("l"), labels, sizeof labels);
    snprintf(images, sizeof images, "%s/i", scratch);
    snprintf(path, sizeof path, "%s/l", scratch);
    struct import_split split = {"train", images, path};
    ck_ok(import_idx(&split, 1, in_scratch("out.h5"), &options, &failure));
    ck_ok(reader_open(in_scratch("out.h5"), "train", 0, &reader, &failure));
    ck_assert_uint_eq(reader_classes(reader), 3);
    ck_ok(reader_rows_range(reader, 0, 4, x, y, &failure));
    ck_assert(y[0] == 0 && y[1] == 2 && y[2] == 1 && y[3] == 2);
    char *names = reader_names(reader, "class_names", 3);
    ck_assert_ptr_nonnull(names);
    ck_assert_str_eq(names + 2 * READER_NAME_BYTES, "3");
    free(names);
    reader_close(reader);
}
END_TEST

/* Two samples of two features, -1.5 and 2 and then 3 and 4, with classes 1 and 0. */
static const struct {
    unsigned char features[44], labels[24];
    size_t feature_bytes, label_bytes;
    float first; /* whole numbers have -2 */
} typed[] = {
    {{0, 0, 13,   2, 0, 0, 0,    2,    0, 0, 0,    2,    0xbf, 0xc0,
      0, 0, 0x40, 0, 0, 0, 0x40, 0x40, 0, 0, 0x40, 0x80, 0,    0},
     {0, 0, 12, 1, 0, 0, 0, 2, 0, 0, 0, 1, 0, 0, 0, 0},
     28,
     16,
     -1.5f},
    {{0, 0,    14, 2, 0, 0, 0, 2, 0, 0,    0, 2, 0xbf, 0xf8, 0, 0, 0, 0,    0,
      0, 0x40, 0,  0, 0, 0, 0, 0, 0, 0x40, 8, 0, 0,    0,    0, 0, 0, 0x40, 0x10},
     {0, 0, 9, 1, 0, 0, 0, 2, 1, 0},
     44,
     10,
     -1.5f},
    {{0, 0, 11, 2, 0, 0, 0, 2, 0, 0, 0, 2, 0xff, 0xfe, 0, 2, 0, 3, 0, 4},
     {0, 0, 11, 1, 0, 0, 0, 2, 0, 1, 0, 0},
     20,
     12,
     -2},
};

START_TEST(idx_of_other_numbers)
{
    struct reader *reader = NULL;
    char images[64], labels[64];
    float x[4];
    int32_t y[2];
    snprintf(images, sizeof images, "%s/i", scratch);
    snprintf(labels, sizeof labels, "%s/l", scratch);
    write_file(images, typed[_i].features, typed[_i].feature_bytes);
    write_file(labels, typed[_i].labels, typed[_i].label_bytes);
    struct import_split split = {"train", images, labels};
    ck_ok(import_idx(&split, 1, in_scratch("out.h5"), &options, &failure));
    ck_ok(reader_open(in_scratch("out.h5"), "train", 0, &reader, &failure));
    ck_ok(reader_rows_range(reader, 0, 2, x, y, &failure));
    ck_assert(x[0] == typed[_i].first && x[1] == 2 && x[2] == 3 && x[3] == 4);
    ck_assert(y[0] == 1 && y[1] == 0);
    reader_close(reader);
}
END_TEST

START_TEST(a_part_becomes_the_test_split)
{
    struct reader *train = NULL, *test = NULL;
    char images[64], labels[64];
    make_good("i1", "l1", 250, false);
    snprintf(images, sizeof images, "%s/i1", scratch);
    snprintf(labels, sizeof labels, "%s/l1", scratch);
    struct import_split split = {"train", images, labels};
    options.test_fraction = 0.2;
    ck_ok(import_idx(&split, 1, in_scratch("out.h5"), &options, &failure));
    ck_ok(reader_open(in_scratch("out.h5"), "train", 0, &train, &failure));
    ck_ok(reader_open(in_scratch("out.h5"), "test", 0, &test, &failure));
    ck_assert_uint_eq(reader_rows(train) + reader_rows(test), 250);
    ck_assert(reader_rows(test) > 30 && reader_rows(test) < 70);
    bool seen[250] = {false}; /* each row is in one of them, with its own class */
    for (uint64_t i = 0; i < 250; i++) {
        float x[12];
        int32_t y = -1;
        bool is_test = i >= reader_rows(train);
        ck_ok(reader_rows_range(is_test ? test : train, is_test ? i - reader_rows(train) : i, 1, x,
                                &y, &failure));
        uint64_t row = 0;
        while (row < 250 && (int32_t)(row * 7 % 251) != y)
            row++;
        ck_assert(row < 250 && !seen[row]);
        seen[row] = true;
        for (uint64_t k = 0; k < 12; k++)
            ck_assert_float_eq(x[k], (float)((row * 12 + k) * 7 % 251) * (float)(1.0 / 255));
    }
    reader_close(train);
    reader_close(test);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("store import");
    TCase *tests = tcase_create("import");
    tcase_add_checked_fixture(tests, set_up, remove_scratch);
    tcase_set_timeout(tests, 60);
    tcase_add_loop_test(tests, idx_plain_and_gzip, 0, 2);
    tcase_add_loop_test(tests, idx_bad_files, 0, (int)(sizeof bad_idx / sizeof *bad_idx));
    tcase_add_loop_test(tests, idx_bad_heads, 0, (int)(sizeof bad_heads / sizeof *bad_heads));
    tcase_add_test(tests, idx_splits_must_agree);
    tcase_add_test(tests, full_disk_leaves_the_old_output);
    tcase_add_test(tests, output_in_no_directory);
    tcase_add_loop_test(tests, only_data_files_are_replaced, 0, 5);
    tcase_add_test(tests, labels_from_1_are_numbered);
    tcase_add_loop_test(tests, idx_of_other_numbers, 0, 3);
    tcase_add_test(tests, a_part_becomes_the_test_split);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
