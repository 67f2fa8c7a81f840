/* world_calls.h - MPI_Init and MPI_Finalize of libonward-world, and the communicator that stands
 * for MPI_COMM_WORLD between them. MPI's errors are fatal here, as in any ordinary program. */
#ifndef MPI_WORLD_CALLS_H
#define MPI_WORLD_CALLS_H

#include <mpi.h>
#include <stdbool.h>
#include <stdint.h>

/* Makes a duplicate of the team the program's world. Collective over the team. `finalize` then runs
 * in place of MPI_Finalize. */
void world_calls_begin(MPI_Comm team, void (*finalize)(void));
/* Waits for all ranks, and returns whether they have the same number. */
bool world_calls_agree(long long number);

enum { WORLD_FILES = 16 };

/* The pointers of the open MPI files, by their handles in Fortran, which are the same in each
 * start. -1 stands for no file. The struct is stored. */
struct world_pointers {
    int64_t own[WORLD_FILES], shared[WORLD_FILES];
};

void world_calls_get_pointers(struct world_pointers *pointers);
/* Collective over the files. Returns whether it has succeeded. */
bool world_calls_set_pointers(const struct world_pointers *pointers);

/* Really finalizes MPI. */
void world_calls_end(void);

#endif
