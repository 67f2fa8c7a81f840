/* samples.c - see samples.h. */
#include "apps/train/mlp/samples.h"

#include <stdlib.h>

#include "apps/train/data/reader_streams.h"
#include "apps/train/mlp/shuffle.h"
#include "base/memory.h"

/* A window is one block of each stream. These two numbers decide the order of `shuffle: blocks`. A
 * change would give a resumed task other samples. */
enum { WINDOW_BYTES = 128 << 20, LEAST_STREAMS = 1024 };

/* This pass number selects the held-out rows. No real pass over the data has it. */
static const uint64_t held_out_pass = UINT64_MAX;

struct samples {
    const struct config *config;
    struct reader *reader;
    struct shuffle_plan plan; /* of the rows that are learned from */
    struct shuffle division;  /* an order of all rows, which is cut into learned and held ones */
    uint64_t first_learned, first_held; /* places in that order */
    struct streams *streams;            /* NULL unless blocks are read from the file */
    uint64_t *rows, *numbers;           /* the chosen samples, and the numbers of their streams */
};

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t fit_block_rows(const struct reader *reader, uint64_t rows, uint64_t stream_count)
{
    return smaller(WINDOW_BYTES / reader_row_bytes(reader), rows) / stream_count;
}

/* The number of streams is a multiple of the batch, so each stream is read by one subtask alone. */
static struct shuffle_plan make_plan(const struct config *config, const struct reader *reader)
{
    uint64_t rows = reader_rows(reader) - config->held_rows, batch = (uint64_t)config->batch;
    uint64_t width = (LEAST_STREAMS + batch - 1) / batch * batch;
    uint64_t most = fit_block_rows(reader, rows, width);
    bool has_blocks = config->data.shuffle == SHUFFLE_BLOCKS && most > 1;
    return (struct shuffle_plan){.seed = (uint64_t)config->seed,
                                 .rows = rows,
                                 .block_rows = has_blocks ? most : 1,
                                 .stream_count = width};
}

/* With blocks the learned rows come first, so that their blocks are the blocks of the file. */
static void divide(struct samples *samples)
{
    struct shuffle_plan all = samples->plan;
    all.rows = reader_rows(samples->reader);
    all.stream_count = 1;
    shuffle_init(&samples->division, &all, held_out_pass);
    if (all.block_rows > 1)
        samples->first_held = samples->plan.rows;
    else
        samples->first_learned = samples->config->held_rows;
}

struct samples *samples_create(const struct config *config, struct reader *reader,
                               uint32_t max_rows)
{
    struct samples *samples = malloc(sizeof *samples);
    if (!samples)
        return NULL;
    const struct shuffle_plan plan = make_plan(config, reader);
    bool has_streams = plan.block_rows > 1 && !reader_is_cached(reader);
    *samples = (struct samples){.config = config, .reader = reader, .plan = plan};
    samples->rows = calloc(max_rows, sizeof *samples->rows);
    samples->numbers = calloc(max_rows, sizeof *samples->numbers);
    if (has_streams)
        samples->streams = streams_create(reader, plan.stream_count, plan.block_rows);
    divide(samples);
    if (samples->rows && samples->numbers && (samples->streams || !has_streams))
        return samples;
    samples_destroy(samples);
    return NULL;
}

void samples_destroy(struct samples *samples)
{
    if (!samples)
        return;
    streams_destroy(samples->streams);
    free(samples->rows);
    free(samples->numbers);
    free(samples);
}

const char *samples_advice(const struct samples *samples)
{
    uint64_t bytes = samples->plan.rows * reader_row_bytes(samples->reader);
    if (reader_is_cached(samples->reader) || samples->config->data.shuffle == SHUFFLE_BLOCKS ||
        fit_block_rows(samples->reader, samples->plan.rows, samples->plan.stream_count) < 2)
        return NULL;
    if (reader_is_chunked(samples->reader))
        return "single rows of large chunked data are slow to read: add shuffle: blocks to data "
               "in the config, or use h5repack -l CONTI";
    return bytes <= memory_available_bytes("")
               ? NULL
               : "the data is larger than memory, and disks read single rows slowly: add "
                 "shuffle: blocks to data in the config";
}

/* Chooses the samples of one subtask, and returns how many they are. */
static uint32_t choose(struct samples *samples, int64_t step, uint32_t subtask)
{
    const struct config *config = samples->config;
    uint64_t first, count, rows = samples->plan.rows;
    struct shuffle order;
    dataset_part((uint64_t)config->batch, (uint32_t)config->subtasks, subtask, &first, &count);
    first += (uint64_t)step * (uint64_t)config->batch;
    for (uint64_t i = 0; i < count; i++) {
        uint64_t place = (first + i) % rows;
        if (i == 0 || place == 0)
            shuffle_init(&order, &samples->plan, (first + i) / rows);
        uint64_t row = shuffle_at(&order, place);
        samples->numbers[i] = (first + i) % samples->plan.stream_count;
        if (config->held_rows > 0)
            row = shuffle_at(&samples->division, samples->first_learned + row);
        samples->rows[i] = row;
    }
    return (uint32_t)count;
}

void samples_drop_blocks(struct samples *samples)
{
    if (samples->streams)
        streams_clear(samples->streams);
}

int samples_read(struct samples *samples, int64_t step, uint32_t subtask, struct network *network,
                 uint32_t first_row, uint32_t *count, struct error *error)
{
    float *x = network_input(network) + (size_t)first_row * network_features(network);
    int32_t *y = network_labels(network) + first_row;
    *count = choose(samples, step, subtask);
    if (samples->streams)
        return streams_read(samples->streams, samples->rows, samples->numbers, *count, x, y, error);
    return reader_rows_at(samples->reader, samples->rows, *count, x, y, error);
}

int samples_read_held(struct samples *samples, uint64_t first, uint32_t count,
                      struct network *network, struct error *error)
{
    for (uint32_t i = 0; i < count; i++)
        samples->rows[i] = shuffle_at(&samples->division, samples->first_held + first + i);
    return reader_rows_at(samples->reader, samples->rows, count, network_input(network),
                          network_labels(network), error);
}
