/* reader_streams.c - see reader_streams.h. */
#include "apps/train/data/reader_streams.h"

#include <stdlib.h>

#include "apps/train/data/reader_internal.h"

struct stream {
    struct reader_run held; /* the rows that x and y hold */
    char *x;
    int32_t *y;
};

struct streams {
    struct reader *reader;
    uint64_t count, block_rows;
    struct stream list[];
};

struct streams *streams_create(struct reader *reader, uint64_t stream_count, uint64_t block_rows)
{
    struct streams *streams = calloc(1, sizeof *streams + stream_count * sizeof streams->list[0]);
    if (streams)
        *streams =
            (struct streams){.reader = reader, .count = stream_count, .block_rows = block_rows};
    return streams;
}

void streams_clear(struct streams *streams)
{
    for (uint64_t i = 0; i < streams->count; i++) {
        free(streams->list[i].y);
        streams->list[i] = (struct stream){.y = NULL};
    }
}

void streams_destroy(struct streams *streams)
{
    if (streams)
        streams_clear(streams);
    free(streams);
}

/* Reads from `row` to the end of its block. */
static int fill(const struct streams *streams, struct stream *stream, uint64_t row,
                struct error *error)
{
    const struct reader *reader = streams->reader;
    uint64_t count = streams->block_rows - row % streams->block_rows;
    count = count < reader->rows - row ? count : reader->rows - row;
    if (!stream->y) /* one allocation holds the classes, then the features */
        stream->y = malloc(streams->block_rows * (sizeof *stream->y + reader->row_bytes));
    if (!stream->y)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", reader->where);
    stream->x = (char *)(stream->y + streams->block_rows);
    int code = reader_read_x(reader, row, count, stream->x, error);
    if (code == ONWARD_OK)
        code = reader_read_y(reader, row, count, ONWARD_INT32, stream->y, error);
    stream->held = (struct reader_run){row, code == ONWARD_OK ? count : 0};
    return code;
}

/* Returns the stored features of a row, or NULL if the stream does not hold the row. */
static const char *find_row(const struct streams *streams, uint64_t number, uint64_t row)
{
    const struct stream *stream = &streams->list[number];
    uint64_t index = row - stream->held.first;
    return index < stream->held.count ? stream->x + index * streams->reader->row_bytes : NULL;
}

int streams_read(struct streams *streams, const uint64_t *rows, const uint64_t *numbers,
                 uint64_t count, float *x, int32_t *y, struct error *error)
{
    H5_QUIET;
    const struct reader *reader = streams->reader;
    for (uint64_t i = 0, later = PREFETCH_ROWS; i < count; i++, later++) {
        struct stream *stream = &streams->list[numbers[i]];
        int code = find_row(streams, numbers[i], rows[i]) ? ONWARD_OK
                                                          : fill(streams, stream, rows[i], error);
        if (code != ONWARD_OK)
            return code;
        if (later < count)
            reader_prefetch(reader, find_row(streams, numbers[later], rows[later]));
        reader_convert(reader, find_row(streams, numbers[i], rows[i]), x + i * reader->features);
        y[i] = stream->y[rows[i] - stream->held.first];
    }
    return ONWARD_OK;
}
