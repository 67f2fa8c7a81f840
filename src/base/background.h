/* background.h - threads of the library that work beside the program's own. */
#ifndef BASE_BACKGROUND_H
#define BASE_BACKGROUND_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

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

/* So many threads fill a host's link, and leave most of a large host's cores alone. */
enum { BACKGROUND_MOST_THREADS = 8 };

typedef int background_job(void *context, uint32_t index, struct error *error);
/* Calls `job` for each index below `count`, in the caller's thread and in helpers of its priority.
 * Returns when all calls have ended. No call begins after the first error, which is the result. */
int background_for_each(uint32_t count, background_job *job, void *context, struct error *error);
/* Returns how many threads share so many jobs. */
uint32_t background_count_threads(uint32_t job_count);
/* Return the processor time of the calling thread, and of all helpers that it has had. */
int64_t background_own_ns(void);
int64_t background_helpers_ns(void);

#endif
