/* intercept.h - defines functions that a program calls in place of MPI's own.
 *
 * Each gets both names, MPI_ and PMPI_, because Open MPI's Fortran bindings call the second. Each
 * passes the call to the next library that has its name, so profilers keep working. The definitions
 * are weak, and yield to those of a program that links libonward.a.
 *
 * intercept.awk writes the functions that only replace communicators. intercept.c has the rest. */
#ifndef MPI_INTERCEPT_H
#define MPI_INTERCEPT_H

#include <stdatomic.h>

#include "mpi/program_calls.h"

#pragma GCC diagnostic ignored "-Wdeprecated-declarations"

typedef void intercepted(void);

/* Finds the next function of this name. Ends the process if there is none. */
intercepted *intercept_find_next(const char *name);

#define INTERCEPT_SYMBOL(symbol, parameters, result)                                               \
    __attribute__((weak, visibility("default"))) int symbol parameters                             \
    {                                                                                              \
        static intercepted *_Atomic found;                                                         \
        if (!found)                                                                                \
            found = intercept_find_next(#symbol);                                                  \
        __typeof__(symbol) *next = (__typeof__(symbol) *)(intercepted *)found;                     \
        return result;                                                                             \
    }

/* `result` is an expression of the parameters, and of the function `next`. */
#define INTERCEPT(name, parameters, result)                                                        \
    INTERCEPT_SYMBOL(MPI_##name, parameters, result)                                               \
    INTERCEPT_SYMBOL(PMPI_##name, parameters, result)

#endif
