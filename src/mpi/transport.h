/* transport.h - the communicators of a task, and all of onward's MPI calls except the sum.
 *
 * The communicator `control` spans all members, and `team` spans the workers of the epoch.
 * An error handler on both notes that a loss was seen and revokes both, so that no member waits
 * for one that has left. An epoch change builds the next pair; the future `control` is called the
 * candidate:
 *
 *     transport_candidate -> gather, broadcast, split, move state -> transport_agree
 *     -> transport_adopt, or transport_candidate again
 *
 * Communicators of a dead epoch are never freed: a revoke can be lost when its communicator is
 * freed at once (measured). This costs a few kilobytes per epoch, and restarts are bounded.
 *
 * A process has only one transport, which is not thread-safe. Functions return enum onward_error.
 * ONWARD_ERR_LOST means that a loss interrupted the call. */
#ifndef MPI_TRANSPORT_H
#define MPI_TRANSPORT_H

#include <mpi.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

enum {
    TRANSPORT_MAX_MESSAGE_BYTES = 64 * 1024,
    TRANSPORT_SEND_SLOTS = 128,
    TRANSPORT_MAX_ORDERS = 8,
    TRANSPORT_INFO_BYTES = 250 /* the limit for an MPI_Comm_spawn info value, with its NUL */
};

struct transport;

/* The call is collective over base. MPI_COMM_NULL selects MPI_COMM_WORLD, and initialises MPI if
 * needed. Set `spawned` if transport_spawn started this process, which then connects to the
 * controller and has no rank yet. */
int transport_start(MPI_Comm base, bool spawned, struct transport **transport, struct error *error);

/* The wrappers call these around MPI_Init. The second connects a spawned process to its spawner,
 * who waits for that, and fetches the record of the setup. It returns `code`. */
void transport_before_init(void);
int transport_after_init(int code);
/* The wrapper of MPI_Finalize calls this. It leaves the task, and returns true if the real call
 * might hang. */
bool transport_skip_finalize(void);
bool transport_has_skipped_finalize(void);

/* Frees the transport, which may be NULL. Calls MPI_Finalize if transport_start initialised MPI.
 * After a loss, change or spawn, MPI_Finalize is skipped because it may hang. */
void transport_finish(struct transport *transport);

bool transport_has_fault_tolerance(const struct transport *transport);
bool transport_spans_world(const struct transport *transport); /* base was MPI_COMM_WORLD */
bool transport_was_spawned(const struct transport *transport);
/* Lets the lineup change without ULFM, as long as no member dies. All members must call this before
 * the first change, and must not use the team but through the transport and the sums.
 * With or without ULFM, members then sleep while a change waits for the others' steps. */
void transport_cooperate(struct transport *transport);
bool transport_can_change(const struct transport *transport);
/* Call this before any exchange among the workers outside of the transport. Returns ONWARD_ERR_LOST
 * if a change has begun; the exchange must be left out then. `wait` has to complete the request;
 * NULL selects MPI_Wait. The call costs nothing unless transport_cooperate replaces ULFM. */
int transport_pass_gate(struct transport *transport, void (*wait)(void *context, MPI_Request *),
                        void *context);
int transport_rank(const struct transport *transport); /* in control */
int transport_size(const struct transport *transport);
/* Returns the rank in mpirun's world. A spawned process has played that rank in its setup. */
int transport_mpi_rank(const struct transport *transport);
MPI_Comm transport_team(const struct transport *transport); /* MPI_COMM_NULL: not in the lineup */

/* Creates a communicator with the team's workers in another order, for steps that are repeated for
 * verification. The communicator lasts until the epoch ends. The call is collective over the team.
 * rank is this worker's new rank, or -1 to leave it out. *order receives a number from 1 to
 * TRANSPORT_MAX_ORDERS; beyond that the call returns ONWARD_ERR_LIMIT. */
int transport_add_order(struct transport *transport, int rank, int *order);
/* Sends bytes to worker `to` of the team, and receives others from worker `from`. The call is
 * collective over the team. */
int transport_swap(struct transport *transport, int to, const void *sent, size_t sent_size,
                   int from, void *received, size_t received_size);
