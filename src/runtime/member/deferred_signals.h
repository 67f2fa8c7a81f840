/* deferred_signals.h - lets a member with a fixed rank outlast a batch system's warning
 * (base/shield.h), so that it can save its state before the next step.
 *
 * The program's own handlers must not see a warning either. They would leave the main loop or call
 * MPI_Abort, and the task would seem complete or failed. So the signals are blocked during the
 * setup, where programs install handlers, and this module takes the handlers over at the steps.
 *
 * If the task goes on, the signal was for this process alone, and takes effect late. SIGTERM then
 * ends the process as a loss. SIGUSR1 and SIGUSR2 reach the program's handler. */
#ifndef RUNTIME_MEMBER_DEFERRED_SIGNALS_H
#define RUNTIME_MEMBER_DEFERRED_SIGNALS_H

/* Call this before threads start. Does nothing without a shield and fixed ranks, or if repeated. */
void deferred_signals_open(void);

/* Without a launcher, any member defers SIGTERM in that way, unless its program has a handler. The
 * controller takes the signal as a request to stop. A much later SIGTERM kills at once. */
void deferred_signals_catch_stop(void);
/* Returns an eventfd that counts such signals and does not block, or -1 if none is caught. */
int deferred_signals_stops(void);
void deferred_signals_close(void);

/* Call this from the same thread, as each step begins. */
void deferred_signals_begin_step(void);

#endif
