/* illegal.h - notices an illegal argument to ScaLAPACK, PBLAS, LAPACK or BLAS.
 *
 * Most of their routines only print a line, and return without having computed anything. This
 * library therefore stands in front of their error handlers. */
#ifndef SCALAPACK_ILLEGAL_H
#define SCALAPACK_ILLEGAL_H

#include <stdbool.h>

/* Until illegal_end, an illegal argument makes this thread leave grid_run. */
void illegal_begin(void);
/* Returns a text with the routine's name and the argument's number, or NULL if all were legal. */
const char *illegal_end(void);
/* Returns false if the order of the program's libraries puts ScaLAPACK's own handler first. */
bool illegal_is_noticed(void);

#endif
