/* phases.h - the life of a program with onward_world.h, and what that asks of the rank's member.
 *
 * phases.c has the calls of the header. The member is another process in a job step
 * (fixed_ranks/block/step_member.c), and the rank itself under `onward run` (own_member.c). Each
 * library links one of those two files, which defines the functions that begin with member_. */
#ifndef WORLD_PHASES_H
#define WORLD_PHASES_H

#include <stdbool.h>
#include <stdint.h>

#include "fixed_ranks/world/items.h"
#include "fixed_ranks/world/outputs.h"

enum phase {
    PHASE_BEFORE_INIT,
    PHASE_ALONE, /* There is no member, and the library does nothing. */
    PHASE_SETUP,
    PHASE_LOADING,
    PHASE_SAVING,
    PHASE_STEP,
    PHASE_FINALIZED
};

enum phase phases_now(void);
/* Call one of these once MPI has started. */
void phases_stay_alone(void);
void phases_begin(const struct outputs_start *start, bool is_restored);
/* Call this in MPI_Finalize. `agree` waits for all ranks, and compares their numbers. */
void phases_finalize(bool (*agree)(long long number));
/* Returns false without a member, also in a forked child. */
bool phases_have_member(void);
/* Flushes the program's files, and gives their record for this step (outputs_note). */
void phases_end_save(const void **record, size_t *size);

__attribute__((format(printf, 2, 3))) _Noreturn void phases_fail(int status, const char *format,
                                                                 ...);
/* Fails with the error's text unless `code` is ONWARD_OK. */
void phases_check(int code, const struct error *error);

/* ---- the member ---- */

/* Returns the number of steps that are complete. */
int64_t member_step(void);
/* Waits for the items of a restore. They stay until member_begin_loop. */
struct items member_await_items(void);
/* Moves the open MPI files to their positions at the copy. Returns whether that has succeeded. */
bool member_set_pointers(void);

/* These three return whether the block has to save next, by member_add and member_end_save. */
bool member_begin_loop(void);
bool member_end_step(void);
bool member_end_save(void);
void member_add(const void *bytes, uint64_t size);
/* Takes the items of this save that hold NaN, and the name of one. */
void member_note_nan(uint64_t items, const char *name);

/* The program calls MPI_Finalize, which ends a step if it has reached the block. */
void member_end_loop(bool ends_step);
/* The program exits. Status 0 comes only after MPI_Finalize. */
void member_exit(int status);
/* The text has been printed. */
_Noreturn void member_fail(int status, const char *text);

#endif