/* Makes transport_team return the communicator numbered `order`, or the team itself for 0. The call
 * is local. */
void transport_use_order(struct transport *transport, int order);

/* Returns whether an MPI call on control or team reported a loss since transport_adopt. The call
 * does not drive MPI progress. */
bool transport_loss_seen(const struct transport *transport);
void transport_note_loss(struct transport *transport);
/* Returns whether the lineup must change, because control was revoked or a member is lost. Call
 * transport_receive first to drive MPI progress. */
bool transport_change_due(struct transport *transport);
/* Revokes team and control, so that every member notices the change. */
void transport_interrupt(struct transport *transport);

/* While no worker is lost and the team is not revoked, this worker delays a change for up to
 * limit_ns: the team stays usable, and no loss is seen. Call this after each transport_adopt. */
void transport_allow_delay(struct transport *transport, int64_t limit_ns);
bool transport_is_delayed(const struct transport *transport);
bool transport_has_lost_worker(const struct transport *transport);
/* As transport_interrupt, but the change may be delayed. */
void transport_ask_change(struct transport *transport);

/* Replaces each value with its maximum over the team. The call is collective over the team. */
int transport_max(struct transport *transport, int64_t *values, int count);
/* Broadcasts bytes from one rank of the team. The call is collective over the team. */
int transport_hand_out(struct transport *transport, int rank, void *bytes, size_t size);

/* Broadcasts from rank 0 of the workers that do this step. They may be fewer than the team, or in
 * another order. */
int transport_share(struct transport *transport, void *bytes, size_t size);

/* Collective over the candidate: members that have their state sleep, and leave the cores to those
 * that still move it. Does nothing with fault tolerance. */
void transport_await_transfers(struct transport *transport);
/* Collective over control: the others sleep until rank 0 calls this, and wake within about a
 * millisecond. Returns ONWARD_ERR_TIMEOUT after limit_s. */
int transport_await_first(struct transport *transport, double limit_s);

/* Collective over control: every member exchanges a message with every other. */
void transport_connect_all(struct transport *transport);

/* Sends a copy of the message on control, without waiting. Returns ONWARD_ERR_LIMIT if too many
 * messages are pending. */
int transport_send(struct transport *transport, int rank, const void *bytes, size_t size);
/* Receives one message on control, or returns false if none has arrived. bytes needs
 * TRANSPORT_MAX_MESSAGE_BYTES. */
bool transport_receive(struct transport *transport, void *bytes, size_t *size, int *source);

/* Returns a rank whose message on MPI_COMM_WORLD this process has not received, for example from a
 * collective call. Returns -1 if there is none or this MPI does not tell. */
int transport_find_waiting_in_world(void);
/* Returns whether an unreceived message on MPI_COMM_WORLD comes from MPI_Send. The program may
 * receive such a message after the task. */
bool transport_has_send_in_world(void);

/* Rank 0 calls off the workers' waits on the team, which revoking the control communicator does not
 * interrupt. A waiting worker polls transport_is_called_off. */
void transport_call_off(struct transport *transport);
bool transport_is_called_off(const struct transport *transport);

/* Begins a pass, which is one attempt at an epoch change. With `first`, control itself is the
 * candidate. Otherwise the candidate is made by shrinking to the survivors. */
int transport_candidate(struct transport *transport, bool first, int *rank, int *size);
int transport_gather(struct transport *transport, const void *mine, size_t bytes, void *all);
/* Concatenates lists of unequal length on rank 0. `sizes` holds every rank's byte count on rank 0,
 * and is NULL elsewhere. */
int transport_gather_lists(struct transport *transport, const void *mine, size_t bytes, void *all,
                           const size_t *sizes);
/* Receives the pieces of state that other ranks of the candidate put, in the order of arrival. */
struct transport_inbox {
    void *buffer;
    int room_bytes;
    int (*take)(void *context); /* is called for each piece, which is then in the buffer */
    void *context;
    bool is_receiving; /* false at first */
    MPI_Request request;
};
/* Sends one piece, and serves the inbox meanwhile. Ranks may therefore send to each other in any
 * order. */
int transport_put(struct transport *transport, int rank, const void *bytes, int size,
                  struct transport_inbox *inbox);
