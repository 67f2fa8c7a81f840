/* read_queue.c - see read_queue.h.
 *
 * Ranges are numbered as they are announced, and range n is read into slot n % slot_count. The
 * reads use Linux's native asynchronous I/O, because many clusters switch io_uring off. */
#include "store/io/read_queue.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/pages.h"

enum { SECTOR_BYTES = 4096, BUFFER_BYTES = 16 << 20, MAX_SLOTS = 256, MAX_RANGES = 1 << 16 };
enum { LEAST_SLOTS = 4, WAIT_LIMIT_S = 60 };
static const int64_t under_way = INT64_MIN;

struct range {
    uint64_t offset, bytes;
};

struct read_queue {
    int descriptor;
    aio_context_t context;
    bool is_broken;
    char *buffer;
    uint64_t most_bytes, slot_bytes, slot_count;
    uint64_t taken, begun, added; /* counts of ranges: taken <= begun <= added */
    int64_t results[MAX_SLOTS];   /* the bytes that were read, a negative errno, or under_way */
    struct range ranges[MAX_RANGES];
};

static uint64_t whole_sectors(uint64_t bytes)
{
    return (bytes + SECTOR_BYTES - 1) / SECTOR_BYTES * SECTOR_BYTES;
}

struct read_queue *read_queue_open(int descriptor, uint64_t most_bytes)
{
    char path[48];
    uint64_t slot_bytes = whole_sectors(most_bytes) + SECTOR_BYTES,
             slots = BUFFER_BYTES / slot_bytes;
    struct read_queue *queue = slots < LEAST_SLOTS ? NULL : calloc(1, sizeof *queue);
    if (!queue)
        return NULL;
    snprintf(path, sizeof path, "/proc/self/fd/%d", descriptor);
    queue->descriptor = open(path, O_RDONLY | O_CLOEXEC | O_DIRECT);
    queue->buffer = pages_allocate(BUFFER_BYTES);
    queue->most_bytes = most_bytes;
    queue->slot_bytes = slot_bytes;
    queue->slot_count = slots < MAX_SLOTS ? slots : MAX_SLOTS;
    if (queue->descriptor >= 0 && queue->buffer &&
        syscall(SYS_io_setup, (long)MAX_SLOTS, &queue->context) == 0)
        return queue;
    read_queue_close(queue);
    return NULL;
}

void read_queue_close(struct read_queue *queue)
{
    if (!queue)
        return;
    if (queue->context) /* this waits until no read writes to the buffer any more */
        syscall(SYS_io_destroy, queue->context);
    if (queue->descriptor >= 0)
        close(queue->descriptor);
    free(queue->buffer);
    free(queue);
}

bool read_queue_add(struct read_queue *queue, uint64_t offset, uint64_t bytes)
{
    if (queue->is_broken || bytes > queue->most_bytes || queue->added - queue->taken == MAX_RANGES)
        return false;
    queue->ranges[queue->added++ % MAX_RANGES] = (struct range){offset, bytes};
    return true;
}

/* O_DIRECT reads whole sectors only. */
static struct iocb make_request(const struct read_queue *queue, uint64_t number)
{
    const struct range *range = &queue->ranges[number % MAX_RANGES];
    uint64_t slot = number % queue->slot_count, before = range->offset % SECTOR_BYTES;
    return (struct iocb){.aio_data = slot,
                         .aio_lio_opcode = IOCB_CMD_PREAD,
                         .aio_fildes = (uint32_t)queue->descriptor,
                         .aio_buf = (uintptr_t)(queue->buffer + slot * queue->slot_bytes),
                         .aio_nbytes = whole_sectors(before + range->bytes),
                         .aio_offset = (int64_t)(range->offset - before)};
}

/* Begins reads once a quarter of the slots is free, so that they share one system call. */
static void begin_reads(struct read_queue *queue)
{
    struct iocb requests[MAX_SLOTS], *list[MAX_SLOTS];
    uint64_t free_slots = queue->slot_count - (queue->begun - queue->taken), count = 0;
    if (free_slots < queue->slot_count / 4 || queue->begun == queue->added)
        return;
    for (; count < free_slots && queue->begun + count < queue->added; count++) {
        requests[count] = make_request(queue, queue->begun + count);
        list[count] = &requests[count];
    }
    long begun = syscall(SYS_io_submit, queue->context, (long)count, list);
    queue->is_broken = begun <= 0;
    for (long i = 0; i < begun; i++)
        queue->results[queue->begun++ % queue->slot_count] = under_way;
}

static bool await_slot(struct read_queue *queue, uint64_t slot)
{
    struct io_event events[MAX_SLOTS];
    while (!queue->is_broken && queue->results[slot] == under_way) {
        struct timespec limit = {.tv_sec = WAIT_LIMIT_S};
        long count = syscall(SYS_io_getevents, queue->context, 1L, (long)MAX_SLOTS, events, &limit);
        queue->is_broken = count == 0 || (count < 0 && errno != EINTR);
        for (long i = 0; i < count; i++)
            queue->results[events[i].data] = events[i].res;
    }
    return !queue->is_broken;
}

/* Drops the ranges before the first one that begins at `offset`. Returns false if there is none. */
static bool advance_to(struct read_queue *queue, uint64_t offset)
{
    uint64_t number = queue->taken;
    while (number < queue->added && queue->ranges[number % MAX_RANGES].offset != offset)
        number++;
    if (number == queue->added)
        return false;
    for (uint64_t dropped = queue->taken; dropped < number && dropped < queue->begun; dropped++)
        if (!await_slot(queue, dropped % queue->slot_count))
            return false;
    queue->taken = number;
    queue->begun = queue->begun > number ? queue->begun : number;
    return true;
}

bool read_queue_take(struct read_queue *queue, uint64_t offset, uint64_t bytes, void *buffer)
{
    if (queue->is_broken || !advance_to(queue, offset))
        return false;
    begin_reads(queue);
    uint64_t slot = queue->taken++ % queue->slot_count, before = offset % SECTOR_BYTES;
    queue->is_broken = !await_slot(queue, slot) || queue->results[slot] < 0;
    if (queue->is_broken || queue->results[slot] < (int64_t)(before + bytes))
        return false;
    memcpy(buffer, queue->buffer + slot * queue->slot_bytes + before, bytes);
    return true;
}
