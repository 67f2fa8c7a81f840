/* transport.c - the control and team communicators, their error handler, messages, and the MPI
 * calls of an epoch change. See transport.h for an overview. */
#include "mpi/transport.h"

#include <assert.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>

#include "base/descriptors.h"
#include "mpi/program_calls.h"
#include "mpi/setup_record.h"
#include "mpi/transport_internal.h"
#include "mpi/ulfm.h"

enum { MOVE_CHUNK_BYTES = 16 * 1024 * 1024, ORDERS_PER_MEMBER = 8 };

/* The error handler finds the transport here. MPI passes it only a communicator, which may be one
 * that the user derived from the team. */
static struct transport *the_transport;

void transport_revoke(MPI_Comm comm)
{
    if (comm != MPI_COMM_NULL && !ulfm_is_revoked(comm))
        ulfm_revoke(comm);
}

void transport_revoke_all(struct transport *transport)
{
    transport_revoke(transport->team);
    program_revoke_derived();
    for (int i = 0; i < transport->order_count; i++)
        transport_revoke(transport->orders[i]);
    transport_revoke(transport->movers);
    transport_revoke(transport->candidate_team);
    transport_revoke(transport->candidate);
    transport_revoke(transport->control);
}

static void on_error(MPI_Comm *comm, int *error, ...)
{
    if (!the_transport)
        return;
    if (*comm == the_transport->control && ulfm_is_loss(*error) && transport_delays(the_transport))
        return;
    bool is_first = !the_transport->loss_seen, is_loss = ulfm_is_loss(*error);
    the_transport->loss_seen = true;
    program_note_error(*error, is_first && !is_loss);
    if (is_first && the_transport->fault_tolerant && is_loss)
        transport_revoke_all(the_transport);
}

int transport_fail_mpi(struct error *error, const char *call, int code)
{
    char text[MPI_MAX_ERROR_STRING] = "";
    int length = 0;
    MPI_Error_string(code, text, &length);
    return error_set(error, ONWARD_ERR_MPI, "%s failed: %s", call, text);
}

/* han can deadlock after a loss, and a plain mpirun does not leave it out. */
void transport_before_init(void)
{
    if (getenv("OMPI_MCA_mpi_ft_enable"))
        setenv("OMPI_MCA_coll_han_priority", "-1", 0);
}

static int begin_mpi(MPI_Comm *base, bool *owns_mpi, struct error *error)
{
    int initialized = 0, code;
    MPI_Initialized(&initialized);
    if (*base != MPI_COMM_NULL)
        return initialized ? ONWARD_OK
                           : error_set(error, ONWARD_ERR_ORDER,
                                       "onward_open got a communicator before MPI_Init");
    if (!initialized) {
        int provided;
        transport_before_init();
        code = MPI_Init_thread(NULL, NULL, MPI_THREAD_SERIALIZED, &provided);
        if (code != MPI_SUCCESS)
            return transport_fail_mpi(error, "MPI_Init_thread", code);
        *owns_mpi = true;
    }
    *base = MPI_COMM_WORLD;
    return ONWARD_OK;
}

static int create_handler(struct transport *transport, struct error *error)
{
    int code = MPI_Comm_create_errhandler(on_error, &transport->handler);
    return code == MPI_SUCCESS ? ONWARD_OK
                               : transport_fail_mpi(error, "MPI_Comm_create_errhandler", code);
}

static int duplicate_base(struct transport *transport, MPI_Comm base, struct error *error)
{
    int code = MPI_Comm_dup(base, &transport->control);
    if (code != MPI_SUCCESS)
        return transport_fail_mpi(error, "MPI_Comm_dup", code);
    MPI_Comm_set_errhandler(transport->control, transport->handler);
    MPI_Comm_rank(transport->control, &transport->rank);
    /* Asking `base` would count as the program's own look at its world. */
    MPI_Comm_size(transport->control, &transport->size);
    /* Any member may become the controller, which hears from all. Over TCP that takes a socket for
     * each member and network. */
    enum { SOCKETS_PER_MEMBER = 4 };
    descriptors_allow((rlim_t)transport->size * SOCKETS_PER_MEMBER);
    return ONWARD_OK;
}

