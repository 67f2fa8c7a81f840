/* transport_world.c - finds unreceived messages on MPI_COMM_WORLD through MPI's own counters. A
 * probe would miss the messages of collective calls. */
#include <stdlib.h>

#include "mpi/transport_internal.h"

/* This Open MPI variable holds one count per rank. If an MPI names it differently, no rank is found
 * waiting. */
static const char variable[] = "pml_ob1_unexpected_msgq_length";

static int find_waiting(MPI_T_pvar_session session, int index)
{
    MPI_Comm world = MPI_COMM_WORLD;
    MPI_T_pvar_handle handle;
    int count = 0, size = 0, found = -1;
    MPI_Comm_size(world, &size);
    if (MPI_T_pvar_handle_alloc(session, index, &world, &handle, &count) != MPI_SUCCESS)
        return -1;
    unsigned *waiting = count == size ? calloc((size_t)count, sizeof *waiting) : NULL;
    if (waiting && MPI_T_pvar_read(session, handle, waiting) == MPI_SUCCESS)
        for (int i = 0; i < count && found < 0; i++)
            found = waiting[i] > 0 ? i : -1;
    free(waiting);
    MPI_T_pvar_handle_free(session, &handle);
    return found;
}

int transport_find_waiting_in_world(void)
{
    int provided, index, found = -1;
    MPI_T_pvar_session session;
    if (MPI_T_init_thread(MPI_THREAD_SINGLE, &provided) != MPI_SUCCESS)
        return -1;
    if (MPI_T_pvar_get_index(variable, MPI_T_PVAR_CLASS_SIZE, &index) == MPI_SUCCESS &&
        MPI_T_pvar_session_create(&session) == MPI_SUCCESS) {
        found = find_waiting(session, index);
        MPI_T_pvar_session_free(&session);
    }
    MPI_T_finalize();
    return found;
}

bool transport_has_send_in_world(void)
{
    int found = 0;
    int code = MPI_Iprobe(MPI_ANY_SOURCE, MPI_ANY_TAG, MPI_COMM_WORLD, &found, MPI_STATUS_IGNORE);
    return code == MPI_SUCCESS && found;
}
