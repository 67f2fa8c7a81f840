/* test_reader_chunks.c - announced rows of a chunked dataset are fetched, and no other bytes. */
#include "store_fixture.h"

#define H5Dread_chunk_vers 1 /* the parameters of HDF5 1, also under HDF5 2 */
#include <hdf5.h>
#include <stdatomic.h>

#include "apps/train/data/reader.h"
#include "base/clock.h"
#include "run_suite.h"

enum { ROWS = 2030, HEIGHT = 6, WIDTH = 5, FEATURES = HEIGHT * WIDTH, FILE_BYTES = 10 << 20 };

static const struct layout {
    hsize_t chunk[3];
    bool is_compressed, is_newest_format;
    uint64_t rows_read; /* in order to deliver one row */
} layouts[] = {{{100, HEIGHT, WIDTH}, false, false, 100},
               {{100, 4, 2}, true, false, 100},
               {{64, 4, 2}, true, true, 64},
               {{1, HEIGHT, WIDTH}, false, true, 1},
               {{75000, HEIGHT, WIDTH}, false, false, 1}}; /* larger than HDF5's chunk cache */

/* One run crosses from chunk to chunk, and one reaches beyond the last row. */
static const struct reader_run runs[] = {{1290, 41}, {7, 1}, {ROWS - 5, 41}};
enum { RUN_COUNT = sizeof runs / sizeof runs[0] };

static bool is_fetched[FILE_BYTES], is_needed[FILE_BYTES];
static atomic_size_t fetched_bytes;

/* Stands in for the C library's function, and notes which bytes the kernel would fetch. */
int posix_fadvise(int descriptor, off_t offset, off_t length, int advice)
{
    (void)descriptor;
    for (off_t at = offset; advice == POSIX_FADV_WILLNEED && at < offset + length; at++) {
        fetched_bytes += !is_fetched[at];
        is_fetched[at] = true;
    }
    return 0;
}

/* MATLAB's files have a user block, which shifts every address. */
static hid_t create_file(const struct layout *layout)
{
    hid_t creation = H5Pcreate(H5P_FILE_CREATE), access = H5Pcreate(H5P_FILE_ACCESS);
    H5Pset_userblock(creation, 512);
    if (layout->is_newest_format)
        H5Pset_libver_bounds(access, H5F_LIBVER_LATEST, H5F_LIBVER_LATEST);
    return H5Fcreate(in_scratch("d.h5"), H5F_ACC_TRUNC, creation, access);
}

/* The elements count up, so no two chunks have the same bytes. */
static void make_data(const struct layout *layout, bool is_written)
{
    static float x[ROWS * FEATURES];
    for (int i = 0; i < ROWS * FEATURES; i++)
        x[i] = (float)i;
    hid_t file = create_file(layout), creation = H5Pcreate(H5P_DATASET_CREATE);
    hid_t space = H5Screate_simple(3, (hsize_t[]){ROWS, HEIGHT, WIDTH},
                                   (hsize_t[]){H5S_UNLIMITED, HEIGHT, WIDTH});
    H5Pset_chunk(creation, 3, layout->chunk);
    if (layout->is_compressed)
        H5Pset_deflate(creation, 1);
    hid_t dataset =
        H5Dcreate2(file, "x_train", H5T_NATIVE_FLOAT, space, H5P_DEFAULT, creation, H5P_DEFAULT);
    if (is_written)
        ck_assert_int_ge(H5Dwrite(dataset, H5T_NATIVE_FLOAT, H5S_ALL, H5S_ALL, H5P_DEFAULT, x), 0);
    H5Dclose(dataset);
    H5Fclose(file);
}

static struct reader *open_data(void)
{
    const struct reader_place place = {
        .path = in_scratch("d.h5"), .split = "train", .has_no_y = true};
    struct reader *reader = NULL;
    ck_ok(reader_open_place(&place, 0, &reader, &failure));
    return reader;
}

