/* grid_guard.c - see grid_guard.h.
 *
 * After a loss, unmatched receives are cancelled. Matched receives are awaited, so that MPI never
 * writes to memory that ScaLAPACK has freed. Sends use private buffers. An unfinished send keeps
 * its buffer until all workers have left ScaLAPACK.
 *
 * Collectives and the agreement are trees of these sends and receives. ULFM's agreement would wait
 * for every living worker, even one that has already entered the epoch change.
 *
 * A new communicator is used only if all workers created it, because Open MPI crashes otherwise. */
#include "mpi/grid_guard.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "mpi/grid.h"
#include "mpi/ulfm.h"

enum { MOST_SENDS = 64, MOST_COMMS = 32 };

struct pending_send {
    MPI_Request request;
    void *bytes;
};

/* The guard is static because MPI's functions take no context argument. */
static struct {
    MPI_Comm team;
    bool inside, failing;
    int derived;
    jmp_buf *escape; /* NULL: calls return after a loss */
    int tag;         /* the tag for collectives, above any that BLACS uses */
    int comm_count;
    MPI_Comm comms[MOST_COMMS]; /* other workers may be deriving communicators from these */
    struct pending_send sends[MOST_SENDS];
} guard;

/* Only a revocation frees a worker that is deriving a communicator. Revoking is safe here:
 * communicators are remembered only during the grid's setup, when all messages are short. */
static void fail(void)
{
    guard.failing = true;
    for (int i = 0; i < guard.comm_count; i++)
        if (!ulfm_is_revoked(guard.comms[i]))
            ulfm_revoke(guard.comms[i]);
    guard.comm_count = 0;
}

/* The handler of the team takes note of the loss and revokes the team. */
static void check(int code)
{
    if (code == MPI_SUCCESS || guard.failing)
        return;
    fail();
    ulfm_report_loss(guard.team);
}

static bool is_failing(void)
{
    if (!guard.failing && ulfm_is_revoked(guard.team))
        fail();
    return guard.failing;
}

/* Frees the send buffers. Sends that a loss left unfinished belong to an earlier epoch, so no
 * worker still reads them. */
static void release_sends(void)
{
    for (int i = 0; i < MOST_SENDS; i++) {
        free(guard.sends[i].bytes);
        guard.sends[i] = (struct pending_send){MPI_REQUEST_NULL, NULL};
    }
}

void grid_guard_enter(MPI_Comm team)
{
    int *bound = NULL, found = 0;
    PMPI_Comm_get_attr(MPI_COMM_WORLD, MPI_TAG_UB, (void *)&bound, &found);
    release_sends();
    guard.team = team;
    guard.inside = true;
    guard.failing = false;
    guard.derived = guard.comm_count = 0;
    guard.tag = found && bound ? *bound : 32767;
}

void grid_guard_escape_to(jmp_buf *escape)
{
    guard.escape = escape;
}

void grid_guard_escape(void)
{
    longjmp(*guard.escape, 1);
}

bool grid_guard_is_failing(void)
{
    return guard.failing;
}

void grid_guard_abandon(void)
{
    guard.escape = NULL;
    guard.inside = false;
}

int grid_guard_derived(void)
{
    return guard.derived;
}

/* A failed request counts as complete too, and becomes MPI_REQUEST_NULL. */
static bool is_complete(MPI_Request *request)
{
    int complete = 0;
    check(PMPI_Test(request, &complete, MPI_STATUS_IGNORE));
    return complete;
}

/* Waits until one of the sends is complete; NULL: a loss came first. */
static struct pending_send *free_send(void)
{
    while (!is_failing())
        for (int i = 0; i < MOST_SENDS; i++)
            if (!guard.sends[i].bytes || is_complete(&guard.sends[i].request)) {
                free(guard.sends[i].bytes);
                guard.sends[i] = (struct pending_send){MPI_REQUEST_NULL, NULL};
                return &guard.sends[i];
            }
    return NULL;
}

static void finish_sends(void)
{
    for (int i = 0; i < MOST_SENDS; i++)
        while (guard.sends[i].bytes && !is_failing() && !is_complete(&guard.sends[i].request))
            continue;
}

/* A failing worker sends nothing. The team is revoked by then, so no other worker waits for it. */
static int agree(bool healthy)
{
    int own = healthy, all = 0;
    MPI_Allreduce(&own, &all, 1, MPI_INT, MPI_MIN, guard.team);
    finish_sends();
    if (!is_failing() && all)
        return ONWARD_OK;
    fail();
    ulfm_report_loss(guard.team); /* revoke, or other workers might count the step */
    return ONWARD_ERR_LOST;
}

int grid_guard_leave(void)
{
    guard.escape = NULL;
    finish_sends();
    int code = agree(true);
    if (code == ONWARD_OK)
        release_sends();
    guard.inside = false;
    return code;
}

int grid_agree(MPI_Comm team, bool healthy)
{
    grid_guard_enter(team);
    int code = agree(healthy);
    guard.inside = false;
    return code;
}

