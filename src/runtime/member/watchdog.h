/* watchdog.h - puts a time limit on MPI calls that have none.
 *
 * A thread ends the process if the watchdog is not disarmed in time. A member stuck in a shrink or
 * in connection set-up would otherwise block all others for ever. The others treat its death like
 * any other loss. WATCHDOG_KILL uses SIGKILL, because PRRTE 3.0.8 does not report a process that
 * exits, whatever its status.
 *
 * A change also waits for members that are busy with announced work (onward_busy). MPI cannot carry
 * that news after a loss. So the watchdog of a busy member keeps rewriting a file in the run
 * directory, and the other watchdogs look for changes of it. No clocks are compared. */
#ifndef RUNTIME_WATCHDOG_H
#define RUNTIME_WATCHDOG_H

#include <stdatomic.h>
#include <stdint.h>

/* With WATCHDOG_KILL_UNLESS_BUSY, the time limit starts again whenever any member is seen busy.
 * WATCHDOG_RESTART_UNLESS_BUSY does the same, and calls ask_restart before the kill.
 * WATCHDOG_KILL_UNLESS_MOVING is for a restore: this member also counts as busy while the arming
 * thread reads or writes data, in files or over TCP. */
enum {
    WATCHDOG_KILL = -1,
    WATCHDOG_KILL_UNLESS_BUSY = -2,
    WATCHDOG_RESTART_UNLESS_BUSY = -3,
    WATCHDOG_KILL_UNLESS_MOVING = -4
};

struct watchdog_busy {
    const _Atomic int64_t *until_ns; /* this member is busy until then; must outlive the watchdog */
    const char *path;                /* the file that all members share; copied */
    double limit_s;                  /* the limit that members use with WATCHDOG_KILL_UNLESS_BUSY */
    void (*ask_restart)(const void *context);
    const void *context;
};

struct watchdog;

/* Returns NULL if memory or threads are short. */
struct watchdog *watchdog_create(const struct watchdog_busy *busy);
void watchdog_destroy(struct watchdog *watchdog);
/* Sets the deadline to limit_s from now, replacing any earlier one. At the deadline the process
 * exits with exit_code, or kills itself if that is WATCHDOG_KILL. */
void watchdog_arm(struct watchdog *watchdog, double limit_s, int exit_code);
void watchdog_disarm(struct watchdog *watchdog);

#endif
