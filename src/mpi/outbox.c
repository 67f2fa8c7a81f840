/* outbox.c - see outbox.h. MPI may read the bytes of an open request at any time, so the bytes of a
 * message that is given up are never freed. */
#include "mpi/outbox.h"

#include <stdlib.h>
#include <string.h>

#include "onward.h"

struct outbox_slot {
    MPI_Request request;
    void *bytes;
};

int outbox_reserve(struct outbox *outbox, int count)
{
    if (count <= outbox->count)
        return ONWARD_OK;
    struct outbox_slot *slots = realloc(outbox->slots, (size_t)count * sizeof *slots);
    if (!slots)
        return ONWARD_ERR_MEMORY;
    outbox->slots = slots;
    while (outbox->count < count)
        slots[outbox->count++] = (struct outbox_slot){MPI_REQUEST_NULL, NULL};
    return ONWARD_OK;
}

/* Each search resumes where the last one ended. Sending to n members therefore takes about n tests,
 * even if no send completes at once. */
static struct outbox_slot *find_free_slot(struct outbox *outbox)
{
    for (int i = 0; i < outbox->count; i++) {
        struct outbox_slot *slot = &outbox->slots[outbox->newest];
        int done = 1;
        if (slot->request != MPI_REQUEST_NULL)
            MPI_Test(&slot->request, &done, MPI_STATUS_IGNORE);
        if (done)
            return slot;
        outbox->newest = (outbox->newest + 1) % outbox->count;
    }
    return NULL;
}

int outbox_send(struct outbox *outbox, MPI_Comm comm, int rank, int tag, const void *bytes,
                size_t size)
{
    struct outbox_slot *slot = find_free_slot(outbox);
    if (!slot)
        return ONWARD_ERR_LIMIT;
    void *copy = realloc(slot->bytes, size + 1);
    if (!copy)
        return ONWARD_ERR_MEMORY;
    slot->bytes = memcpy(copy, bytes, size);
    int code = MPI_Isend(copy, (int)size, MPI_BYTE, rank, tag, comm, &slot->request);
    return code == MPI_SUCCESS ? ONWARD_OK : ONWARD_ERR_LOST;
}

void outbox_abandon(struct outbox *outbox)
{
    for (int i = 0; i < outbox->count; i++) {
        struct outbox_slot *slot = &outbox->slots[i];
        int done = 1;
        if (slot->request != MPI_REQUEST_NULL &&
            MPI_Test(&slot->request, &done, MPI_STATUS_IGNORE) != MPI_SUCCESS)
            done = slot->request == MPI_REQUEST_NULL;
        if (!done)
            *slot = (struct outbox_slot){MPI_REQUEST_NULL, NULL};
    }
}

void outbox_flush(struct outbox *outbox)
{
    for (int i = 0; i < outbox->count; i++)
        if (outbox->slots[i].request != MPI_REQUEST_NULL)
            MPI_Wait(&outbox->slots[i].request, MPI_STATUS_IGNORE);
}

void outbox_release(struct outbox *outbox)
{
    for (int i = 0; i < outbox->count; i++)
        if (outbox->slots[i].request == MPI_REQUEST_NULL)
            free(outbox->slots[i].bytes);
    free(outbox->slots);
    *outbox = (struct outbox){.slots = NULL};
}
