/* gradient_thread.h - a thread that computes the gradient of one span of subtasks at a time.
 *
 * A whole subtask stays on one thread, so the number of threads does not change any bit. */
#ifndef TRAIN_GRADIENT_THREAD_H
#define TRAIN_GRADIENT_THREAD_H

#include "apps/train/base/network.h"

struct gradient_thread;

/* Returns NULL if there is no memory or no thread to be had. */
struct gradient_thread *gradient_thread_create(const struct network_shape *shape,
                                               uint32_t max_rows);
void gradient_thread_destroy(struct gradient_thread *thread);

/* The caller puts the samples into this network's input while the thread is idle. */
struct network *gradient_thread_network(struct gradient_thread *thread);

/* Starts network_gradient on an idle thread. */
void gradient_thread_begin(struct gradient_thread *thread, const float *parameters,
                           struct network_batch batch);

/* Waits until the thread is idle. Returns its last gradient, followed by the sum of the losses. */
const float *gradient_thread_wait(struct gradient_thread *thread);

#endif
