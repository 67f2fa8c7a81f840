/* vacancy.h - the calls of a relay: a member that stands in for a program outside of MPI.
 *
 * A relay is occupied while its program is ready for steps, and vacant otherwise. A vacant relay
 * stays in the control communicator and keeps its state, but gets no role. To the user the death of
 * the program is the loss of a member, and the successor joins under a new member ID.
 *
 * These functions are not exported. Call them from the thread that opened the task. */
#ifndef RUNTIME_VACANCY_H
#define RUNTIME_VACANCY_H

#include <stdbool.h>
#include <stdint.h>

struct onward;

struct vacancy_hooks {
    void *context;
    /* Called every few milliseconds while onward_next or onward_close waits, but not during a
     * change of the lineup. It may call the next three functions after vacancy_enable. NULL is
     * allowed. */
    void (*idle)(void *context);
};

/* Makes this member a vacant relay. Call it on every member, the controller too, after onward_open
 * and before onward_alloc. */
void vacancy_enable(struct onward *ow, const struct vacancy_hooks *hooks);

/* Tells the task that the program is ready. The member joins the lineup between two steps, or the
 * first lineup if it has not called onward_next yet. As long as the member has never had a role,
 * onward_write gives the initial values; write them before this call. */
void vacancy_occupy(struct onward *ow, int32_t program_pid);

/* Tells the task that the program died, anywhere in a step or a sum. wait_status is as from
 * waitpid, or -1 if it is unknown. Call onward_next next, unless this is the idle hook. */
void vacancy_vacate(struct onward *ow, int wait_status);

/* Tells the task that this vacant relay will get no program, so that nobody waits for one. */
void vacancy_forsake(struct onward *ow);

/* Handles pending messages while the program computes. Returns false if the lineup changes or the
 * task ends. Unlike onward_poll, this call is no sign of the program's progress: it neither hides a
 * hang nor ends the time of onward_busy. */
bool vacancy_poll(struct onward *ow);

/* Returns whether the task has ended only for a `restart` or a `handover`. */
bool vacancy_is_changeover(const struct onward *ow);

/* Finds an address from onward_read, onward_write or onward_sum_buffer in a file that another
 * process can map. Returns false for any other address. The descriptor stays the library's.
 * onward_next and onward_sum_begin may replace a file and reuse its descriptor, so tell files apart
 * by their inodes. */
bool vacancy_find_memory(const struct onward *ow, const void *address, int *fd, uint64_t *offset,
                         uint64_t *file_bytes);

#endif
