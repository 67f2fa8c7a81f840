/* heart.c - the thread that sends heartbeats. A lost datagram is not sent again, since the launcher
 * needs only one heartbeat per detection time. */
#include "base/heart.h"

#include <errno.h>
#include <math.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/background.h"
#include "base/beat_sender.h"
#include "base/clock.h"
#include "base/process.h"

/* A notice is sent several times, because a datagram may be lost and no later one replaces it. */
enum { NOTICE_COPIES = 3 };

static const double default_detect_s = 5, beats_per_detection = 8;
static const double min_interval_s = 0.2, max_interval_s = 1;

struct heart {
    const struct heart_marks *marks;
    struct beat beat; /* the last heartbeat sent */
    struct beat_sender sender;
    double interval_s;
    uint32_t stay_ms;  /* how long the main thread has been in the program since its last move */
    uint32_t ended_ms; /* the longest stay that has ended */
    uint32_t told;     /* status updates counted on behalf of a blocked or busy controller */
    struct stop_watch stop;
    uint64_t moved; /* moves counted on behalf of a busy main thread */
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    bool ended;
};

/* The main thread's time in a step is counted in heartbeats, not by the clock. Time during which
 * the whole process was stopped therefore does not count. A stay that ends with the death of a
 * relay's program is forgotten, because it may have been a hang. */
static void measure_stay(struct heart *heart, uint64_t moves, uint8_t place, int32_t program)
{
    struct beat *last = &heart->beat;
    bool lives = last->program == program;
    bool stays = lives && place == BEAT_STEP && last->place == place && last->moves == moves;
    if (lives && !stays)
        heart->ended_ms = last->longest_ms;
    heart->stay_ms = stays ? heart->stay_ms + (uint32_t)(heart->interval_s * 1e3) : 0;
    last->longest_ms = heart->stay_ms > heart->ended_ms ? heart->stay_ms : heart->ended_ms;
}

static bool is_busy(const struct heart_marks *marks)
{
    return clock_ns() < atomic_load_explicit(&marks->busy_until_ns, memory_order_relaxed);
}

/* A controller makes no status updates while MPI blocks it or its own program is busy, so extra
 * ones are counted. Otherwise the launcher would end the whole job, although both have limits. */
static uint32_t count_tellings(struct heart *heart)
{
    const struct heart_marks *marks = heart->marks;
    uint32_t tellings = atomic_load_explicit(&marks->tellings, memory_order_relaxed);
    if (atomic_load_explicit(&marks->is_blocked, memory_order_relaxed) ||
        (tellings > 0 && is_busy(marks)))
        heart->told++;
    return tellings + heart->told;
}

/* While the program has declared itself busy, extra moves are counted so that it does not look
 * hung. */
static uint64_t count_moves(struct heart *heart)
{
    const struct heart_marks *marks = heart->marks;
    if (is_busy(marks))
        heart->moved++;
    return atomic_load_explicit(&marks->moves, memory_order_relaxed) + heart->moved;
}

static void read_marks(struct heart *heart)
{
    const struct heart_marks *marks = heart->marks;
    uint64_t moves = count_moves(heart);
    uint8_t place = atomic_load_explicit(&marks->place, memory_order_relaxed);
    int32_t program = atomic_load_explicit(&marks->program, memory_order_relaxed);
    measure_stay(heart, moves, place, program);
    /* A relay's heartbeats go on while a signal holds its program, so they have to tell of it. */
    heart->beat.is_stopped = process_look_for_stop(&heart->stop, program) > 1;
    heart->beat.program = program;
    heart->beat.moves = moves;
    heart->beat.place = place;
    int64_t since_ns = atomic_load_explicit(&marks->waits_since_ns, memory_order_relaxed);
    heart->beat.is_held_up = since_ns != 0 && clock_ns() - since_ns > duration_ns(max_interval_s);
    heart->beat.holding = atomic_load_explicit(&marks->holding, memory_order_relaxed);
    heart->beat.epoch = atomic_load_explicit(&marks->epoch, memory_order_relaxed);
    heart->beat.complete_step = atomic_load_explicit(&marks->complete_step, memory_order_relaxed);
    heart->beat.member = atomic_load_explicit(&marks->member, memory_order_relaxed);
    heart->beat.rank = atomic_load_explicit(&marks->rank, memory_order_relaxed);
    heart->beat.tellings = count_tellings(heart);
    heart->beat.disk_errno = atomic_load_explicit(&marks->disk_errno, memory_order_relaxed);
}