/* Searches the file for the bytes of a chunk, and marks those that a read of `row` needs. */
static void mark_chunk(const struct layout *layout, hid_t dataset, const hsize_t *corner,
                       uint64_t row)
{
    static unsigned char chunk[FILE_BYTES];
    size_t file_bytes, row_bytes = FEATURES * sizeof(float);
    hsize_t bytes = 0;
    unsigned char *file = read_file(in_scratch("d.h5"), &file_bytes);
    ck_assert_int_ge(H5Dget_chunk_storage_size(dataset, corner, &bytes), 0);
    ck_assert_int_ge(H5Dread_chunk(dataset, H5P_DEFAULT, corner, &(uint32_t){0}, chunk), 0);
    const unsigned char *found = memmem(file, file_bytes, chunk, bytes);
    ck_assert_ptr_nonnull(found);
    if (layout->rows_read > 1)
        memset(is_needed + (found - file), true, bytes);
    else
        memset(is_needed + (found - file) + (row - corner[0]) * row_bytes, true, row_bytes);
    free(file);
}

static void mark_run(const struct layout *layout, const struct reader_run *run)
{
    hid_t file = H5Fopen(in_scratch("d.h5"), H5F_ACC_RDONLY, H5P_DEFAULT);
    hid_t dataset = H5Dopen2(file, "x_train", H5P_DEFAULT);
    for (uint64_t row = run->first; row < run->first + run->count && row < ROWS; row++)
        for (hsize_t i = 0; i < HEIGHT; i += layout->chunk[1])
            for (hsize_t k = 0; k < WIDTH; k += layout->chunk[2])
                mark_chunk(layout, dataset, (hsize_t[]){row - row % layout->chunk[0], i, k}, row);
    H5Dclose(dataset);
    H5Fclose(file);
}

static void await_needed_bytes(void)
{
    size_t needed_bytes = 0;
    for (size_t at = 0; at < FILE_BYTES; at++)
        needed_bytes += is_needed[at];
    for (int waited_ms = 0; fetched_bytes < needed_bytes && waited_ms < 20000; waited_ms++)
        sleep_ns(1000000);
}

START_TEST(the_bytes_of_announced_rows_are_fetched)
{
    float x[FEATURES];
    make_data(&layouts[_i], true);
    for (int i = 0; i < RUN_COUNT; i++)
        mark_run(&layouts[_i], &runs[i]);
    struct reader *reader = open_data();
    ck_assert(reader_reads_ahead(reader));
    ck_assert_uint_eq(reader_chunk_rows(reader), layouts[_i].rows_read);
    reader_bypass_cache(reader, 41); /* has no effect on chunks */
    reader_expect(reader, runs, RUN_COUNT, true);
    await_needed_bytes();
    ck_ok(reader_rows_range(reader, 7, 1, x, &(int32_t){0}, &failure));
    ck_assert(x[FEATURES - 1] == 8 * FEATURES - 1);
    reader_close(reader);
    ck_assert(memcmp(is_fetched, is_needed, FILE_BYTES) == 0);
}
END_TEST

START_TEST(chunks_that_were_never_written_are_not_fetched)
{
    float x[FEATURES] = {1};
    make_data(&layouts[_i], false);
    struct reader *reader = open_data();
    reader_expect(reader, runs, RUN_COUNT, true);
    ck_ok(reader_rows_range(reader, 7, 1, x, &(int32_t){0}, &failure));
    reader_close(reader);
    ck_assert(x[0] == 0 && fetched_bytes == 0);
}
END_TEST

int main(void)
{
    enum { LAYOUT_COUNT = sizeof layouts / sizeof layouts[0] };
    Suite *suite = suite_create("store reader chunks");
    TCase *tests = tcase_create("chunks");
    tcase_add_checked_fixture(tests, make_scratch, remove_scratch);
    tcase_set_timeout(tests, 120);
    tcase_add_loop_test(tests, the_bytes_of_announced_rows_are_fetched, 0, LAYOUT_COUNT);
    tcase_add_loop_test(tests, chunks_that_were_never_written_are_not_fetched, 0, LAYOUT_COUNT);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
