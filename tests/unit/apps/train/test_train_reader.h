/* test_train_reader.h - what tests of the trainers have in place of the rest of the reader: data
 * with classes and without anything beside them. Included by one program a time, which has the
 * other functions itself. */
#ifndef TESTS_TRAIN_READER_H
#define TESTS_TRAIN_READER_H

#include "apps/train/data/reader_streams.h"

int reader_open_place(const struct reader_place *place, size_t cache_bytes, struct reader **reader,
                      struct error *error)
{
    return reader_open(place->path, place->split, cache_bytes, reader, error);
}

bool reader_has_class_count(const struct reader *reader)
{
    (void)reader;
    return true;
}

uint64_t reader_row_bytes(const struct reader *reader)
{
    return (reader_features(reader) + 1) * sizeof(float);
}

bool reader_is_cached(const struct reader *reader)
{
    (void)reader;
    return true;
}

bool reader_is_chunked(const struct reader *reader)
{
    (void)reader;
    return false;
}

struct streams *streams_create(struct reader *reader, uint64_t stream_count, uint64_t block_rows)
{
    (void)reader, (void)stream_count, (void)block_rows;
    return NULL;
}

void streams_clear(struct streams *streams)
{
    (void)streams;
}

void streams_destroy(struct streams *streams)
{
    (void)streams;
}

int streams_read(struct streams *streams, const uint64_t *rows, const uint64_t *numbers,
                 uint64_t count, float *x, int32_t *y, struct error *error)
{
    (void)streams, (void)rows, (void)numbers, (void)count, (void)x, (void)y;
    return error_set(error, ONWARD_ERR_ARGUMENT, "the double is cached, and has no streams");
}

bool reader_use_units(struct reader *reader)
{
    (void)reader;
    return false;
}

int reader_find_units(struct reader *reader, struct error *error)
{
    (void)reader;
    return error_set(error, ONWARD_ERR_ARGUMENT, "the double has no units");
}

int reader_copy_units(struct reader *reader, const struct reader *from, struct error *error)
{
    (void)from;
    return reader_find_units(reader, error);
}

bool reader_lacks_scale(struct reader *reader)
{
    (void)reader;
    return false;
}

int reader_check_values(struct reader *reader, struct error *error)
{
    (void)reader, (void)error;
    return ONWARD_OK;
}

char *reader_names(const struct reader *reader, const char *dataset, uint64_t count)
{
    (void)reader, (void)dataset, (void)count;
    return NULL;
}

char *reader_target(const struct reader *reader, char *name, size_t name_bytes)
{
    (void)reader, (void)name_bytes;
    name[0] = '\0';
    return name;
}

float reader_scale(const struct reader *reader)
{
    (void)reader;
    return 1;
}
const double *reader_offsets(const struct reader *reader)
{
    (void)reader;
    return NULL;
}

const double *reader_fills(const struct reader *reader)
{
    (void)reader;
    return NULL;
}

int reader_check_packing(const struct reader *train, const struct reader *test, struct error *error)
{
    (void)train, (void)test, (void)error;
    return ONWARD_OK;
}

const double *reader_units(const struct reader *reader)
{
    (void)reader;
    return NULL;
}

#endif
