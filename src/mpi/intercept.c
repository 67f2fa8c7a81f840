/* intercept.c - the wrappers that do more than replace a communicator; see intercept.h. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE 1 /* RTLD_NEXT */
#endif
#include "mpi/intercept.h"

#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "mpi/setup_record.h"
#include "mpi/transport.h"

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

/* The program's calls reach the first library that has their name. */
__attribute__((constructor)) static void check_link_order(void)
{
    static const char anchor;
    Dl_info first, own;
    void *address = dlsym(RTLD_DEFAULT, "PMPI_Bcast");
    if (address && dladdr(address, &first) && dladdr(&anchor, &own) &&
        first.dli_fbase != own.dli_fbase)
        setup_note_obstacle("the program has loaded MPI's library before onward's");
}

static int count_world(int (*next)(MPI_Comm, int *), MPI_Comm comm, bool asks_size, int *count)
{
    comm = program_comm_to_count(comm, asks_size);
    int code = next(comm, count);
    if (code == MPI_SUCCESS && program_is_world(comm))
        setup_answer_count(asks_size, count);
    return code;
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

/* A collective call on `comm` whose answer in the setup is recorded. The last arguments describe
 * that answer, as struct setup_call does. */
#define RECORDABLE(function, parameters, call, ...)                                                \
    INTERCEPT(function, parameters,                                                                \
              !setup_is_running() || !program_is_world(comm) ? call                                \
              : setup_replays((struct setup_call){"MPI_" #function, __VA_ARGS__})                  \
                  ? MPI_SUCCESS                                                                    \
                  : setup_note_result(call))

/* clang-format off */
RECORDABLE(Barrier, (MPI_Comm comm), next(program_comm_of_barrier(comm)), .type = MPI_DATATYPE_NULL)
RECORDABLE(Bcast, (void *data, int count, MPI_Datatype type, int root, MPI_Comm comm),
           next(data, count, type, root, program_comm_of_collective(comm, "MPI_Bcast")),
           .data = data, .type = type, .count = count)
RECORDABLE(Allreduce, (const void *out, void *in, int count, MPI_Datatype type, MPI_Op op,
                       MPI_Comm comm),
           next(out, in, count, type, op, program_comm_of_collective(comm, "MPI_Allreduce")),
           .data = in, .type = type, .count = count)
RECORDABLE(Allgather, (const void *out, int out_count, MPI_Datatype out_type, void *in, int count,
                       MPI_Datatype type, MPI_Comm comm),
           next(out, out_count, out_type, in, count, type,
                program_comm_of_collective(comm, "MPI_Allgather")),
           .data = in, .type = type, .count = count, .is_of_each_rank = true)
RECORDABLE(Allgatherv, (const void *out, int out_count, MPI_Datatype out_type, void *in,
                        const int counts[], const int offsets[], MPI_Datatype type, MPI_Comm comm),
           next(out, out_count, out_type, in, counts, offsets, type,
                program_comm_of_collective(comm, "MPI_Allgatherv")),
           .data = in, .type = type, .is_of_each_rank = true, .counts = counts, .offsets = offsets)
RECORDABLE(Reduce, (const void *out, void *in, int count, MPI_Datatype type, MPI_Op op, int root,
                    MPI_Comm comm),
           next(out, in, count, type, op, root, program_comm(comm)),
           .type = MPI_DATATYPE_NULL, .receiver = root)
RECORDABLE(Gather, (const void *out, int out_count, MPI_Datatype out_type, void *in, int count,
                    MPI_Datatype type, int root, MPI_Comm comm),
           next(out, out_count, out_type, in, count, type, root, program_comm(comm)),
           .type = MPI_DATATYPE_NULL, .receiver = root)
RECORDABLE(Gatherv, (const void *out, int out_count, MPI_Datatype out_type, void *in,
                     const int counts[], const int offsets[], MPI_Datatype type, int root,
                     MPI_Comm comm),
           next(out, out_count, out_type, in, counts, offsets, type, root, program_comm(comm)),
           .type = MPI_DATATYPE_NULL, .receiver = root)

INTERCEPT(Init, (int *argc, char ***argv),
          (transport_before_init(), transport_after_init(next(argc, argv))))
INTERCEPT(Init_thread, (int *argc, char ***argv, int required, int *provided),
          (transport_before_init(), transport_after_init(next(argc, argv, required, provided))))
INTERCEPT(Finalize, (void), transport_skip_finalize() ? MPI_SUCCESS : next())
INTERCEPT(Finalized, (int *flag),
          transport_has_skipped_finalize() ? (*flag = 1, MPI_SUCCESS) : next(flag))
INTERCEPT(Comm_rank, (MPI_Comm comm, int *rank), count_world(next, comm, false, rank))
INTERCEPT(Comm_size, (MPI_Comm comm, int *size), count_world(next, comm, true, size))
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
                     program_comm_of_call(comm, "MPI_Sendrecv"), status))
/* clang-format on */