/* Serves the inbox once, and does not wait. */
int transport_take(struct transport *transport, struct transport_inbox *inbox);
/* Call this before the buffer is freed. If a piece is still on its way, the pass fails. */
void transport_close_inbox(struct transport *transport, struct transport_inbox *inbox);
int transport_broadcast(struct transport *transport, void *bytes, size_t size);
int transport_split(struct transport *transport, int lineup_rank); /* -1: not in the lineup */
/* Creates the communicator of the movers, the members that send or receive the state. The call is
 * collective over the candidate. */
int transport_split_movers(struct transport *transport, bool takes_part);
/* Sends bytes from root to all of the new team, or of the movers. */
int transport_move(struct transport *transport, bool over_movers, int root, void *bytes,
                   size_t size);
/* These return the pass's communicators: of all members, and of the new workers. */
MPI_Comm transport_candidate_members(const struct transport *transport);
MPI_Comm transport_candidate_team(const struct transport *transport);
/* Replaces each value with its maximum over the new team. */
int transport_max_of_candidates(struct transport *transport, int64_t *values, int count);
/* Returns the bitwise AND of the survivors' flags. All survivors get the same value, even if
 * members fail during the call. */
int transport_agree(struct transport *transport, int flags);
/* The candidate and its team become control and team; the loss is forgotten. */
void transport_adopt(struct transport *transport);
/* The controller spawns newcomers while the workers continue (transport_spawn.c). The newcomers
 * share a communicator with the controller, called the bridge. Once ready, they join the members in
 * a later pass. Only one group of newcomers exists at a time. */
struct transport_spawn {
    const char *program;
    char **arguments; /* without the program's name; NULL at the end */
    uint32_t count;
    const int32_t *ranks;    /* that the newcomers play in their setups */
    const char *host_file;   /* has a line with each newcomer's host; NULL for any host */
    const char *environment; /* NAME=VALUE; this and host_file must each fit TRANSPORT_INFO_BYTES */
};
enum transport_newcomers { NEWCOMERS_NONE, NEWCOMERS_PREPARE, NEWCOMERS_READY, NEWCOMERS_LOST };
/* The controller spawns newcomers and sends `news` to each. The call blocks until they have
 * initialised MPI, so the caller must enforce a time limit. ONWARD_ERR_MPI carries MPI's
 * message. */
int transport_spawn(struct transport *transport, const struct transport_spawn *spawn,
                    const void *news, size_t size, struct error *error);
enum transport_newcomers transport_newcomers(struct transport *transport); /* controller */
void transport_dismiss(struct transport *transport); /* controller; the newcomers then exit */
/* A newcomer calls these three in order. It receives the news, reports ready and sleeps until
 * called, then joins. ONWARD_ERR_LOST means that the bridge broke or the join failed.
 * ONWARD_ERR_TIMEOUT means that limit_s passed. */
int transport_take_news(void *news, size_t size);
int transport_await_join(struct transport *transport, double limit_s);
int transport_enter(struct transport *transport);
/* Broadcasts whether the controller has newcomers ready. All members call this after
 * transport_candidate; newcomers do not. After ONWARD_ERR_MPI, the member must report failure in
 * transport_agree. */
int transport_offer(struct transport *transport, bool *offers);
/* Adds the offered newcomers to the candidate, ranked after the members. ONWARD_ERR_LOST means that
 * all members agreed that this pass failed. */
int transport_join(struct transport *transport, int *rank, int *size);

/* Registers a callback that runs when the program calls MPI_Finalize, which waits for it. NULL
 * removes the callback. */
void transport_watch_finalize(void (*call)(void *context), void *context);
/* Call this when the program finalises MPI. The transport makes no MPI calls afterwards. */
void transport_retire(struct transport *transport);

/* Sleeps until all living members of control have called this. With fault tolerance the wait ends
 * after limit_s, and MPI_Finalize is then skipped. A member that comes too late for the others must
 * say so, since they skip that call. Without fault tolerance, mpirun ends the wait if a rank dies.
 */
void transport_leave_together(struct transport *transport, bool is_late, double limit_s);

#endif