/* Open MPI may write to the socket of a dead process, and SIGPIPE would then kill the writer. A
 * handler that the program installed is kept. */
static void ignore_broken_pipes(void)
{
    struct sigaction action;
    if (sigaction(SIGPIPE, NULL, &action) == 0 && action.sa_handler == SIG_DFL)
        signal(SIGPIPE, SIG_IGN);
}

int transport_start(MPI_Comm base, bool spawned, struct transport **result, struct error *error)
{
    if (the_transport)
        return error_set(error, ONWARD_ERR_ORDER, "onward is open in this process already");
    struct transport *transport = calloc(1, sizeof *transport);
    if (!transport)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory for the transport");
    transport->control = transport->team = MPI_COMM_NULL;
    transport->candidate = transport->candidate_team = transport->movers = MPI_COMM_NULL;
    transport->own = transport->bridge = MPI_COMM_NULL;
    const char *mpi_rank = getenv("PMIX_RANK");
    transport->was_spawned = spawned;
    transport->mpi_rank = mpi_rank ? (int)strtol(mpi_rank, NULL, 10) : -1;
    ignore_broken_pipes();
    setup_suspend();
    int code = begin_mpi(&base, &transport->owns_mpi, error);
    if (code == ONWARD_OK) {
        transport->fault_tolerant = ulfm_is_on();
        transport->spans_world = base == MPI_COMM_WORLD;
        code = create_handler(transport, error);
    }
    if (code == ONWARD_OK)
        code = spawned ? transport_greet(transport, error) : duplicate_base(transport, base, error);
    setup_resume();
    if (code != ONWARD_OK) {
        free(transport);
        return code;
    }
    *result = the_transport = transport;
    return ONWARD_OK;
}

/* Returns whether MPI can be shut down without the risk of a hang. A newcomer that never joined has
 * no control communicator. */
static bool is_quiet(const struct transport *transport)
{
    if (transport->gates.are_used) /* without ULFM, mpirun takes a missing MPI_Finalize amiss */
        return true;
    return !transport->ever_changed && !transport->loss_seen && transport->control != MPI_COMM_NULL;
}

static void free_communicators(struct transport *transport)
{
    for (int i = 0; i < transport->order_count; i++)
        if (transport->orders[i] != MPI_COMM_NULL)
            MPI_Comm_free(&transport->orders[i]);
    if (transport->team != MPI_COMM_NULL)
        MPI_Comm_free(&transport->team);
    MPI_Comm_free(&transport->control);
    MPI_Errhandler_free(&transport->handler);
}

void transport_retire(struct transport *transport)
{
    if (transport->is_retired)
        return;
    if (is_quiet(transport)) {
        (transport->gates.are_used ? outbox_abandon : outbox_flush)(&transport->outbox);
        free_communicators(transport);
    } else if (transport->fault_tolerant) {
        transport_forbid_finalize();
    }
    outbox_release(&transport->outbox);
    transport->is_retired = true;
}

void transport_finish(struct transport *transport)
{
    if (!transport)
        return;
    bool finalizes = !transport->is_retired && transport->owns_mpi && is_quiet(transport);
    transport_retire(transport);
    transport_watch_finalize(NULL, NULL);
    if (finalizes)
        MPI_Finalize();
    the_transport = NULL;
    free(transport);
}

bool transport_has_fault_tolerance(const struct transport *transport)
{
    return transport->fault_tolerant;
}

bool transport_spans_world(const struct transport *transport)
{
    return transport->spans_world;
}

bool transport_was_spawned(const struct transport *transport)
{
    return transport->was_spawned;
}

int transport_rank(const struct transport *transport)
{
    return transport->rank;
}

