/* transport_state.c - further MPI operations for a task's state. They cover lists of unequal
 * length, transfers between two members, agreements between steps, and reordered workers. */
#include <assert.h>
#include <limits.h>
#include <stdlib.h>

#include "base/clock.h"
#include "mpi/transport.h"
#include "mpi/transport_internal.h"
#include "mpi/ulfm.h"

enum { PUT_CHUNK_BYTES = 16 * 1024 * 1024 };

static int code_of(int mpi_code)
{
    return mpi_code == MPI_SUCCESS ? ONWARD_OK : ONWARD_ERR_LOST;
}

static int chunk_at(size_t done, size_t size)
{
    return (int)(size - done < PUT_CHUNK_BYTES ? size - done : PUT_CHUNK_BYTES);
}

int transport_max(struct transport *transport, int64_t *values, int count)
{
    if (gates_pass_team(transport) != ONWARD_OK)
        return ONWARD_ERR_LOST;
    return code_of(
        MPI_Allreduce(MPI_IN_PLACE, values, count, MPI_INT64_T, MPI_MAX, transport->team));
}

MPI_Comm transport_candidate_members(const struct transport *transport)
{
    return transport->candidate;
}

MPI_Comm transport_candidate_team(const struct transport *transport)
{
    return transport->candidate_team;
}

int transport_max_of_candidates(struct transport *transport, int64_t *values, int count)
{
    return code_of(MPI_Allreduce(MPI_IN_PLACE, values, count, MPI_INT64_T, MPI_MAX,
                                 transport->candidate_team));
}

int transport_hand_out(struct transport *transport, int rank, void *bytes, size_t size)
{
    int code = MPI_SUCCESS;
    if (gates_pass_team(transport) != ONWARD_OK)
        return ONWARD_ERR_LOST;
    for (size_t done = 0; done < size && code == MPI_SUCCESS; done += PUT_CHUNK_BYTES) {
        code =
            MPI_Bcast((char *)bytes + done, chunk_at(done, size), MPI_BYTE, rank, transport->team);
    }
    return code_of(code);
}

int transport_swap(struct transport *transport, int to, const void *sent, size_t sent_size,
                   int from, void *received, size_t received_size)
{
    bool is_fine = gates_pass_team(transport) == ONWARD_OK;
    for (size_t done = 0; is_fine && (done < sent_size || done < received_size);
         done += PUT_CHUNK_BYTES) {
        MPI_Request request = MPI_REQUEST_NULL;
        if (done < received_size)
            is_fine = MPI_Irecv((char *)received + done, chunk_at(done, received_size), MPI_BYTE,
                                from, STATE_TAG, transport->team, &request) == MPI_SUCCESS;
        if (done < sent_size && is_fine)
            is_fine = MPI_Send((const char *)sent + done, chunk_at(done, sent_size), MPI_BYTE, to,
                               STATE_TAG, transport->team) == MPI_SUCCESS;
        /* A failure revokes the team, which ends this wait too. */
        is_fine = MPI_Wait(&request, MPI_STATUS_IGNORE) == MPI_SUCCESS && is_fine;
    }
    return is_fine ? ONWARD_OK : ONWARD_ERR_LOST;
}

/* The communicator is stored only once it is complete. The error handler may run inside the split,
 * and revokes every stored communicator. */
int transport_add_order(struct transport *transport, int rank, int *order)
{
    MPI_Comm comm = MPI_COMM_NULL;
    if (transport->order_count == TRANSPORT_MAX_ORDERS)
        return ONWARD_ERR_LIMIT;
    if (gates_pass_team(transport) != ONWARD_OK)
        return ONWARD_ERR_LOST;
    if (MPI_Comm_split(transport->team, rank >= 0 ? 0 : MPI_UNDEFINED, rank, &comm) != MPI_SUCCESS)
        return ONWARD_ERR_LOST;
    if (comm != MPI_COMM_NULL)
        MPI_Comm_set_errhandler(comm, transport->handler);
    transport->orders[transport->order_count++] = comm;
    *order = transport->order_count;
    return ONWARD_OK;
}

void transport_use_order(struct transport *transport, int order)
{
    transport->order = order;
}

/* Computes the counts and displacements for MPI_Gatherv. Returns false if the total exceeds
 * INT_MAX. */
static bool lay_lists(const size_t *sizes, int count, int *counts, int *places)
{
    size_t total = 0;
    for (int i = 0; i < count; i++) {
        if (sizes[i] > INT_MAX - total)
            return false;
        counts[i] = (int)sizes[i];
        places[i] = (int)total;
        total += sizes[i];
    }
    return true;
}

