/* transport_end.c - endings outside an epoch change. The program calls MPI_Finalize, or the
 * controller breaks a deadlock. */
#include <stddef.h>

#include "mpi/transport_internal.h"

static struct {
    void (*call)(void *context);
    void *context;
} finalize_watcher;

static bool is_finalize_forbidden, has_skipped_finalize;

void transport_forbid_finalize(void)
{
    is_finalize_forbidden = true;
}

bool transport_skip_finalize(void)
{
    if (finalize_watcher.call)
        finalize_watcher.call(finalize_watcher.context);
    return has_skipped_finalize = is_finalize_forbidden;
}

bool transport_has_skipped_finalize(void)
{
    return has_skipped_finalize;
}

/* A program that has loaded MPI first calls MPI_Finalize past the wrapper. */
static int on_finalize(MPI_Comm comm, int key, void *value, void *extra)
{
    (void)comm, (void)key, (void)value, (void)extra;
    if (finalize_watcher.call)
        finalize_watcher.call(finalize_watcher.context);
    return MPI_SUCCESS;
}

/* The first thing that MPI_Finalize does is to delete the attributes of MPI_COMM_SELF. */
void transport_watch_finalize(void (*call)(void *context), void *context)
{
    static int key = MPI_KEYVAL_INVALID;
    finalize_watcher.call = call;
    finalize_watcher.context = context;
    if (call && key == MPI_KEYVAL_INVALID &&
        MPI_Comm_create_keyval(MPI_COMM_NULL_COPY_FN, on_finalize, &key, NULL) == MPI_SUCCESS)
        MPI_Comm_set_attr(MPI_COMM_SELF, key, NULL);
}

void transport_tell_all(const struct transport *transport, int tag)
{
    for (int rank = 0; rank < transport->size; rank++) {
        MPI_Request request;
        if (rank != transport->rank &&
            MPI_Isend(NULL, 0, MPI_BYTE, rank, tag, transport->control, &request) == MPI_SUCCESS)
            MPI_Request_free(&request);
    }
}

void transport_call_off(struct transport *transport)
{
    transport_tell_all(transport, CALL_OFF_TAG);
}

bool transport_is_called_off(const struct transport *transport)
{
    int is_there = 0;
    return !transport->loss_seen &&
           MPI_Iprobe(0, CALL_OFF_TAG, transport->control, &is_there, MPI_STATUS_IGNORE) ==
               MPI_SUCCESS &&
           is_there;
}