int transport_size(const struct transport *transport)
{
    return transport->size;
}

int transport_mpi_rank(const struct transport *transport)
{
    return transport->mpi_rank;
}

MPI_Comm transport_team(const struct transport *transport)
{
    return transport->order > 0 ? transport->orders[transport->order - 1] : transport->team;
}

bool transport_loss_seen(const struct transport *transport)
{
    return transport->loss_seen;
}

void transport_note_loss(struct transport *transport)
{
    transport->loss_seen = true;
}

bool transport_change_due(struct transport *transport)
{
    if (transport->loss_seen)
        return true;
    if (!transport->fault_tolerant)
        return transport->gates.are_used && gates_are_called(transport);
    return (ulfm_is_revoked(transport->control) || ulfm_failed_count(transport->control) > 0 ||
            transport_is_delayed(transport)) &&
           !transport_delays(transport);
}

void transport_interrupt(struct transport *transport)
{
    transport->loss_seen = true;
    if (transport->fault_tolerant)
        transport_revoke_all(transport);
    else if (transport->gates.are_used)
        gates_call(transport);
}

/* The controller, at rank 0, sends orders to every member, and no order may be dropped. */
int transport_send(struct transport *transport, int rank, const void *bytes, size_t size)
{
    assert(size <= TRANSPORT_MAX_MESSAGE_BYTES);
    int orders = transport->rank == 0 ? ORDERS_PER_MEMBER * transport->size : 0;
    int code = outbox_reserve(&transport->outbox, TRANSPORT_SEND_SLOTS + orders);
    if (code != ONWARD_OK)
        return code;
    return outbox_send(&transport->outbox, transport->control, rank, CONTROL_TAG, bytes, size);
}

bool transport_receive(struct transport *transport, void *bytes, size_t *size, int *source)
{
    int arrived = 0, count = 0;
    MPI_Status status;
    if (transport->loss_seen ||
        MPI_Iprobe(MPI_ANY_SOURCE, CONTROL_TAG, transport->control, &arrived, &status) !=
            MPI_SUCCESS ||
        !arrived)
        return false;
    MPI_Get_count(&status, MPI_BYTE, &count);
    if (count > TRANSPORT_MAX_MESSAGE_BYTES)
        return false;
    if (MPI_Recv(bytes, count, MPI_BYTE, status.MPI_SOURCE, CONTROL_TAG, transport->control,
                 MPI_STATUS_IGNORE) != MPI_SUCCESS)
        return false;
    *size = (size_t)count;
    *source = status.MPI_SOURCE;
    return true;
}

static int code_of(int mpi_code)
{
    return mpi_code == MPI_SUCCESS ? ONWARD_OK : ONWARD_ERR_LOST;
}

/* Without fault tolerance nobody has died, so a further pass keeps its candidate. */
int transport_candidate(struct transport *transport, bool first, int *rank, int *size)
{
    if (first && transport->candidate == MPI_COMM_NULL) { /* A newcomer already has a candidate. */
        transport->candidate = transport->control;
    } else if (!first &&
               (transport_can_change(transport) || transport->candidate == MPI_COMM_NULL)) {
        if (!transport_can_change(transport))
            return ONWARD_ERR_NO_FAULT_TOLERANCE;
        MPI_Comm from =
            transport->candidate != MPI_COMM_NULL ? transport->candidate : transport->control;
        transport_interrupt(transport);
        transport->ever_changed = true;
        if (transport->fault_tolerant && transport->sleeps_in_change && from == transport->control)
            transport_await_survivors(transport);
        MPI_Comm shrunk = MPI_COMM_NULL;
        int code = transport->fault_tolerant ? ulfm_shrink(from, &shrunk)
                                             : gates_meet(transport, from, &shrunk);
        if (code != MPI_SUCCESS || shrunk == MPI_COMM_NULL)
            return ONWARD_ERR_LOST;
        transport->candidate = shrunk;
        MPI_Comm_set_errhandler(shrunk, transport->handler);
    }
    transport->candidate_team = transport->movers = MPI_COMM_NULL;
    transport->loss_seen = false; /* From here on, the flag refers to the candidate. */
    MPI_Comm_rank(transport->candidate, rank);
    MPI_Comm_size(transport->candidate, size);
    return ONWARD_OK;
}

