/* background.h - threads of the library that work beside the program's own. */
#ifndef BASE_BACKGROUND_H
#define BASE_BACKGROUND_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

#include "base/error.h"

/* Nice values. On a busy core LOW gets a tenth of the time, and LEAST a seventieth. Use NORMAL for
 * work that is short or pauses by itself. */
enum background_priority { BACKGROUND_NORMAL = 0, BACKGROUND_LOW = 10, BACKGROUND_LEAST = 19 };

/* Starts a thread with all signals blocked, so that they reach the program's own threads. Returns
 * ONWARD_ERR_MEMORY on failure. */
int background_start(pthread_t *thread, void *(*work)(void *argument), void *argument,
                     struct error *error);

/* Lowers the priority of the calling thread permanently. */
void background_lower_priority(enum background_priority priority);

/* One function call that runs in a thread of its own. */
struct background_task {
    pthread_t thread;
    enum background_priority priority;
    atomic_bool is_done;
    void (*work)(void *argument);
    void *argument;
};
int background_begin(struct background_task *task, enum background_priority priority,
                     void (*work)(void *argument), void *argument, struct error *error);
/* Whether background_end would return at once. */
bool background_is_done(const struct background_task *task);
void background_end(struct background_task *task); /* waits for the thread */

#endif
