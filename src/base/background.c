/* background.c - threads of the library; see background.h. */
#include "base/background.h"

#include <signal.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { STACK_BYTES = 2 * 1024 * 1024 }; /* large enough for HDF5 calls */

int background_start(pthread_t *thread, void *(*work)(void *argument), void *argument,
                     struct error *error)
{
    pthread_attr_t attributes;
    sigset_t all, before;
    sigfillset(&all);
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, STACK_BYTES);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int failed = pthread_create(thread, &attributes, work, argument);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attributes);
    return failed ? error_set_errno(error, ONWARD_ERR_MEMORY, failed, "no thread to be had")
                  : ONWARD_OK;
}

/* Linux has a priority for each thread. */
void background_lower_priority(enum background_priority priority)
{
    setpriority(PRIO_PROCESS, (id_t)syscall(SYS_gettid), (int)priority);
}

static void *work(void *argument)
{
    struct background_task *task = argument;
    if (task->priority != BACKGROUND_NORMAL)
        background_lower_priority(task->priority);
    task->work(task->argument);
    atomic_store(&task->is_done, true);
    return NULL;
}

int background_begin(struct background_task *task, enum background_priority priority,
                     void (*to_do)(void *argument), void *argument, struct error *error)
{
    task->priority = priority;
    task->work = to_do;
    task->argument = argument;
    atomic_store(&task->is_done, false);
    return background_start(&task->thread, work, task, error);
}

bool background_is_done(const struct background_task *task)
{
    return atomic_load(&task->is_done);
}

void background_end(struct background_task *task)
{
    pthread_join(task->thread, NULL);
}

struct jobs {
    background_job *job;
    void *context;
    uint32_t count;
    _Atomic uint32_t next;
    _Atomic int64_t helpers_ns;
    atomic_int code;
    struct error *error; /* belongs to the thread that has set `code` */
};

static _Thread_local int64_t helpers_ns;

int64_t background_own_ns(void)
{
    struct timespec used = {0};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return (int64_t)used.tv_sec * 1000000000 + used.tv_nsec;
}

int64_t background_helpers_ns(void)
{
    return helpers_ns;
}

static void take_jobs(struct jobs *jobs)
{
    for (uint32_t index; jobs->code == ONWARD_OK && (index = jobs->next++) < jobs->count;) {
        struct error error = {0};
        int code = jobs->job(jobs->context, index, &error), expected = ONWARD_OK;
        if (code != ONWARD_OK && atomic_compare_exchange_strong(&jobs->code, &expected, code) &&
            jobs->error)
            *jobs->error = error;
    }
}

static void *help(void *argument)
{
    struct jobs *jobs = argument;
    take_jobs(jobs);
    jobs->helpers_ns += background_own_ns();
    return NULL;
}

uint32_t background_count_threads(uint32_t job_count)
{
    return job_count < BACKGROUND_MOST_THREADS ? job_count : BACKGROUND_MOST_THREADS;
}

/* If a helper cannot be started, the other threads do its share. */
int background_for_each(uint32_t count, background_job *job, void *context, struct error *error)
{
    struct jobs jobs = {.job = job, .context = context, .count = count, .error = error};
    pthread_t helpers[BACKGROUND_MOST_THREADS];
    uint32_t started = 0;
    while (started + 1 < background_count_threads(count) &&
           background_start(&helpers[started], help, &jobs, NULL) == ONWARD_OK)
        started++;
    take_jobs(&jobs);
    while (started > 0)
        pthread_join(helpers[--started], NULL);
    helpers_ns += jobs.helpers_ns;
    return jobs.code;
}
