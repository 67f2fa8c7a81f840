/* heart.h - tells the launcher that this member is alive, and where its main thread is.
 *
 * A thread sends several heartbeats (beat.h) per detection time, without MPI. Each heartbeat
 * reports the struct heart_marks, which the main thread updates in a few nanoseconds. Without a
 * launcher there is no thread. */
#ifndef BASE_HEART_H
#define BASE_HEART_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/beat.h"
#include "base/error.h"

/* Only the main thread writes these fields. They are read one by one, so a heartbeat may mix old
 * and new values. */
struct heart_marks {
    _Atomic int64_t epoch, complete_step;
    _Atomic uint64_t moves;
    _Atomic uint32_t member;
    _Atomic int32_t rank;
    _Atomic int32_t program;   /* the process that this relay stands in for; 0: none */
    _Atomic uint32_t tellings; /* counts the controller's status updates */
    _Atomic int32_t disk_errno;
    _Atomic uint8_t place;          /* enum beat_place */
    _Atomic uint8_t holding;        /* enum beat_holding */
    _Atomic int64_t waits_since_ns; /* for one transfer among the workers; 0: for none */
    _Atomic bool is_blocked; /* the controller waits in MPI, under the watchdog's time limit */
    _Atomic int64_t busy_until_ns; /* until then, a main thread without progress is not hung */
};

struct heart;

/* Starts the heartbeats that ONWARD_BEAT and ONWARD_DETECT_S configure. *heart is NULL if there is
 * no launcher. `marks` must outlive *heart. */
int heart_start(const struct heart_marks *marks, const char *host, int64_t incarnation,
                struct heart **heart, struct error *error);

/* Reports the intended exit status before this process kills itself with a signal. heart may be
 * NULL. */
void heart_tell_exit(struct heart *heart, int exit_status, enum notice_request request);

/* Sends a last heartbeat that announces the exit, and ends the thread. NULL is allowed. */
void heart_stop(struct heart *heart);

#endif
