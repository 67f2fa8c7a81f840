/* gradient_thread.c - see gradient_thread.h. Both sides sleep while they wait. */
#include "apps/train/mlp/gradient_thread.h"

#include <errno.h>
#include <semaphore.h>
#include <stdlib.h>

#include "base/background.h"

struct gradient_thread {
    pthread_t id;
    sem_t begun, done;
    bool is_started, is_busy;
    struct network *network;
    float *gradient;
    size_t parameter_count;
    const float *parameters; /* NULL tells the thread to end */
    struct network_batch batch;
};

static void await(sem_t *semaphore)
{
    while (sem_wait(semaphore) != 0 && errno == EINTR)
        continue;
}

static void *compute(void *argument)
{
    struct gradient_thread *thread = argument;
    for (await(&thread->begun); thread->parameters; await(&thread->begun)) {
        network_gradient(thread->network, thread->parameters, &thread->batch, thread->gradient,
                         thread->gradient + thread->parameter_count);
        sem_post(&thread->done);
    }
    return NULL;
}

struct gradient_thread *gradient_thread_create(const struct network_shape *shape, uint32_t max_rows)
{
    struct gradient_thread *thread = calloc(1, sizeof *thread);
    if (!thread)
        return NULL;
    thread->parameter_count = shape->parameter_count;
    thread->gradient = network_floats(shape->parameter_count + 1);
    thread->is_started =
        thread->gradient && network_create(shape, max_rows, &thread->network, NULL) == ONWARD_OK &&
        sem_init(&thread->begun, 0, 0) == 0 && sem_init(&thread->done, 0, 0) == 0 &&
        background_start(&thread->id, compute, thread, NULL) == ONWARD_OK;
    if (thread->is_started)
        return thread;
    gradient_thread_destroy(thread);
    return NULL;
}

void gradient_thread_destroy(struct gradient_thread *thread)
{
    if (thread->is_started) {
        gradient_thread_wait(thread);
        gradient_thread_begin(thread, NULL, (struct network_batch){0});
        pthread_join(thread->id, NULL);
    }
    network_destroy(thread->network);
    free(thread->gradient);
    free(thread);
}

struct network *gradient_thread_network(struct gradient_thread *thread)
{
    return thread->network;
}

void gradient_thread_begin(struct gradient_thread *thread, const float *parameters,
                           struct network_batch batch)
{
    thread->parameters = parameters;
    thread->batch = batch;
    thread->is_busy = true;
    sem_post(&thread->begun);
}

const float *gradient_thread_wait(struct gradient_thread *thread)
{
    if (thread->is_busy)
        await(&thread->done);
    thread->is_busy = false;
    return thread->gradient;
}
