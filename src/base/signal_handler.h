/* signal_handler.h - tells a crash that a library has caught from a failure on purpose. */
#ifndef BASE_SIGNAL_HANDLER_H
#define BASE_SIGNAL_HANDLER_H

/* If the calling thread is inside of a signal's handler, the process dies as it would have without
 * that handler. Returns otherwise. PETSc, for one, answers SIGBUS and SIGSEGV by MPI_Abort. */
void signal_handler_die_if_inside(void);

#endif
