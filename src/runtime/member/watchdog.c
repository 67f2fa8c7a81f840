/* watchdog.c - one thread that waits on a condition with the armed deadline. */
#include "runtime/member/watchdog.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <math.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/background.h"
#include "base/clock.h"
#include "base/file_head.h"
#include "base/process/activity.h"

enum { LOOKS_PER_LIMIT = 8 };

static const double least_look_s = 0.01, most_look_s = 5;

struct watchdog {
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    bool armed, ended;
    int exit_code;
    int64_t limit_ns, deadline_ns;
    const _Atomic int64_t *busy_until_ns;
    int64_t look_pause_ns;
    int64_t seen; /* what the file of busy members held at the last look */
    pid_t arming_thread;
    struct activity_flow flow; /* of that thread; others may move data while it hangs */
    char path[PATH_MAX];
    void (*ask_restart)(const void *context);
    const void *context;
};

static void end_process(const struct watchdog *watchdog)
{
    int exit_code = watchdog->exit_code;
    if (exit_code == WATCHDOG_RESTART_UNLESS_BUSY)
        watchdog->ask_restart(watchdog->context);
    if (exit_code < 0)
        kill(getpid(), SIGKILL);
    _exit(exit_code);
}

/* Returns false if the file cannot be written. The other members then keep their time limit. */
static bool tell_busy(const struct watchdog *watchdog, int64_t now_ns)
{
    int fd = open(watchdog->path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    if (fd < 0)
        return false;
    bool is_written = dprintf(fd, "%20lld\n", (long long)now_ns) > 0;
    return close(fd) == 0 && is_written;
}

/* Returns whether a member has written the file since the last look. */
static bool sees_busy(struct watchdog *watchdog)
{
    char text[32] = "";
    int64_t before = watchdog->seen;
    if (file_head(watchdog->path, text, sizeof text) > 0)
        watchdog->seen = strtoll(text, NULL, 10);
    return watchdog->seen != before;
}

static bool is_patient(const struct watchdog *watchdog)
{
    return watchdog->armed && (watchdog->exit_code == WATCHDOG_KILL_UNLESS_BUSY ||
                               watchdog->exit_code == WATCHDOG_KILL_UNLESS_MOVING ||
                               watchdog->exit_code == WATCHDOG_RESTART_UNLESS_BUSY);
}

/* The mutex is free meanwhile, so that a slow file server does not hold up the main thread. */
static void look_at_busy(struct watchdog *watchdog)
{
    bool waits = is_patient(watchdog);
    bool restores = waits && watchdog->exit_code == WATCHDOG_KILL_UNLESS_MOVING;
    pid_t thread = watchdog->arming_thread;
    pthread_mutex_unlock(&watchdog->mutex);
    int64_t now_ns = clock_ns();
    if (!restores)
        watchdog->flow.looked_s = 0;
    bool moves = restores && activity_thread_moves_data(&watchdog->flow, thread);
    if (moves || now_ns < atomic_load_explicit(watchdog->busy_until_ns, memory_order_relaxed))
        tell_busy(watchdog, now_ns);
    bool is_excused = waits && sees_busy(watchdog);
    pthread_mutex_lock(&watchdog->mutex);
    if (is_excused && is_patient(watchdog))
        watchdog->deadline_ns = clock_ns() + watchdog->limit_ns;
}

static void *watch(void *argument)
{
    struct watchdog *watchdog = argument;
    int64_t look_ns = clock_ns() + watchdog->look_pause_ns;
    pthread_mutex_lock(&watchdog->mutex);
    while (!watchdog->ended) {
        bool is_near = watchdog->armed && watchdog->deadline_ns < look_ns;
        int64_t wake_ns = is_near ? watchdog->deadline_ns : look_ns;
        struct timespec wake = {wake_ns / 1000000000, wake_ns % 1000000000};
        if (pthread_cond_timedwait(&watchdog->changed, &watchdog->mutex, &wake) != ETIMEDOUT)
            continue;
        look_at_busy(watchdog);
        look_ns = clock_ns() + watchdog->look_pause_ns;
        if (watchdog->armed && clock_ns() >= watchdog->deadline_ns)
            end_process(watchdog);
    }
    pthread_mutex_unlock(&watchdog->mutex);
    return NULL;
}

struct watchdog *watchdog_create(const struct watchdog_busy *busy)
{
    struct watchdog *watchdog = calloc(1, sizeof *watchdog);
    if (!watchdog)
        return NULL;
    watchdog->busy_until_ns = busy->until_ns;
    watchdog->ask_restart = busy->ask_restart;
    watchdog->context = busy->context;
    watchdog->look_pause_ns =
        duration_ns(fmax(least_look_s, fmin(busy->limit_s / LOOKS_PER_LIMIT, most_look_s)));
    snprintf(watchdog->path, sizeof watchdog->path, "%s", busy->path);
    pthread_condattr_t monotonic;
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&watchdog->changed, &monotonic);
    pthread_condattr_destroy(&monotonic);
    pthread_mutex_init(&watchdog->mutex, NULL);
    if (background_start(&watchdog->thread, watch, watchdog, NULL) != ONWARD_OK) {
        free(watchdog);
        return NULL;
    }
    return watchdog;
}

static void set(struct watchdog *watchdog, bool armed, bool ended)
{
    watchdog->armed = armed;
    watchdog->ended = ended;
    pthread_cond_signal(&watchdog->changed);
}

void watchdog_destroy(struct watchdog *watchdog)
{
    if (!watchdog)
        return;
    pthread_mutex_lock(&watchdog->mutex);
    set(watchdog, false, true);
    pthread_mutex_unlock(&watchdog->mutex);
    pthread_join(watchdog->thread, NULL);
    pthread_cond_destroy(&watchdog->changed);
    pthread_mutex_destroy(&watchdog->mutex);
    free(watchdog);
}

void watchdog_arm(struct watchdog *watchdog, double limit_s, int exit_code)
{
    pthread_mutex_lock(&watchdog->mutex);
    watchdog->limit_ns = duration_ns(limit_s);
    watchdog->deadline_ns = clock_ns() + watchdog->limit_ns;
    watchdog->exit_code = exit_code;
    if (exit_code == WATCHDOG_KILL_UNLESS_MOVING)
        watchdog->arming_thread = (pid_t)syscall(SYS_gettid);
    set(watchdog, true, false);
    pthread_mutex_unlock(&watchdog->mutex);
}

void watchdog_disarm(struct watchdog *watchdog)
{
    pthread_mutex_lock(&watchdog->mutex);
    set(watchdog, false, false);
    pthread_mutex_unlock(&watchdog->mutex);
}
