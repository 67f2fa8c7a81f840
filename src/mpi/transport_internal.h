/* transport_internal.h - what the files of the transport share. */
#ifndef MPI_TRANSPORT_INTERNAL_H
#define MPI_TRANSPORT_INTERNAL_H

#include "mpi/outbox.h"
#include "mpi/transport.h"

enum { CONTROL_TAG = 1, STATE_TAG, CALL_OFF_TAG, CHANGE_TAG, WAKE_TAG };
enum bridge_tag { /* message tags on the bridge */
                  BRIDGE_NEWS = 11,
                  BRIDGE_READY,
                  BRIDGE_GO,
                  BRIDGE_WORD,
                  BRIDGE_VERDICT,
                  BRIDGE_JOIN
};

/* What takes the place of ULFM's revoke; see transport_gates.c. */
struct gates {
    bool are_used;
    bool is_called;                           /* all members were told of this change */
    bool is_closed[TRANSPORT_MAX_ORDERS + 1]; /* by order; 0: the team */
};

struct transport {
    MPI_Comm control, team;
    MPI_Comm candidate, candidate_team;
    MPI_Comm movers; /* the members that transfer the state, if more than the team do */
    MPI_Comm orders[TRANSPORT_MAX_ORDERS]; /* reordered teams; see transport_add_order */
    int order_count, order;                /* order: the one in use, from 1; 0: the team */
    MPI_Comm own;                          /* the controller alone, or a newcomer's spawn group */
    MPI_Comm bridge;                       /* controller and newcomers, while there are any */
    uint32_t newcomer_count, ready_count;
    MPI_Errhandler handler;
    bool owns_mpi;    /* transport_start initialised MPI */
    bool spans_world; /* the members are the ranks of MPI_COMM_WORLD */
    bool fault_tolerant;
    bool sleeps_in_change; /* members sleep until all have come to a change */
    bool loss_seen;        /* since the last adopt */
    bool ever_changed;     /* MPI_Finalize may hang from now on */
    bool is_retired;       /* MPI is not to be called any more */
    int rank, size;        /* in control */
    int mpi_rank;
    bool was_spawned;
    struct gates gates;
    struct {
        int64_t limit_ns, since_ns; /* since_ns 0: no change is delayed */
    } delay;
    struct outbox outbox; /* pending messages on control */
};

/* Does nothing if comm is MPI_COMM_NULL or already revoked. */
void transport_revoke(MPI_Comm comm);
void transport_revoke_all(struct transport *transport);
/* Call this when a change is due. Returns true if this worker delays it. */
bool transport_delays(struct transport *transport);
/* Sends an empty message on control to every other member, without waiting. */
void transport_tell_all(const struct transport *transport, int tag);
/* Sleeps until all living members have called this. ULFM's shrink would spin meanwhile. */
void transport_await_survivors(struct transport *transport);
/* These three do the work of ULFM's revoke, is_revoked and shrink. */
void gates_call(struct transport *transport);
bool gates_are_called(struct transport *transport);
int gates_meet(struct transport *transport, MPI_Comm from, MPI_Comm *next);
/* transport_pass_gate for the whole team, whichever order is in use. */
int gates_pass_team(struct transport *transport);
int transport_fail_mpi(struct error *error, const char *call, int code);
/* Returns whether the bridge was revoked or has lost a process. */
bool transport_bridge_is_broken(const struct transport *transport);
/* Sleeps until the message arrives on the bridge, for at most limit_s. */
int transport_bridge_receive(struct transport *transport, int from, int tag, void *bytes,
                             size_t size, double limit_s);
int transport_tell_newcomers(struct transport *transport, int tag, const void *bytes, size_t size);
/* A newcomer's side of transport_start. */
int transport_greet(struct transport *transport, struct error *error);
/* Makes the program's own MPI_Finalize do nothing, because that call might hang. */
void transport_forbid_finalize(void);

#endif
