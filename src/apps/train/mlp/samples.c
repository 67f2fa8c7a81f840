/* samples.c - see samples.h. */
#include "apps/train/mlp/samples.h"

#include <stdlib.h>

#include "apps/train/data/reader_streams.h"
#include "apps/train/mlp/shuffle.h"
#include "base/memory.h"

/* A window is one block of each stream. These two numbers decide the order of `shuffle: blocks`. A
 * change would give a resumed task other samples. */
enum { WINDOW_BYTES = 128 << 20, LEAST_STREAMS = 1024 };

/* Fetching this many single rows ahead is enough to fill a disk's queue. */
enum { LEAST_ROWS_AHEAD = 4096 };

/* This pass number selects the held-out rows. No real pass over the data has it. */
static const uint64_t held_out_pass = UINT64_MAX;

struct samples {
    const struct config *config;
    struct reader *reader;
    struct shuffle_plan plan; /* of the rows that are learned from */
    struct shuffle division;  /* an order of all rows, which is cut into learned and held ones */
    uint64_t first_learned, first_held; /* places in that order */
    struct streams *streams;            /* NULL unless blocks are read from the file */
    int64_t steps_ahead;                /* 0: nothing is read ahead */
    int64_t fetched_step;               /* the disk was asked for all steps before this one */
    uint64_t *rows, *numbers;           /* the chosen samples, and the numbers of their streams */
    struct reader_run *runs;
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

/* The disk works one window ahead of the step, and less if each block brings whole chunks along.
 * Returns 0 if rows are not read ahead. That includes chunks so large that the page cache would
 * drop them before their step. */
static int64_t count_steps_ahead(const struct samples *samples, uint64_t memory_bytes)
{
    uint64_t batch = (uint64_t)samples->config->batch, block_rows = samples->plan.block_rows;
    uint64_t excess = (block_rows + reader_chunk_rows(samples->reader) - 1) / block_rows;
    uint64_t row_bytes = reader_row_bytes(samples->reader);
    uint64_t step_rows = smaller(batch * excess, samples->plan.rows);
    if (!reader_reads_ahead(samples->reader) ||
        (excess > 1 && step_rows * row_bytes > memory_bytes / 2))
        return 0;
    uint64_t window_rows = block_rows * samples->plan.stream_count;
    uint64_t rows = window_rows > LEAST_ROWS_AHEAD ? window_rows : LEAST_ROWS_AHEAD;
    rows = smaller(rows, WINDOW_BYTES / row_bytes / excess);
    return rows > batch ? (int64_t)(rows / batch) : 1;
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
    samples->runs = calloc(max_rows, sizeof *samples->runs);
    if (has_streams)
        samples->streams = streams_create(reader, plan.stream_count, plan.block_rows);
    uint64_t memory_bytes = memory_available_bytes("");
    samples->steps_ahead = count_steps_ahead(samples, memory_bytes);
    /* The page cache would have fewer than a quarter of the rows when they come round again. */
    if (plan.rows * reader_row_bytes(reader) / 4 > memory_bytes)
        reader_bypass_cache(reader, plan.block_rows);
    divide(samples);
    if (samples->rows && samples->numbers && samples->runs && (samples->streams || !has_streams))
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
    free(samples->runs);
    free(samples);
}

const char *samples_advice(const struct samples *samples)
{
    uint64_t bytes = samples->plan.rows * reader_row_bytes(samples->reader);
    if (reader_is_cached(samples->reader) || samples->config->data.shuffle == SHUFFLE_BLOCKS ||
        fit_block_rows(samples->reader, samples->plan.rows, samples->plan.stream_count) < 2)
        return NULL;
    if (!reader_reads_ahead(samples->reader) || reader_chunk_rows(samples->reader) > 1)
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

/* Lists in `runs` each block that begins at one of the chosen rows. With `is_midway` the rest of
 * every chosen row's block is listed, because the worker has not read that stream before. */
static size_t list_runs(struct samples *samples, uint32_t count, bool is_midway)
{
    uint64_t block_rows = samples->plan.block_rows;
    size_t run_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint64_t row = samples->rows[i], passed = row % block_rows;
        if (passed == 0 || is_midway)
            samples->runs[run_count++] = (struct reader_run){row, block_rows - passed};
    }
    return run_count;
}

/* Returns whether a step takes the first row of some stream in a pass over the data. */
static bool begins_streams(const struct samples *samples, int64_t step)
{
    uint64_t batch = (uint64_t)samples->config->batch, last = ((uint64_t)step + 1) * batch - 1;
    return last % samples->plan.rows < samples->plan.stream_count + batch - 1;
}

void samples_read_ahead(struct samples *samples, const struct onward_role *role)
{
    if (role->changed && samples->streams)
        streams_clear(samples->streams);
    if (samples->steps_ahead == 0)
        return;
    int64_t end = role->step + 1 + samples->steps_ahead;
    int64_t entered = role->step + (int64_t)samples->plan.stream_count / samples->config->batch;
    for (int64_t step = role->changed ? role->step : samples->fetched_step; step < end; step++) {
        bool is_midway = (role->changed && step < entered) || begins_streams(samples, step);
        for (uint32_t k = role->first; k < role->first + role->count; k++)
            reader_expect(samples->reader, samples->runs,
                          list_runs(samples, choose(samples, step, k), is_midway), true);
    }
    samples->fetched_step = end;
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
    /* A disk serves many requests at once faster than one after the other. */
    if (samples->steps_ahead > 0)
        reader_expect(samples->reader, samples->runs, list_runs(samples, count, false), false);
    return reader_rows_at(samples->reader, samples->rows, count, network_input(network),
                          network_labels(network), error);
}