static void send(const void *data, int count, MPI_Datatype type, int to, int tag, MPI_Comm comm)
{
    int size, used = 0;
    struct pending_send *slot = free_send();
    if (!slot || PMPI_Pack_size(count, type, comm, &size) != MPI_SUCCESS)
        return;
    slot->bytes = malloc((size_t)size + 1);
    if (!slot->bytes) {
        check(MPI_ERR_NO_MEM);
        return;
    }
    check(PMPI_Pack(data, count, type, slot->bytes, size, &used, comm));
    check(PMPI_Isend(slot->bytes, used, MPI_PACKED, to, tag, comm, &slot->request));
}

static void finish_receive(MPI_Request *request)
{
    bool cancelled = false;
    while (!is_complete(request))
        if (!cancelled && is_failing()) {
            PMPI_Cancel(request);
            cancelled = true;
        }
}

/* Returns the sender of the next message. Receiving from MPI_ANY_SOURCE is unsafe: after a loss,
 * Open MPI neither completes nor cancels such a receive once it is matched. */
static int next_source(int tag, MPI_Comm comm)
{
    MPI_Status status;
    int arrived = 0;
    while (!is_failing()) {
        check(PMPI_Iprobe(MPI_ANY_SOURCE, tag, comm, &arrived, &status));
        if (arrived)
            return status.MPI_SOURCE;
        if (ulfm_failed_count(comm) > 0)
            check(MPI_ERR_OTHER);
    }
    return MPI_PROC_NULL;
}

static void receive(void *data, int count, MPI_Datatype type, int from, int tag, MPI_Comm comm)
{
    MPI_Request request = MPI_REQUEST_NULL;
    if (from == MPI_ANY_SOURCE)
        from = next_source(tag, comm);
    if (is_failing())
        return;
    check(PMPI_Irecv(data, count, type, from, tag, comm, &request));
    finish_receive(&request);
}

/* Ends a call that should have brought data. */
static int deliver(void)
{
    if (guard.failing && guard.escape)
        grid_guard_escape();
    return MPI_SUCCESS;
}

/* BLACS calls the following functions in place of MPI's own. */

int MPI_Send(const void *data, int count, MPI_Datatype type, int to, int tag, MPI_Comm comm)
{
    if (!guard.inside)
        return PMPI_Send(data, count, type, to, tag, comm);
    send(data, count, type, to, tag, comm);
    return MPI_SUCCESS;
}

int MPI_Rsend(const void *data, int count, MPI_Datatype type, int to, int tag, MPI_Comm comm)
{
    if (!guard.inside)
        return PMPI_Rsend(data, count, type, to, tag, comm);
    send(data, count, type, to, tag, comm);
    return MPI_SUCCESS;
}

int MPI_Isend(const void *data, int count, MPI_Datatype type, int to, int tag, MPI_Comm comm,
              MPI_Request *request)
{
    if (!guard.inside)
        return PMPI_Isend(data, count, type, to, tag, comm, request);
    send(data, count, type, to, tag, comm);
    *request = MPI_REQUEST_NULL;
    return MPI_SUCCESS;
}

int MPI_Recv(void *data, int count, MPI_Datatype type, int from, int tag, MPI_Comm comm,
             MPI_Status *status)
{
    if (!guard.inside)
        return PMPI_Recv(data, count, type, from, tag, comm, status);
    receive(data, count, type, from, tag, comm); /* BLACS does not read the status */
    return deliver();
}

int MPI_Irecv(void *data, int count, MPI_Datatype type, int from, int tag, MPI_Comm comm,
              MPI_Request *request)
{
    if (!guard.inside)
        return PMPI_Irecv(data, count, type, from, tag, comm, request);
    *request = MPI_REQUEST_NULL;
    if (!is_failing())
        check(PMPI_Irecv(data, count, type, from, tag, comm, request));
    return MPI_SUCCESS;
}

/* Only receives need waiting for, because the guarded MPI_Isend returns a null request. */
int MPI_Waitall(int count, MPI_Request requests[], MPI_Status statuses[])
{
    if (!guard.inside)
        return PMPI_Waitall(count, requests, statuses);
    for (int i = 0; i < count; i++)
        finish_receive(&requests[i]);
    return deliver();
}

int MPI_Bcast(void *data, int count, MPI_Datatype type, int root, MPI_Comm comm)
{
    int rank, size, bit = 1;
    if (!guard.inside)
        return PMPI_Bcast(data, count, type, root, comm);
    PMPI_Comm_rank(comm, &rank);
    PMPI_Comm_size(comm, &size);
    int place = (rank - root + size) % size;
    while (bit < size && !(place & bit))
        bit <<= 1;
    if (place != 0)
        receive(data, count, type, (rank - bit + size) % size, guard.tag, comm);
    for (bit >>= 1; bit > 0; bit >>= 1)
        if (place + bit < size)
            send(data, count, type, (rank + bit) % size, guard.tag, comm);
    return deliver();
}

