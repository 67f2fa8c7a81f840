/* reader_ahead.c - see reader_ahead.h. The thread never calls HDF5, which is not thread-safe. */
#include "apps/train/data/reader_ahead.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>

#include "base/background.h"

enum { QUEUE_LENGTH = 1 << 16 };
/* Linux cuts a longer request to the disk's read-ahead size, which is 128 KiB by default. */
enum { FETCH_BYTES = 128 << 10 };

struct request {
    int descriptor;
    uint64_t offset, bytes;
};

struct ahead {
    pthread_t thread;
    pthread_mutex_t lock; /* guards all fields below */
    pthread_cond_t changed;
    bool is_stopped;
    uint64_t added, taken; /* counts of requests since the start */
    struct request queue[QUEUE_LENGTH];
};

/* Waits for the next request. Returns false once the thread is to end. */
static bool take_request(struct ahead *ahead, struct request *request)
{
    pthread_mutex_lock(&ahead->lock);
    while (!ahead->is_stopped && ahead->taken == ahead->added)
        pthread_cond_wait(&ahead->changed, &ahead->lock);
    bool has_request = !ahead->is_stopped;
    if (has_request)
        *request = ahead->queue[ahead->taken++ % QUEUE_LENGTH];
    pthread_mutex_unlock(&ahead->lock);
    return has_request;
}

/* Waits while the disk's queue is full. */
static void fetch(const struct request *request)
{
    uint64_t at = request->offset, end = at + request->bytes;
    while (at < end) {
        uint64_t border = (at / FETCH_BYTES + 1) * FETCH_BYTES, next = border < end ? border : end;
        (void)posix_fadvise(request->descriptor, (off_t)at, (off_t)(next - at),
                            POSIX_FADV_WILLNEED);
        at = next;
    }
}

static void *fetch_requests(void *argument)
{
    struct ahead *ahead = argument;
    struct request request;
    while (take_request(ahead, &request))
        fetch(&request);
    return NULL;
}

struct ahead *ahead_start(void)
{
    struct ahead *ahead = calloc(1, sizeof *ahead);
    if (!ahead)
        return NULL;
    if (pthread_mutex_init(&ahead->lock, NULL) == 0 &&
        pthread_cond_init(&ahead->changed, NULL) == 0 &&
        background_start(&ahead->thread, fetch_requests, ahead, NULL) == ONWARD_OK)
        return ahead;
    free(ahead);
    return NULL;
}

void ahead_stop(struct ahead *ahead)
{
    if (!ahead)
        return;
    pthread_mutex_lock(&ahead->lock);
    ahead->is_stopped = true;
    pthread_mutex_unlock(&ahead->lock);
    pthread_cond_signal(&ahead->changed);
    pthread_join(ahead->thread, NULL);
    free(ahead);
}

void ahead_add(struct ahead *ahead, int descriptor, uint64_t offset, uint64_t bytes)
{
    pthread_mutex_lock(&ahead->lock);
    if (ahead->added - ahead->taken < QUEUE_LENGTH)
        ahead->queue[ahead->added++ % QUEUE_LENGTH] = (struct request){descriptor, offset, bytes};
    pthread_mutex_unlock(&ahead->lock);
}

void ahead_wake(struct ahead *ahead)
{
    pthread_cond_signal(&ahead->changed);
}
