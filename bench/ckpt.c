/* ckpt.c - what the shared and the local level of checkpoints cost beside the file system itself.
 *
 *     bench-ckpt local DIR BYTES ROUNDS     prints "local ONWARD_S RAW_S EXTRA_BYTES LIMIT_BYTES"
 *     bench-ckpt write DIR BYTES ROUNDS     prints "write ONWARD_S RAW_S PEAK_BYTES LIMIT_BYTES"
 *     bench-ckpt read DIR BYTES ROUNDS      prints "read ONWARD_S RAW_S"
 *     bench-ckpt blocks DIR BYTES ROUNDS    prints "read ONWARD_S RAW_S"
 *
 * The times are those of the round with the middle ratio.
 *
 * local: one worker's copy of BYTES on its host, beside a plain write. Neither is synced.
 * EXTRA_BYTES is how much the process grows in a checkpoint that is written behind the steps. Where
 * DIR is in memory, that includes the copy. LIMIT_BYTES is the aim.
 *
 * write: one worker's shard of BYTES and the commit, beside a plain write and fsync. PEAK_BYTES is
 * how much a new process grows at its peak, the state included.
 *
 * read: 4 workers write BYTES in all, and 3 read a third each, one after the other. The floor is
 * plain reads of the same shards. Both read from the page cache.
 *
 * blocks: as read, for a field that is written in blocks of two by two and read in bands of rows.
 */
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "bench.h"
#include "store/checkpoint/checkpoint.h"
#include "store/checkpoint/copy.h"
#include "store/checkpoint/slab.h"

enum {
    MAX_ROUNDS = 100,
    WRITERS = 4,
    READERS = 3,
    PIECE_BYTES = 1 << 22,
    COLUMNS = 1024,
    FIELD_COLUMNS = 16384
};

struct bench {
    const char *directory;
    size_t bytes;
    int rounds;
    struct checkpoint_array array;
    bool is_synced; /* The plain write ends with fsync. */
    char *into;     /* the place that reads fill */
};

/* The seconds of onward and of its floor. */
struct times {
    double onward_s, raw_s;
};

/* Does the work once, and returns its seconds. */
typedef double timed_work(const struct bench *bench);

static struct error error;

static void expect(int holds, const char *what)
{
    if (holds)
        return;
    fprintf(stderr, "bench-ckpt: %s: %s\n", what, error.text);
    exit(1);
}

static int compare_ratios(const void *left, const void *right)
{
    const struct times *a = left, *b = right;
    double first = a->onward_s / a->raw_s, second = b->onward_s / b->raw_s;
    return bench_compare(&first, &second);
}

/* A round is onward, raw, raw, onward. Of equal writes to memory in a row, every second one is 5 %
 * slower, so a strict alternation would always put the same side at a disadvantage. */
static struct times compare(const struct bench *bench, timed_work *onward, timed_work *raw)
{
    struct times rounds[MAX_ROUNDS] = {0};
    for (int i = 0; i < bench->rounds; i++) {
        rounds[i].onward_s = onward(bench) / 2;
        rounds[i].raw_s = raw(bench) / 2;
        rounds[i].raw_s += raw(bench) / 2;
        rounds[i].onward_s += onward(bench) / 2;
    }
    qsort(rounds, (size_t)bench->rounds, sizeof *rounds, compare_ratios);
    return rounds[bench->rounds / 2];
}

static void fill(struct bench *bench, size_t columns)
{
    size_t count = bench->bytes / sizeof(float);
    float *values = malloc(bench->bytes);
    expect(values != NULL, "out of memory");
    for (size_t i = 0; i < count; i++)
        values[i] = (float)(i * 2654435761u % 1000003u);
    bench->array = (struct checkpoint_array){
        .name = "state", .type = ONWARD_FLOAT, .ndims = 2, .dims = {count / columns, columns}};
    bench->array.data = values;
}

static void save(const struct bench *bench, int64_t step, uint32_t size)
{
    struct checkpoint_id id = {.task = "bench", .incarnation = 1, .epoch = 1, .step = step};
    struct checkpoint_shard shards[WRITERS];
    for (uint32_t rank = 0; rank < size; rank++)
        expect(checkpoint_write_shard(bench->directory, &id, &bench->array, 1, rank, size,
                                      &shards[rank], &error) == ONWARD_OK,
               "write");
    const struct checkpoint_commit master = {.run = bench->directory,
                                             .id = &id,
                                             .arrays = &bench->array,
                                             .array_count = 1,
                                             .shards = shards,
                                             .shard_count = size};
    expect(checkpoint_write_master(&master, NULL, &error) == ONWARD_OK, "commit");
}

