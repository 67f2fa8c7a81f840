/* watchdog.h - puts a time limit on MPI calls that have none.
 *
 * A thread ends the process if the watchdog is not disarmed in time. A member stuck in a shrink or
 * in connection set-up would otherwise block all others for ever. The others treat its death like
 * any other loss. WATCHDOG_KILL uses SIGKILL, because PRRTE 3.0.8 does not report a process that
 * exits, whatever its status. */
#ifndef RUNTIME_WATCHDOG_H
#define RUNTIME_WATCHDOG_H

enum { WATCHDOG_KILL = -1 };

struct watchdog;

struct watchdog *watchdog_create(void); /* NULL: out of memory or threads */
void watchdog_destroy(struct watchdog *watchdog);
/* Sets the deadline to limit_s from now, replacing any earlier one. At the deadline the process
 * exits with exit_code, or kills itself if that is WATCHDOG_KILL. */
void watchdog_arm(struct watchdog *watchdog, double limit_s, int exit_code);
void watchdog_disarm(struct watchdog *watchdog);

#endif
