/* transport_gates.c - changes of the lineup without ULFM, and waits that do not spin.
 *
 * Without ULFM nothing interrupts an MPI call, but no member dies either. So an exchange among the
 * workers begins only once all of them are known to take part. They learn that at the gate, a
 * reduction of one flag. A worker that enters a change closes the gate instead, with a last
 * reduction of its own. All workers then leave out the same exchange, and no transfer stays open.
 *
 * Members outside of an exchange learn of a change from an empty message on control. */
#include "base/clock.h"
#include "mpi/transport_internal.h"
#include "mpi/ulfm.h"

/* A wait spins at first, because the others are usually about to come. */
enum { SPIN_NS = 2000000, NAP_NS = 500000, LONG_WAIT_NS = 1000000000 };

void transport_cooperate(struct transport *transport)
{
    transport->sleeps_in_change = true;
    transport->gates.are_used = !transport->fault_tolerant;
}

bool transport_can_change(const struct transport *transport)
{
    return transport->fault_tolerant || transport->gates.are_used;
}

static MPI_Comm comm_of(const struct transport *transport, int order)
{
    return order > 0 ? transport->orders[order - 1] : transport->team;
}

static int vote(const struct transport *transport, int order, int *is_open, MPI_Request *request)
{
    return MPI_Iallreduce(MPI_IN_PLACE, is_open, 1, MPI_INT, MPI_MIN, comm_of(transport, order),
                          request);
}

static int pass(struct transport *transport, int order, void (*wait)(void *, MPI_Request *),
                void *context)
{
    MPI_Request request;
    int is_open = 1;
    if (!transport->gates.are_used)
        return ONWARD_OK;
    if (transport->loss_seen || vote(transport, order, &is_open, &request) != MPI_SUCCESS)
        return ONWARD_ERR_LOST;
    if (wait)
        wait(context, &request);
    if (MPI_Wait(&request, MPI_STATUS_IGNORE) == MPI_SUCCESS && is_open)
        return ONWARD_OK;
    transport->gates.is_closed[order] = transport->gates.is_called = transport->loss_seen = true;
    return ONWARD_ERR_LOST;
}

int transport_pass_gate(struct transport *transport, void (*wait)(void *context, MPI_Request *),
                        void *context)
{
    return pass(transport, transport->order, wait, context);
}

int gates_pass_team(struct transport *transport)
{
    return pass(transport, 0, NULL, NULL);
}

/* During a change the members need no call: they meet in the agreement that ends each pass. */
void gates_call(struct transport *transport)
{
    if (!transport->gates.is_called && transport->candidate == MPI_COMM_NULL)
        transport_tell_all(transport, CHANGE_TAG);
    transport->gates.is_called = true;
}

bool gates_are_called(struct transport *transport)
{
    int is_there = 0;
    MPI_Iprobe(MPI_ANY_SOURCE, CHANGE_TAG, transport->control, &is_there, MPI_STATUS_IGNORE);
    transport->gates.is_called |= is_there != 0;
    return transport->gates.is_called;
}

static int await_all(MPI_Request *requests, int count, double limit_s)
{
    int64_t begin_ns = clock_ns();
    for (int done = 0;;) {
        if (MPI_Testall(count, requests, &done, MPI_STATUSES_IGNORE) != MPI_SUCCESS)
            return ONWARD_ERR_LOST;
        int64_t waited_ns = clock_ns() - begin_ns;
        if (done)
            return ONWARD_OK;
        if (limit_s > 0 && waited_ns > duration_ns(limit_s))
            return ONWARD_ERR_TIMEOUT;
        if (waited_ns > SPIN_NS)
            sleep_ns(waited_ns < LONG_WAIT_NS ? NAP_NS : 2 * NAP_NS);
    }
}

/* The caller's watchdog bounds the wait. */
int gates_meet(struct transport *transport, MPI_Comm from, MPI_Comm *next)
{
    MPI_Request requests[TRANSPORT_MAX_ORDERS + 2];
    int flags[TRANSPORT_MAX_ORDERS + 1] = {0}, count = 0, code = MPI_SUCCESS;
    for (int order = 0; order <= transport->order_count && code == MPI_SUCCESS; order++) {
        if (comm_of(transport, order) != MPI_COMM_NULL && !transport->gates.is_closed[order])
            code = vote(transport, order, &flags[order], &requests[count++]);
        transport->gates.is_closed[order] = true;
    }
    if (code == MPI_SUCCESS)
        code = MPI_Ibarrier(from, &requests[count++]);
    if (code != MPI_SUCCESS || await_all(requests, count, 0) != ONWARD_OK)
        return MPI_ERR_OTHER;
    return MPI_Comm_dup(from, next);
}

/* An agreement completes in spite of a revoke or a loss. Its error only repeats that news. */
void transport_await_survivors(struct transport *transport)
{
    static int flag; /* MPI may hold on to it after an error */
    MPI_Request request;
    if (ulfm_begin_agree(transport->control, &flag, &request) == MPI_SUCCESS)
        await_all(&request, 1, 0);
}

void transport_leave_together(struct transport *transport, bool is_late, double limit_s)
{
    static int are_in_time; /* MPI may hold on to it after the wait */
    MPI_Request request;
    bool may_skip = transport->fault_tolerant;
    are_in_time = !is_late;
    int code = may_skip ? ulfm_begin_agree(transport->control, &are_in_time, &request)
                        : MPI_Ibarrier(transport->control, &request);
    bool have_met =
        code == MPI_SUCCESS && await_all(&request, 1, may_skip ? limit_s : 0) == ONWARD_OK;
    transport->ever_changed |= may_skip && !(have_met && are_in_time);
}

/* The change's watchdog bounds the wait. Under ULFM a loss could leave the barrier pending. */
void transport_await_transfers(struct transport *transport)
{
    enum { LONGEST_NAP_NS = 10000000, NAPS_PER_WAIT = 64 };
    MPI_Request request;
    int64_t begin_ns = clock_ns();
    if (transport->fault_tolerant || MPI_Ibarrier(transport->candidate, &request) != MPI_SUCCESS)
        return;
    for (int done = 0; MPI_Test(&request, &done, MPI_STATUS_IGNORE) == MPI_SUCCESS && !done;) {
        int64_t nap_ns = (clock_ns() - begin_ns) / NAPS_PER_WAIT;
        sleep_ns(nap_ns < LONGEST_NAP_NS ? nap_ns : LONGEST_NAP_NS);
    }
}

/* Rank 0 sends to each member directly, since every hop of a broadcast would cost a nap. */
int transport_await_first(struct transport *transport, double limit_s)
{
    MPI_Request request;
    if (transport->rank == 0) {
        transport_tell_all(transport, WAKE_TAG);
        return ONWARD_OK;
    }
    if (MPI_Irecv(NULL, 0, MPI_BYTE, 0, WAKE_TAG, transport->control, &request) != MPI_SUCCESS)
        return ONWARD_ERR_LOST;
    return await_all(&request, 1, limit_s);
}
