/* mpi_lifetime.h - wraps the program's calls that begin and end MPI. */
#ifndef BLOCK_MPI_LIFETIME_H
#define BLOCK_MPI_LIFETIME_H

/* The wrappers call these, which step_member.c defines. */
void block_after_init(void);
void block_before_finalize(void);
void block_before_abort(int status);

/* Ends MPI without block_before_finalize. */
void mpi_lifetime_end(void);

#endif