static void send_beat(struct heart *heart, bool ends)
{
    unsigned char bytes[BEAT_MOST_BYTES];
    read_marks(heart);
    heart->beat.sequence++;
    heart->beat.ends = ends;
    beat_sender_send(&heart->sender, bytes, beat_encode_whole(&heart->beat, bytes));
}

static void *beat(void *argument)
{
    struct heart *heart = argument;
    pthread_mutex_lock(&heart->mutex);
    while (!heart->ended) {
        struct timespec next;
        send_beat(heart, false);
        clock_gettime(CLOCK_MONOTONIC, &next);
        int64_t ns = next.tv_nsec + duration_ns(heart->interval_s);
        next.tv_sec += ns / 1000000000;
        next.tv_nsec = ns % 1000000000;
        while (!heart->ended &&
               pthread_cond_timedwait(&heart->changed, &heart->mutex, &next) != ETIMEDOUT)
            ;
    }
    send_beat(heart, true);
    pthread_mutex_unlock(&heart->mutex);
    return NULL;
}

static int read_interval(struct heart *heart, struct error *error)
{
    const char *text = getenv("ONWARD_DETECT_S");
    char *end = (char *)"";
    double detect_s = text && *text ? strtod(text, &end) : default_detect_s;
    if (*end != '\0' || !isfinite(detect_s) || detect_s <= 0)
        return error_set(error, ONWARD_ERR_INPUT,
                         "environment variable ONWARD_DETECT_S is '%s', expected a number of "
                         "seconds above 0",
                         text);
    double interval_s = detect_s / beats_per_detection;
    heart->interval_s = interval_s < min_interval_s   ? min_interval_s
                        : interval_s > max_interval_s ? max_interval_s
                                                      : interval_s;
    return ONWARD_OK;
}

static int start_thread(struct heart *heart, struct error *error)
{
    pthread_condattr_t monotonic;
    pthread_mutex_init(&heart->mutex, NULL);
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&heart->changed, &monotonic);
    pthread_condattr_destroy(&monotonic);
    return background_start(&heart->thread, beat, heart, error);
}

static void release(struct heart *heart)
{
    beat_sender_close(&heart->sender);
    free(heart);
}

int heart_start(const struct heart_marks *marks, const char *host, int64_t incarnation,
                struct heart **result, struct error *error)
{
    const char *target = getenv("ONWARD_BEAT");
    *result = NULL;
    if (!target || !*target)
        return ONWARD_OK;
    struct heart *heart = calloc(1, sizeof *heart);
    if (!heart)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory for heartbeats");
    heart->marks = marks;
    heart->beat.incarnation = incarnation;
    heart->beat.pid = getpid();
    strncpy(heart->beat.host, host, sizeof heart->beat.host - 1);
    int code = beat_sender_open(&heart->sender, target, error);
    heart->beat.token = heart->sender.token;
    if (code == ONWARD_OK)
        code = read_interval(heart, error);
    /* Announce the process now, because it may end before the thread first runs. */
    if (code == ONWARD_OK)
        send_beat(heart, false);
    if (code == ONWARD_OK)
        code = start_thread(heart, error);
    if (code != ONWARD_OK) {
        release(heart);
        return code;
    }
    *result = heart;
    return ONWARD_OK;
}

void heart_tell_exit(struct heart *heart, int exit_status, enum notice_request request)
{
    unsigned char bytes[NOTICE_BYTES];
    if (!heart)
        return;
    struct notice notice = {.token = heart->beat.token,
                            .incarnation = heart->beat.incarnation,
                            .rank = -1,
                            .pid = heart->beat.pid,
                            .ended = true,
                            .request = (uint8_t)request,
                            .exit_status = exit_status & 0xff};
    memcpy(notice.host, heart->beat.host, sizeof notice.host);
    pthread_mutex_lock(&heart->mutex);
    send_beat(heart, false); /* for the newest step */
    pthread_mutex_unlock(&heart->mutex);
    notice_encode(&notice, bytes);
    for (int i = 0; i < NOTICE_COPIES; i++)
        beat_sender_send(&heart->sender, bytes, sizeof bytes);
}

void heart_stop(struct heart *heart)
{
    if (!heart)
        return;
    pthread_mutex_lock(&heart->mutex);
    heart->ended = true;
    pthread_cond_signal(&heart->changed);
    pthread_mutex_unlock(&heart->mutex);
    pthread_join(heart->thread, NULL);
    pthread_cond_destroy(&heart->changed);
    pthread_mutex_destroy(&heart->mutex);
    release(heart);
}
