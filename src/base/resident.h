/* resident.h - marks a resident program: one that a keeper has started, and not mpirun. */
#ifndef BASE_RESIDENT_H
#define BASE_RESIDENT_H

/* Holds the number by which the keeper knows the program. */
#define PROGRAM_VARIABLE "PROGRAM_OF_ONWARD"

/* A relay that was forked for onward-rank has that process's ID here, since it is not the child. */
#define PARENT_VARIABLE "PARENT_OF_ONWARD"

/* A resident program that opens its task by libonward, as through a compiled extension,
 * exits with this status. The launcher then starts it as an MPI process. */
enum { EXIT_NEEDS_MPI = 86 };

#endif
