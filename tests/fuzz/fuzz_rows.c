/* fuzz_rows.c - any bytes as a table of rows for a model with three features. Byte 0: bit 0 says
 * that the model knows no names, so that the columns count by their order; bit 1 cuts the rest in
 * two files of one table, at its middle. The rows are refused with one line, or all of them can be
 * read. */
#include "apps/train/data/reader.h"
#include "apps/train/import/import.h"
#include "fuzz_scratch.h"

enum { FEATURES = 3 };

static void check_rows(const char *path)
{
    const struct reader_place place = {.path = path, .split = "rows", .has_no_y = true};
    struct reader *reader = NULL;
    struct error error = {0};
    float x[FEATURES];
    int32_t y = -1;
    fuzz_expect(reader_open_place(&place, 0, &reader, &error) == ONWARD_OK,
                "rows that the reader takes");
    fuzz_expect(reader_features(reader) == FEATURES, "the features of the model");
    for (uint64_t row = 0; row < reader_rows(reader); row++)
        fuzz_expect(reader_rows_range(reader, row, 1, x, &y, &error) == ONWARD_OK && y == 0,
                    "a row to be read");
    reader_close(reader);
    unlink(path);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char names[FEATURES][IMPORT_NAME_BYTES] = {"a", "b", "c"};
    char inputs[2][96], output[96];
    struct import_options options;
    struct error error = {0};
    if (size < 1)
        return 0;
    const struct import_wanted wanted = {data[0] & 1 ? NULL : names[0], FEATURES, "d"};
    size_t first = data[0] & 2 ? (size - 1) / 2 : size - 1;
    for (int i = 0; i < 2; i++)
        snprintf(inputs[i], sizeof inputs[i], "%s/in%d.csv", scratch(), i);
    snprintf(output, sizeof output, "%s/out.h5", scratch());
    scratch_write(inputs[0], data + 1, first);
    scratch_write(inputs[1], data + 1 + first, size - 1 - first);
    import_options_init(&options);
    options.wanted = &wanted;
    options.missing = IMPORT_MISSING_KEEP;
    const struct import_split files[] = {{"rows", inputs[0], NULL}, {"rows", inputs[1], NULL}};
    int code = import_csv(files, data[0] & 2 ? 2 : 1, output, &options, &error);
    if (code == ONWARD_OK)
        check_rows(output);
    else
        fuzz_expect(access(output, F_OK) != 0 && error.code == code && error.text[0] &&
                        !strchr(error.text, '\n'),
                    "one line for a failure, and no output");
    return 0;
}