int transport_gather_lists(struct transport *transport, const void *mine, size_t bytes, void *all,
                           const size_t *sizes)
{
    int size = 0, *counts = NULL, code = ONWARD_OK;
    assert(bytes <= INT_MAX);
    MPI_Comm_size(transport->candidate, &size);
    if (sizes) {
        counts = calloc(2 * (size_t)size, sizeof *counts);
        if (!counts || !lay_lists(sizes, size, counts, counts + size))
            code = counts ? ONWARD_ERR_LIMIT : ONWARD_ERR_MEMORY;
    }
    if (code == ONWARD_OK)
        code =
            code_of(MPI_Gatherv(mine, (int)bytes, MPI_BYTE, all, counts,
                                counts ? counts + size : NULL, MPI_BYTE, 0, transport->candidate));
    free(counts);
    return code;
}

/* After a loss, a receive from MPI_ANY_SOURCE could stay pending. A probe names the sender. */
static int begin_receive(struct transport *transport, struct transport_inbox *inbox)
{
    MPI_Status status;
    int has_arrived = 0;
    if (MPI_Iprobe(MPI_ANY_SOURCE, STATE_TAG, transport->candidate, &has_arrived, &status) !=
            MPI_SUCCESS ||
        (transport->fault_tolerant && ulfm_is_revoked(transport->candidate)))
        return ONWARD_ERR_LOST;
    if (!has_arrived)
        return ONWARD_OK;
    int code = code_of(MPI_Irecv(inbox->buffer, inbox->room_bytes, MPI_BYTE, status.MPI_SOURCE,
                                 STATE_TAG, transport->candidate, &inbox->request));
    inbox->is_receiving = code == ONWARD_OK;
    return code;
}

int transport_take(struct transport *transport, struct transport_inbox *inbox)
{
    int is_whole = 0;
    if (!inbox->is_receiving)
        return begin_receive(transport, inbox);
    int code = code_of(MPI_Test(&inbox->request, &is_whole, MPI_STATUS_IGNORE));
    inbox->is_receiving = code == ONWARD_OK && !is_whole;
    return code == ONWARD_OK && is_whole ? inbox->take(inbox->context) : code;
}

/* MPI owns a request's buffer until the request has ended, which a revocation brings about. */
static void give_up(struct transport *transport, MPI_Request *request)
{
    transport_interrupt(transport);
    MPI_Wait(request, MPI_STATUS_IGNORE);
}

void transport_close_inbox(struct transport *transport, struct transport_inbox *inbox)
{
    if (inbox->is_receiving)
        give_up(transport, &inbox->request);
    inbox->is_receiving = false;
}

int transport_put(struct transport *transport, int rank, const void *bytes, int size,
                  struct transport_inbox *inbox)
{
    MPI_Request request;
    if (MPI_Isend(bytes, size, MPI_BYTE, rank, STATE_TAG, transport->candidate, &request) !=
        MPI_SUCCESS)
        return ONWARD_ERR_LOST;
    int code = ONWARD_OK;
    for (int is_sent = 0; code == ONWARD_OK; code = transport_take(transport, inbox)) {
        code = code_of(MPI_Test(&request, &is_sent, MPI_STATUS_IGNORE));
        if (is_sent || code != ONWARD_OK)
            return code;
    }
    give_up(transport, &request);
    return code;
}

void transport_allow_delay(struct transport *transport, int64_t limit_ns)
{
    transport->delay.limit_ns = limit_ns;
    transport->delay.since_ns = 0;
}

bool transport_is_delayed(const struct transport *transport)
{
    return transport->delay.since_ns > 0;
}

bool transport_has_lost_worker(const struct transport *transport)
{
    return ulfm_failed_count(transport->team) > 0;
}

bool transport_delays(struct transport *transport)
{
    if (transport->delay.limit_ns == 0 || transport->loss_seen ||
        transport->team == MPI_COMM_NULL || ulfm_is_revoked(transport->team) ||
        transport_has_lost_worker(transport))
        return false;
    if (!transport_is_delayed(transport))
        transport->delay.since_ns = clock_ns();
    return clock_ns() - transport->delay.since_ns < transport->delay.limit_ns;
}

void transport_ask_change(struct transport *transport)
{
    if (!transport_delays(transport))
        transport_interrupt(transport);
}
