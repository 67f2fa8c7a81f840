/* intercept.c - the wrappers that do more than replace a communicator; see intercept.h. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE 1 /* RTLD_NEXT */
#endif
#include "mpi/intercept.h"

#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

intercepted *intercept_find_next(const char *name)
{
    intercepted *function;
    void *address = dlsym(RTLD_NEXT, name);
    if (!address) {
        fprintf(stderr, "onward: no %s: expected MPI's shared library, linked after onward's\n",
                name);
        abort();
    }
    memcpy(&function, &address, sizeof function);
    return function;
}

/* Only the real world and its duplicates have the predefined attributes. */
static MPI_Comm holder_of(MPI_Comm comm, int key)
{
    bool is_predefined = key == MPI_TAG_UB || key == MPI_HOST || key == MPI_IO ||
                         key == MPI_WTIME_IS_GLOBAL || key == MPI_APPNUM ||
                         key == MPI_LASTUSEDCODE || key == MPI_UNIVERSE_SIZE;
    return is_predefined ? MPI_COMM_WORLD : program_comm(comm);
}

static int free_comm(int (*next)(MPI_Comm *), MPI_Comm *comm)
{
    if (!comm || program_may_free(*comm))
        return next(comm);
    *comm = MPI_COMM_NULL;
    return MPI_SUCCESS;
}

/* Requests that a failed call leaves open would report their error in the next lineup. */
static int wait_for_rest(int code, int count, MPI_Request *requests)
{
    for (int i = 0; code != MPI_SUCCESS && program_step_is_revoked() && i < count; i++)
        PMPI_Wait(&requests[i], MPI_STATUS_IGNORE);
    return code;
}

static int first_error(int code, int other)
{
    return code != MPI_SUCCESS ? code : other;
}

/* clang-format off */
INTERCEPT(Comm_rank, (MPI_Comm comm, int *rank), next(program_comm_to_count(comm, false), rank))
INTERCEPT(Comm_size, (MPI_Comm comm, int *size), next(program_comm_to_count(comm, true), size))
INTERCEPT(Comm_free, (MPI_Comm *comm), free_comm(next, comm))
INTERCEPT(Comm_disconnect, (MPI_Comm *comm), free_comm(next, comm))
INTERCEPT(Comm_set_errhandler, (MPI_Comm comm, MPI_Errhandler handler),
          next(program_lasting_comm(comm), handler))
INTERCEPT(Comm_get_errhandler, (MPI_Comm comm, MPI_Errhandler *handler),
          next(program_lasting_comm(comm), handler))
INTERCEPT(Comm_get_attr, (MPI_Comm comm, int key, void *value, int *is_found),
          next(holder_of(comm, key), key, value, is_found))
INTERCEPT(Attr_get, (MPI_Comm comm, int key, void *value, int *is_found),
          next(holder_of(comm, key), key, value, is_found))
INTERCEPT(Abort, (MPI_Comm comm, int status), (program_note_abort(status), next(comm, status)))
INTERCEPT(Waitall, (int count, MPI_Request requests[], MPI_Status *statuses),
          wait_for_rest(next(count, requests, statuses), count, requests))

/* Open MPI 5.0 crashes if the send fails and the source is MPI_PROC_NULL. */
INTERCEPT(Sendrecv, (const void *out, int out_count, MPI_Datatype out_type, int to, int out_tag,
                     void *in, int in_count, MPI_Datatype in_type, int from, int in_tag,
                     MPI_Comm comm, MPI_Status *status),
          from == MPI_PROC_NULL
              ? first_error(PMPI_Send(out, out_count, out_type, to, out_tag, comm),
                            PMPI_Recv(in, in_count, in_type, from, in_tag, comm, status))
              : next(out, out_count, out_type, to, out_tag, in, in_count, in_type, from, in_tag,
                     program_comm(comm), status))
/* clang-format on */
