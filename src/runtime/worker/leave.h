/* leave.h - how a member leaves the task. */
#ifndef RUNTIME_LEAVE_H
#define RUNTIME_LEAVE_H

struct onward;

/* Installs the exit handler that makes the other members notice an early exit; see leave.c. */
void leave_guard(struct onward *ow);
/* Does all MPI work of leaving except MPI_Finalize, once. `call` names the function through which
 * the program leaves. Returns the task's outcome. */
int leave_task(struct onward *ow, const char *call);
/* Makes MPI_Finalize leave the task, so that the program may call it before onward_close. */
void leave_watch_finalize(struct onward *ow);
/* Call this when the handle is freed, so that the exit handler no longer uses it. */
void leave_forget_handle(void);

#endif