/* The operations of BLACS are commutative. */
int MPI_Reduce(const void *data, void *result, int count, MPI_Datatype type, MPI_Op op, int root,
               MPI_Comm comm)
{
    int rank, size;
    MPI_Aint lowest, extent;
    if (!guard.inside)
        return PMPI_Reduce(data, result, count, type, op, root, comm);
    PMPI_Comm_rank(comm, &rank);
    PMPI_Comm_size(comm, &size);
    PMPI_Type_get_extent(type, &lowest, &extent);
    size_t bytes = (size_t)extent * (size_t)count;
    char *own = malloc(2 * bytes + 1);
    if (!own) {
        check(MPI_ERR_NO_MEM);
        return deliver();
    }
    char *other = own + bytes;
    memcpy(own, data, bytes);
    int place = (rank - root + size) % size, bit = 1;
    for (; bit < size && !(place & bit); bit <<= 1) {
        if (place + bit >= size)
            continue;
        receive(other, count, type, (rank + bit) % size, guard.tag, comm);
        if (!is_failing())
            check(PMPI_Reduce_local(other, own, count, type, op));
    }
    if (place == 0)
        memcpy(result, own, bytes);
    else
        send(own, count, type, (rank - bit + size) % size, guard.tag, comm);
    free(own);
    return deliver();
}

int MPI_Allreduce(const void *data, void *result, int count, MPI_Datatype type, MPI_Op op,
                  MPI_Comm comm)
{
    if (!guard.inside)
        return PMPI_Allreduce(data, result, count, type, op, comm);
    MPI_Reduce(data, result, count, type, op, 0, comm);
    return MPI_Bcast(result, count, type, 0, comm);
}

int MPI_Barrier(MPI_Comm comm)
{
    int own = 0, all;
    return guard.inside ? MPI_Allreduce(&own, &all, 1, MPI_INT, MPI_MIN, comm) : PMPI_Barrier(comm);
}

int MPI_Sendrecv(const void *out, int out_count, MPI_Datatype out_type, int to, int out_tag,
                 void *in, int in_count, MPI_Datatype in_type, int from, int in_tag, MPI_Comm comm,
                 MPI_Status *status)
{
    if (!guard.inside)
        return PMPI_Sendrecv(out, out_count, out_type, to, out_tag, in, in_count, in_type, from,
                             in_tag, comm, status);
    send(out, out_count, out_type, to, out_tag, comm);
    return MPI_Recv(in, in_count, in_type, from, in_tag, comm, status);
}

/* Routines such as pdgemr2d make and free grids of their own. */
int MPI_Comm_free(MPI_Comm *comm)
{
    for (int i = guard.comm_count - 1; guard.inside && i >= 0; i--)
        if (guard.comms[i] == *comm)
            guard.comms[i] = guard.comms[--guard.comm_count];
    return PMPI_Comm_free(comm);
}

static void remember(MPI_Comm comm)
{
    if (comm != MPI_COMM_NULL && guard.comm_count < MOST_COMMS)
        guard.comms[guard.comm_count++] = comm;
}

/* Whether the next communicator may be derived. */
static bool may_derive(MPI_Comm parent, MPI_Comm *made)
{
    *made = MPI_COMM_NULL;
    if (guard.derived++ == 0)
        remember(parent);
    if (!is_failing())
        return true;
    deliver();
    return false;
}

static int derived(int code, MPI_Comm *made)
{
    check(code);
    /* A routine's own grid may leave workers out, so the team cannot agree on it. */
    if (guard.escape ? !is_failing() : agree(true) == ONWARD_OK)
        remember(*made);
    else
        *made = MPI_COMM_NULL;
    return deliver();
}

int MPI_Comm_dup(MPI_Comm comm, MPI_Comm *made)
{
    if (!guard.inside)
        return PMPI_Comm_dup(comm, made);
    return may_derive(comm, made) ? derived(PMPI_Comm_dup(comm, made), made) : MPI_SUCCESS;
}

int MPI_Comm_create(MPI_Comm comm, MPI_Group group, MPI_Comm *made)
{
    if (!guard.inside)
        return PMPI_Comm_create(comm, group, made);
    return may_derive(comm, made) ? derived(PMPI_Comm_create(comm, group, made), made)
                                  : MPI_SUCCESS;
}

int MPI_Comm_split(MPI_Comm comm, int color, int key, MPI_Comm *made)
{
    if (!guard.inside)
        return PMPI_Comm_split(comm, color, key, made);
    return may_derive(comm, made) ? derived(PMPI_Comm_split(comm, color, key, made), made)
                                  : MPI_SUCCESS;
}

/* BLACS limits a grid to the size of MPI_COMM_WORLD, which does not count spawned workers. */
int MPI_Comm_size(MPI_Comm comm, int *size)
{
    if (!guard.inside || comm != MPI_COMM_WORLD)
        return PMPI_Comm_size(comm, size);
    *size = GRID_GUARD_MOST_WORKERS;
    return MPI_SUCCESS;
}
