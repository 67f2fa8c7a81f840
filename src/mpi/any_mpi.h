/* any_mpi.h - the few calls of MPI that libonward-block makes, for whichever MPI the program has.
 *
 * This file needs no mpi.h. Open MPI and the descendants of MPICH differ only in their handles, and
 * each handle fits into a register. MPI's errors are fatal here, as in any ordinary program. */
#ifndef MPI_ANY_MPI_H
#define MPI_ANY_MPI_H

#include <stdbool.h>
#include <stdint.h>

/* clang-format off */
/* Defines MPI_name and PMPI_name, with preload/files/call.h. `result` may call the wrapped one as `next`. */
#define WRAP_ONE(name, parameters, result) \
    WRAPPER(int, name, LIST parameters) { int (*next) parameters = &NEXT(name); return result; }
#define WRAP(name, parameters, result) \
    WRAP_ONE(MPI_##name, parameters, result) WRAP_ONE(PMPI_##name, parameters, result)
/* clang-format on */

/* Finds the place in MPI_COMM_WORLD. Returns false for an unknown MPI; no other call works then. */
bool any_mpi_open(int *rank, int *ranks);
/* Waits for all ranks, and returns whether they have the same number. */
bool any_mpi_agree(long long number);
void any_mpi_finalize(void);

enum { ANY_MPI_FILES = 16 };

/* The individual and the shared pointers of the open MPI files, in the order of their opening,
 * which is the same in each start. -1 stands for no file, or a shared pointer that the rank has not
 * used. The struct is stored. */
struct any_mpi_pointers {
    int64_t own[ANY_MPI_FILES], shared[ANY_MPI_FILES];
};

/* Both return whether they have succeeded for all open files. The second is collective over them.
 */
bool any_mpi_get_pointers(struct any_mpi_pointers *pointers);
bool any_mpi_set_pointers(const struct any_mpi_pointers *pointers);

#endif
