/* program_calls.h - what onward knows of the program's own MPI calls, which intercept.h reports.
 *
 * MPI_COMM_WORLD includes the controller and the spares, so the program gets the workers in its
 * place: always with libonward-world, and otherwise inside of a step. A program that has asked for
 * its rank outside of a step counts on the real numbers, and keeps the real communicator.
 *
 * Communicators that the program derives from the team are revoked together with the team.
 * Any thread may call the functions for the wrappers. */
#ifndef MPI_PROGRAM_CALLS_H
#define MPI_PROGRAM_CALLS_H

#include <mpi.h>
#include <stdbool.h>

/* The name of a communicator whose descendants must not be revoked; see grid_guard.h. */
#define GUARDED_COMM_NAME "onward's grid"

struct program_listener {
    void *context;
    /* An MPI call of a step has failed. `mistake` is MPI's text, or NULL after a loss. */
    void (*fails)(void *context, const char *mistake);
    void (*aborts)(void *context, int status);
    /* A step would wait for the controller in a collective call. The call gets the team instead. */
    void (*awaits_controller)(void *context, const char *call);
};

/* ---- for the runtime ---- */

void program_listen(struct program_listener listener);
/* `team` is the communicator of the role. It stands for the world if `is_world`. */
void program_begin_step(MPI_Comm team, bool is_world);
void program_end_step(void);
/* Replaces MPI_COMM_WORLD and MPI_COMM_SELF, until a call with NULL. */
void program_replace_world(const MPI_Comm *world, const MPI_Comm *self);
/* After a change of the members, a barrier on the world behind the loop waits for these. */
void program_replace_members(MPI_Comm members);
/* Whether a step has asked for the size of MPI_COMM_WORLD, and got more than the workers. */
bool program_has_miscounted(void);
/* Whether the step may be inside of a BLACS that no guard protects. */
bool program_uses_bare_blacs(void);

/* ---- for the transport ---- */

void program_note_error(int code, bool is_mistake);
void program_revoke_derived(void);

/* ---- for the wrappers ---- */

/* Returns whether this is the real MPI_COMM_WORLD, or one of the setup's duplicates. */
bool program_is_world(MPI_Comm comm);
/* Each returns the communicator that MPI gets in place of the program's. */
MPI_Comm program_comm(MPI_Comm comm);
/* These are for calls whose answers in the setup may differ in a spawned process. */
MPI_Comm program_comm_of_call(MPI_Comm comm, const char *call);
MPI_Comm program_comm_of_collective(MPI_Comm comm, const char *call);
MPI_Comm program_comm_of_barrier(MPI_Comm comm);
MPI_Comm program_comm_to_count(MPI_Comm comm, bool asks_size);
/* Leaves a step's team alone, which must keep its error handler. */
MPI_Comm program_lasting_comm(MPI_Comm comm);
/* Takes the result of a call that makes a communicator, and returns `code`. */
int program_note_derived(int code, MPI_Comm parent, MPI_Comm *made);
int program_note_duplicate(int code, MPI_Comm parent, MPI_Comm *made);
/* Returns false if the communicator must be abandoned, because a revoke may be on its way. */
bool program_may_free(MPI_Comm comm);
bool program_step_is_revoked(void);
void program_note_abort(int status);

#endif
