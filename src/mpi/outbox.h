/* outbox.h - messages that are copied and sent without waiting. A zeroed outbox is empty. */
#ifndef MPI_OUTBOX_H
#define MPI_OUTBOX_H

#include <mpi.h>
#include <stddef.h>

struct outbox {
    struct outbox_slot *slots;
    int count;
    int newest; /* the slot of the last message */
};

/* Makes room for `count` pending messages. Returns ONWARD_OK or ONWARD_ERR_MEMORY. */
int outbox_reserve(struct outbox *outbox, int count);
/* Returns ONWARD_ERR_LIMIT if every slot holds a pending message. */
int outbox_send(struct outbox *outbox, MPI_Comm comm, int rank, int tag, const void *bytes,
                size_t size);
/* Gives up the messages of a communicator that was revoked. */
void outbox_abandon(struct outbox *outbox);
/* Waits until all messages are sent. */
void outbox_flush(struct outbox *outbox);
/* Frees the outbox without a call of MPI. */
void outbox_release(struct outbox *outbox);

#endif
