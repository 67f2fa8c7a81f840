/* signal_handler.h - tells a crash that a library has caught from a failure on purpose, and finds
 * out whether a hangup is meant to act. */
#ifndef BASE_SIGNAL_HANDLER_H
#define BASE_SIGNAL_HANDLER_H

#include <signal.h>
#include <stdbool.h>
#include <stddef.h>

/* If the calling thread is inside of a signal's handler, the process dies as it would have without
 * that handler. Returns otherwise. PETSc, for one, answers SIGBUS and SIGSEGV by MPI_Abort. */
void signal_handler_die_if_inside(void);

/* Returns true for SIGHUP under nohup. A caller must then neither catch nor block it, because a
 * blocked signal is queued although it is ignored. A shell also ignores SIGINT in its background
 * jobs, but whoever sends them one means it. */
static inline bool signal_is_unwanted(int number)
{
    struct sigaction action;
    return number == SIGHUP && sigaction(number, NULL, &action) == 0 &&
           action.sa_handler == SIG_IGN;
}

#endif