/* Returns the time it takes, but for the removal of the file. */
static double write_raw(const struct bench *bench)
{
    char path[4096];
    snprintf(path, sizeof path, "%s/raw", bench->directory);
    double begin_s = bench_now_s();
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL, 0666);
    expect(fd >= 0, path);
    for (size_t done = 0; done < bench->bytes; done += PIECE_BYTES) {
        size_t piece = bench->bytes - done < PIECE_BYTES ? bench->bytes - done : PIECE_BYTES;
        expect(write(fd, (const char *)bench->array.data + done, piece) == (ssize_t)piece, path);
    }
    expect((!bench->is_synced || fsync(fd) == 0) && close(fd) == 0, path);
    double took_s = bench_now_s() - begin_s;
    expect(unlink(path) == 0, path);
    return took_s;
}

static double peak_bytes(void)
{
    struct rusage usage;
    getrusage(RUSAGE_SELF, &usage);
    return (double)usage.ru_maxrss * 1024;
}

static double limit_bytes(const struct bench *bench)
{
    return 1.1 * (double)bench->bytes + (64 << 20);
}

static double write_checkpoint(const struct bench *bench)
{
    double begin_s = bench_now_s();
    save(bench, 1, 1);
    double took_s = bench_now_s() - begin_s;
    checkpoint_remove(bench->directory, 1, NULL);
    return took_s;
}

static int bench_write(struct bench *bench)
{
    double before = peak_bytes();
    fill(bench, COLUMNS);
    write_checkpoint(bench);
    double peak = peak_bytes() - before;
    bench->is_synced = true;
    struct times times = compare(bench, write_checkpoint, write_raw);
    printf("write %.6f %.6f %.0f %.0f\n", times.onward_s, times.raw_s, peak, limit_bytes(bench));
    return 0;
}

/* A checkpoint behind the steps, and how much more memory there was for it. */
static double extra_bytes(const struct bench *bench)
{
    struct checkpoint_id id = {.task = "bench", .incarnation = 1, .epoch = 1, .step = 1};
    struct checkpoint_staged *staged;
    struct checkpoint_shard shard;
    struct statfs status;
    double before = peak_bytes();
    expect(checkpoint_stage_shard(bench->directory, &id, &bench->array, 1, 0, 1, &staged, &error) ==
               ONWARD_OK,
           "copy");
    double copy = (double)checkpoint_staged_bytes(staged);
    expect(checkpoint_save_staged(staged, bench->directory, NULL, &shard, &error) == ONWARD_OK,
           "save");
    checkpoint_free_staged(staged);
    expect(statfs(bench->directory, &status) == 0, bench->directory);
    return peak_bytes() - before + (status.f_type == TMPFS_MAGIC ? copy : 0);
}

static double write_local_copy(const struct bench *bench)
{
    struct saved_place place = {.directory = bench->directory, .task = "bench", .run = 1};
    struct copy_id id = {.incarnation = 1, .epoch = 1, .step = 1, .shard_count = 1};
    uint64_t bytes = 0;
    double begin_s = bench_now_s();
    expect(copy_write(&place, &id, &bench->array, 1, &bytes, &error) == ONWARD_OK, "copy");
    double took_s = bench_now_s() - begin_s;
    copy_remove(&place, &id);
    return took_s;
}

static int bench_local(struct bench *bench)
{
    fill(bench, COLUMNS);
    double extra = extra_bytes(bench);
    struct times times = compare(bench, write_local_copy, write_raw);
    printf("local %.6f %.6f %.0f %.0f\n", times.onward_s, times.raw_s, extra, limit_bytes(bench));
    return 0;
}

/* Seconds of the reading alone, as below. */
static double read_thirds(const struct bench *bench)
{
    char *into = bench->into;
    double begin_s = bench_now_s();
    for (uint32_t rank = 0; rank < READERS; rank++) {
        uint64_t first, count;
        checkpoint_rows(bench->array.dims[0], READERS, rank, &first, &count);
        expect(checkpoint_read_rows(bench->directory, 1, &bench->array, first, count,
                                    into + first * COLUMNS * sizeof(float), &error) == ONWARD_OK,
               "read");
    }
    double took_s = bench_now_s() - begin_s;
    expect(memcmp(into, bench->array.data, bench->bytes) == 0, "wrong bytes were read");
    return took_s;
}

/* Block (row, column) of so many, and room for what is in it. */
static struct checkpoint_array part_of(const struct bench *bench, struct onward_slab *slab, int row,
                                       int rows, int column, int columns)
{
    struct checkpoint_array part = bench->array;
    *slab = slab_whole(part.ndims, part.dims);
    onward_slab_block(slab, 0, part.dims[0], row, rows);
    onward_slab_block(slab, 1, part.dims[1], column, columns);
    expect(slab_normalise(slab, part.ndims, part.dims), "layout");
    part.sharded = true;
    part.slab_count = 1;
    part.slabs = slab;
    part.data = malloc(slab_elements(slab, part.ndims, part.dims) * sizeof(float));
    expect(part.data != NULL, "out of memory");
    return part;
}

