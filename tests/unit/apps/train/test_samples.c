/* test_samples.c - the order of the samples, and reading them from a file that is not cached. */
#include <check.h>
#include <hdf5.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "apps/train/mlp/samples.h"
#include "apps/train/mlp/shuffle.h"
#include "run_suite.h"

enum { ROWS = 20011, HELD = 1511, FEATURES = 3, CLASSES = 7, BATCH = 100, SUBTASKS = 3 };
enum { STEPS_OF_PASS = (ROWS - HELD) / BATCH, FILE_BYTES = 1 << 20 };
enum layout { FLOATS, OTHER_TYPES, COMPRESSED, LAYOUT_COUNT };

static char path[] = "/tmp/onward-samples-XXXXXX";
static struct config config;
static struct network *network;

static void put(hid_t file, const char *name, hid_t type, hsize_t width, bool is_compressed,
                const int *values)
{
    hid_t space = H5Screate_simple(2, (hsize_t[]){ROWS, width}, NULL);
    hid_t creation = H5Pcreate(H5P_DATASET_CREATE);
    if (is_compressed)
        ck_assert(H5Pset_chunk(creation, 2, (hsize_t[]){500, 1}) >= 0 &&
                  H5Pset_deflate(creation, 1) >= 0);
    hid_t dataset = H5Dcreate2(file, name, type, space, H5P_DEFAULT, creation, H5P_DEFAULT);
    ck_assert(H5Dwrite(dataset, H5T_NATIVE_INT, H5S_ALL, H5S_ALL, H5P_DEFAULT, values) >= 0);
    H5Dclose(dataset);
}

/* The features count up through the file. MATLAB's files have a user block, as these have. */
static struct reader *open_data(enum layout layout, size_t cache_bytes)
{
    static int x[ROWS * FEATURES], y[ROWS];
    struct reader *reader;
    for (int i = 0; i < ROWS * FEATURES; i++) {
        x[i] = i;
        y[i / FEATURES] = i / FEATURES % CLASSES;
    }
    hid_t creation = H5Pcreate(H5P_FILE_CREATE);
    H5Pset_userblock(creation, 512);
    hid_t file = H5Fcreate(path, H5F_ACC_TRUNC, creation, H5P_DEFAULT);
    bool is_plain = layout == FLOATS, is_compressed = layout == COMPRESSED;
    put(file, "x_train", is_plain ? H5T_NATIVE_FLOAT : H5T_IEEE_F64BE, FEATURES, is_compressed, x);
    put(file, "y_train", is_plain ? H5T_NATIVE_INT32 : H5T_NATIVE_UINT8, 1, is_compressed, y);
    H5Fclose(file);
    ck_assert_int_eq(reader_open(path, "train", cache_bytes, &reader, NULL), ONWARD_OK);
    return reader;
}

static void set_up(void)
{
    struct network_shape shape;
    strcpy(path, "/tmp/onward-samples-XXXXXX");
    ck_assert_int_eq(close(mkstemp(path)), 0);
    config = (struct config){.seed = 3, .batch = BATCH, .subtasks = SUBTASKS, .held_rows = HELD};
    network_shape_init(&shape, FEATURES, NULL, 0, CLASSES, NULL);
    ck_assert_int_eq(network_create(&shape, HELD, &network, NULL), ONWARD_OK);
}

static void tear_down(void)
{
    network_destroy(network);
    unlink(path);
}

/* Returns which row of the file is sample i of the network's input, and checks that it is whole. */
static int row_of(uint32_t i)
{
    const float *x = network_input(network) + (size_t)i * FEATURES;
    int row = (int)x[0] / FEATURES;
    if ((int)x[FEATURES - 1] != (row + 1) * FEATURES - 1 ||
        network_labels(network)[i] != row % CLASSES)
        ck_abort_msg("sample %u is not row %d", i, row);
    return row;
}

/* Lists the rows of the second pass over the data, then the held-out rows. Closes the reader. */
static void list_rows(struct reader *reader, int *rows)
{
    struct samples *samples = samples_create(&config, reader, HELD);
    for (int64_t step = STEPS_OF_PASS; step < 2 * STEPS_OF_PASS; step++) {
        if (step == STEPS_OF_PASS + 17) /* in the middle of all blocks */
            samples_drop_blocks(samples);
        for (uint32_t k = 0, count; k < SUBTASKS; k++) {
            ck_assert_int_eq(samples_read(samples, step, k, network, 0, &count, NULL), ONWARD_OK);
            for (uint32_t i = 0; i < count; i++)
                *rows++ = row_of(i);
        }
    }
    ck_assert_int_eq(samples_read_held(samples, 0, HELD, network, NULL), ONWARD_OK);
    for (uint32_t i = 0; i < HELD; i++)
        *rows++ = row_of(i);
    samples_destroy(samples);
    reader_close(reader);
}

START_TEST(the_file_gives_each_row_once_as_the_cache_does)
{
    static const uint32_t released_orders[] = {
        [SHUFFLE_ROWS] = 352505537U, [SHUFFLE_BLOCKS] = 2259920213U};
    static int cached[ROWS], read[ROWS];
    bool is_seen[ROWS] = {false};
    uint32_t order = 0;
    config.data.shuffle = _i % 2;
    list_rows(open_data(FLOATS, FILE_BYTES), cached);
    list_rows(open_data((enum layout)(_i / 2), 0), read);
    ck_assert_mem_eq(cached, read, sizeof read);
    for (int i = 0; i < ROWS; i++) {
        is_seen[read[i]] = true;
        order = order * 31 + (uint32_t)read[i];
    }
    ck_assert_ptr_null(memchr(is_seen, false, ROWS));
    ck_assert_uint_eq(order, released_orders[config.data.shuffle]);
}
END_TEST

START_TEST(single_rows_of_chunked_data_bring_advice)
{
    struct reader *reader = open_data((enum layout)_i, 0);
    struct samples *samples = samples_create(&config, reader, HELD);
    ck_assert_int_eq(samples_advice(samples) != NULL, _i == COMPRESSED);
    samples_destroy(samples);
    reader_close(reader);
}
END_TEST

/* Each row comes once, and each stream goes through its blocks row by row. */
static bool is_order_of_blocks(const struct shuffle_plan *plan)
{
    bool is_seen[100] = {false};
    uint64_t next[10] = {0};
    struct shuffle shuffle;
    shuffle_init(&shuffle, plan, 0);
    for (uint64_t place = 0; place < plan->rows; place++) {
        uint64_t row = shuffle_at(&shuffle, place), stream = place % plan->stream_count;
        if (row >= plan->rows || is_seen[row] ||
            (place != stream && row % plan->block_rows != 0 && row != next[stream]))
            return false;
        is_seen[row] = true;
        next[stream] = row + 1;
    }
    return true;
}

START_TEST(blocks_and_streams_of_any_size_give_an_order)
{
    for (uint64_t rows = 1; rows <= 100; rows++)
        for (uint64_t block = 1; block <= rows && block < 9; block++)
            for (uint64_t width = 1; width <= 5; width++)
                ck_assert(is_order_of_blocks(&(struct shuffle_plan){1, rows, block, width}));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("train samples");
    TCase *cases = tcase_create("samples");
    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_add_loop_test(cases, the_file_gives_each_row_once_as_the_cache_does, 0, 2 * LAYOUT_COUNT);
    tcase_add_loop_test(cases, single_rows_of_chunked_data_bring_advice, 0, LAYOUT_COUNT);
    tcase_add_test(cases, blocks_and_streams_of_any_size_give_an_order);
    suite_add_tcase(suite, cases);
    return run_suite(suite);
}