int transport_gather(struct transport *transport, const void *mine, size_t bytes, void *all)
{
    assert(bytes <= INT_MAX);
    return code_of(
        MPI_Gather(mine, (int)bytes, MPI_BYTE, all, (int)bytes, MPI_BYTE, 0, transport->candidate));
}

int transport_broadcast(struct transport *transport, void *bytes, size_t size)
{
    assert(size <= INT_MAX);
    return code_of(MPI_Bcast(bytes, (int)size, MPI_BYTE, 0, transport->candidate));
}

/* *part is set only on success. The error handler may run inside the split, and revokes every
 * stored communicator. */
static int split_candidate(struct transport *transport, bool takes_part, int key, MPI_Comm *part)
{
    MPI_Comm split = MPI_COMM_NULL;
    int color = takes_part ? 0 : MPI_UNDEFINED;
    if (MPI_Comm_split(transport->candidate, color, key, &split) != MPI_SUCCESS)
        return ONWARD_ERR_LOST;
    if (split != MPI_COMM_NULL)
        MPI_Comm_set_errhandler(split, transport->handler);
    *part = split;
    return ONWARD_OK;
}

int transport_share(struct transport *transport, void *bytes, size_t size)
{
    assert(size <= INT_MAX);
    if (transport_pass_gate(transport, NULL, NULL) != ONWARD_OK)
        return ONWARD_ERR_LOST;
    return code_of(MPI_Bcast(bytes, (int)size, MPI_BYTE, 0, transport_team(transport)));
}

int transport_split(struct transport *transport, int lineup_rank)
{
    return split_candidate(transport, lineup_rank >= 0, lineup_rank, &transport->candidate_team);
}

int transport_split_movers(struct transport *transport, bool takes_part)
{
    return split_candidate(transport, takes_part, 0, &transport->movers);
}

int transport_move(struct transport *transport, bool over_movers, int root, void *bytes,
                   size_t size)
{
    MPI_Comm comm = over_movers ? transport->movers : transport->candidate_team;
    for (size_t done = 0; done < size; done += MOVE_CHUNK_BYTES) {
        size_t chunk = size - done < MOVE_CHUNK_BYTES ? size - done : MOVE_CHUNK_BYTES;
        int code = MPI_Bcast((char *)bytes + done, (int)chunk, MPI_BYTE, root, comm);
        if (code != MPI_SUCCESS)
            return ONWARD_ERR_LOST;
    }
    return ONWARD_OK;
}

int transport_agree(struct transport *transport, int flags)
{
    /* The flag is the same on every survivor even when the call reports a new failure; its return
     * code need not be. A new failure comes back at the next operation. */
    ulfm_agree(transport->candidate, &flags);
    return flags;
}

/* Old messages are given up before the new communicators are in place. Their errors must not be
 * taken for a loss in the new epoch. */
void transport_adopt(struct transport *transport)
{
    if (transport->candidate != transport->control) {
        transport->loss_seen = true; /* The error handler must ignore the old communicators. */
        outbox_abandon(&transport->outbox);
    }
    transport->control = transport->candidate;
    if (transport->ever_changed && transport->fault_tolerant)
        program_replace_members(transport->control);
    transport->team = transport->candidate_team;
    transport->candidate = transport->candidate_team = transport->movers = MPI_COMM_NULL;
    transport->order_count = transport->order = 0;
    transport->gates = (struct gates){.are_used = transport->gates.are_used};
    transport->loss_seen = false;
    MPI_Comm_rank(transport->control, &transport->rank);
    MPI_Comm_size(transport->control, &transport->size);
}
