/* reader_ahead.c - see reader_ahead.h. The thread never calls HDF5, which is not thread-safe. */
#include "reader_ahead.h"

#include <stdlib.h>

#include "background.h"

enum { QUEUE_RUNS = 1 << 16 };

struct request {
    const struct direct *dataset;
    struct reader_run run;
};

struct ahead {
    pthread_t thread;
    pthread_mutex_t lock; /* guards all fields below */
    pthread_cond_t changed;
    bool is_stopped;
    uint64_t added, taken; /* counts of runs since the start */
    struct request queue[QUEUE_RUNS];
};

/* Waits for the next run. Returns false once the thread is to end. */
static bool take_run(struct ahead *ahead, struct request *request)
{
    pthread_mutex_lock(&ahead->lock);
    while (!ahead->is_stopped && ahead->taken == ahead->added)
        pthread_cond_wait(&ahead->changed, &ahead->lock);
    bool has_run = !ahead->is_stopped;
    if (has_run)
        *request = ahead->queue[ahead->taken++ % QUEUE_RUNS];
    pthread_mutex_unlock(&ahead->lock);
    return has_run;
}

static void *fetch_runs(void *argument)
{
    struct ahead *ahead = argument;
    struct request request;
    while (take_run(ahead, &request))
        direct_fetch(request.dataset, request.run.first, request.run.count);
    return NULL;
}

struct ahead *ahead_start(void)
{
    struct ahead *ahead = calloc(1, sizeof *ahead);
    if (!ahead)
        return NULL;
    if (pthread_mutex_init(&ahead->lock, NULL) == 0 &&
        pthread_cond_init(&ahead->changed, NULL) == 0 &&
        background_start(&ahead->thread, fetch_runs, ahead, NULL) == ONWARD_OK)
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

void ahead_add(struct ahead *ahead, const struct direct *dataset, const struct reader_run *runs,
               size_t count)
{
    pthread_mutex_lock(&ahead->lock);
    for (size_t i = 0; i < count && ahead->added - ahead->taken < QUEUE_RUNS; i++)
        ahead->queue[ahead->added++ % QUEUE_RUNS] = (struct request){dataset, runs[i]};
    pthread_mutex_unlock(&ahead->lock);
    pthread_cond_signal(&ahead->changed);
}