static void copy_block(const struct bench *bench, const struct checkpoint_array *part)
{
    const struct onward_slab *slab = part->slabs;
    uint64_t rows = slab_extent(slab, 0, part->dims), columns = slab_extent(slab, 1, part->dims);
    for (uint64_t i = 0; i < rows; i++)
        memcpy((float *)part->data + i * columns,
               (const float *)bench->array.data + (slab->start[0] + i) * part->dims[1] +
                   slab->start[1],
               columns * sizeof(float));
}

static void save_blocks(const struct bench *bench)
{
    struct checkpoint_id id = {.task = "bench", .incarnation = 1, .epoch = 1, .step = 1};
    struct checkpoint_shard shards[WRITERS];
    struct checkpoint_slab slabs[WRITERS];
    struct checkpoint_array whole = bench->array;
    for (uint32_t rank = 0; rank < WRITERS; rank++) {
        slabs[rank] = (struct checkpoint_slab){.shard = rank};
        struct checkpoint_array part =
            part_of(bench, &slabs[rank].slab, (int)rank / 2, 2, (int)rank % 2, 2);
        copy_block(bench, &part);
        expect(checkpoint_write_shard(bench->directory, &id, &part, 1, rank, WRITERS, &shards[rank],
                                      &error) == ONWARD_OK,
               "write");
        free(part.data);
    }
    whole.sharded = true;
    const struct checkpoint_commit master = {.run = bench->directory,
                                             .id = &id,
                                             .arrays = &whole,
                                             .array_count = 1,
                                             .shards = shards,
                                             .shard_count = WRITERS,
                                             .slabs = slabs,
                                             .slab_count = WRITERS};
    expect(checkpoint_write_master(&master, NULL, &error) == ONWARD_OK, "commit");
}

static double read_bands(const struct bench *bench)
{
    double took_s = 0;
    for (int rank = 0; rank < READERS; rank++) {
        struct onward_slab slab;
        struct checkpoint_array part = part_of(bench, &slab, rank, READERS, 0, 1);
        uint64_t elements = slab_elements(&slab, part.ndims, part.dims);
        memset(part.data, 0, elements * sizeof(float));
        double begin_s = bench_now_s();
        expect(checkpoint_read(bench->directory, 1, &part, 1, &error) == ONWARD_OK, "read");
        took_s += bench_now_s() - begin_s;
        expect(memcmp(part.data, (const float *)bench->array.data + slab.start[0] * part.dims[1],
                      elements * sizeof(float)) == 0,
               "wrong bytes were read");
        free(part.data);
    }
    return took_s;
}

static double read_raw(const struct bench *bench)
{
    double begin_s = bench_now_s();
    size_t at = 0;
    for (int rank = 0; rank < WRITERS; rank++) {
        char path[4096];
        ssize_t got;
        snprintf(path, sizeof path, "%s/ckpt/step-00000001.shards/r%03d-of-%03d.i0001.e0001.h5",
                 bench->directory, rank, WRITERS);
        int fd = open(path, O_RDONLY);
        expect(fd >= 0, path);
        while ((got = read(fd, bench->into + at, PIECE_BYTES)) > 0)
            at += (size_t)got;
        close(fd);
    }
    expect(at >= bench->bytes, "the shards are shorter than the state");
    return bench_now_s() - begin_s;
}

static int bench_read(struct bench *bench, bool has_blocks)
{
    size_t room = bench->bytes + WRITERS * (size_t)PIECE_BYTES;
    fill(bench, has_blocks ? FIELD_COLUMNS : COLUMNS);
    if (has_blocks)
        save_blocks(bench);
    else
        save(bench, 1, WRITERS);
    bench->into = malloc(room);
    expect(bench->into != NULL, "out of memory");
    memset(bench->into, 0, room);
    struct times times = compare(bench, has_blocks ? read_bands : read_thirds, read_raw);
    checkpoint_remove(bench->directory, 1, NULL);
    printf("read %.6f %.6f\n", times.onward_s, times.raw_s);
    return 0;
}

int main(int argc, char **argv)
{
    struct bench bench = {.directory = argc > 2 ? argv[2] : "",
                          .bytes = argc > 3 ? strtoull(argv[3], NULL, 10) : 0,
                          .rounds = argc > 4 ? atoi(argv[4]) : 0};
    if (bench.bytes == 0 || bench.bytes % (FIELD_COLUMNS * sizeof(float)) != 0 ||
        bench.rounds < 1 || bench.rounds > MAX_ROUNDS)
        return 2;
    return strcmp(argv[1], "local") == 0    ? bench_local(&bench)
           : strcmp(argv[1], "write") == 0  ? bench_write(&bench)
           : strcmp(argv[1], "read") == 0   ? bench_read(&bench, false)
           : strcmp(argv[1], "blocks") == 0 ? bench_read(&bench, true)
                                            : 2;
}
