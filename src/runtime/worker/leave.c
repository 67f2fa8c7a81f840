/* leave.c - a member that exits before its task is over.
 *
 * PRRTE 3.0.8 reports a process that dies by a signal, but not one that exits. The other members
 * would wait for ever. So an exit in the middle of the task ends in SIGKILL, and is a loss as any
 * other. Before the first step an exit ends the task, with its status as the cause. After its last
 * work a program may exit with status 0: then the handle is closed for it. */
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/shield.h"
#include "runtime/controller/control.h"
#include "runtime/member/marks.h"
#include "runtime/member/mpirun_status.h"
#include "runtime/member/watchdog.h"
#include "runtime/state/host_room.h"
#include "runtime/state/shards.h"
#include "runtime/state/state.h"
#include "runtime/worker/leave.h"
#include "runtime/worker/worker.h"

enum { LEAVE_LIMIT_S = 5 };

static pid_t member; /* the process that other members wait for; 0: none */
static struct onward *handle;
static pthread_t thread; /* only this thread, which opened the task, may call MPI */
static bool is_registered;

static void at_exit(int status, void *context)
{
    char call[32];
    (void)context;
    if (member != getpid()) /* a forked child inherits the exit handler */
        return;
    bool is_over = status == 0 && handle && ending_is_near(handle);
    bool is_before = handle && handle->role.epoch == 0 && !epoch_is_changing(handle);
    if ((is_over || is_before) && pthread_equal(thread, pthread_self())) {
        snprintf(call, sizeof call, "exit(%d)", status);
        ending_leave_early(handle, call);
        if (handle->end.is_known)
            onward_close(handle);
    }
    if (member == 0)
        return;
    fflush(NULL);
    if (handle)
        marks_tell_exit(handle, status);
    kill(member, SIGKILL);
}

static void outlive_warning(int number)
{
    (void)number;
}

/* The program's children would inherit SIG_IGN. A handler of the program stays. */
static void shield(int number)
{
    struct sigaction action;
    if (getenv(SHIELD_VARIABLE) && sigaction(number, NULL, &action) == 0 &&
        action.sa_handler == SIG_DFL)
        sigaction(number,
                  &(struct sigaction){.sa_handler = outlive_warning, .sa_flags = SA_RESTART}, NULL);
}

void leave_guard(struct onward *ow)
{
    shield(SIGTERM);
    shield(SIGUSR1);
    member = getpid();
    handle = ow;
    thread = pthread_self();
    is_registered = is_registered || on_exit(at_exit, NULL) == 0;
}

void leave_forget_handle(void)
{
    handle = NULL;
}

/* Removes this host's copies if the task has ended with its state safe. The slots stay if an
 * immediate restart will read them. The launcher cleans up the hosts that it stops using. */
static void remove_copies(struct onward *ow)
{
    struct saved_place place = handle_place(ow);
    char buffer[PATH_MAX];
    bool restarts;
    if (!ending_has_state(ow, &restarts))
        return;
    partner_end(flight_partner(ow)); /* otherwise a pending copy could arrive after the removal */
    saved_clear(&place, restarts ? SAVED_COPIES : SAVED_ON_HOST);
    /* A lost host may have left a copy in the run directory; see copies_write_extra. */
    place = host_room_place(ow, STORAGE_NOWHERE, buffer);
    if (ow->role.rank == 0 && shards_any(ow) && place.directory)
        saved_prune(&place, SAVED_COPIES, NULL, NULL, NULL);
}

static int end_code(const struct onward *ow)
{
    return ow->end.is_known              ? ow->end.code
           : ow->error.code != ONWARD_OK ? ow->error.code
                                         : ONWARD_ERR_ORDER;
}

/* Returns the time limit for leaving. It includes ONWARD_GRACE_S, because a member may first wait
 * for its processes outside MPI, such as the ranks of a script. */
static double leave_limit_s(void)
{
    const char *grace = getenv("ONWARD_GRACE_S");
    return LEAVE_LIMIT_S + (grace ? strtod(grace, NULL) : 0);
}

/* The other members of a complete task may write their results for a long time. */
static void meet_others(struct onward *ow)
{
    double limit_s = leave_limit_s();
    bool is_late = ow->end.seen_ns > 0 && clock_ns() - ow->end.seen_ns > duration_ns(limit_s / 2);
    mpirun_status_allow(); /* The first member that exits with a failure ends mpirun. */
    if (ow->role.epoch > 0)
        transport_leave_together(ow->transport, is_late, limit_s);
    member = 0; /* an exit is no loss any more */
}

/* MPI's last calls have no timeout, so the watchdog ends the process. The program may have work
 * left after a complete task, so that end comes late, and is a failure. */
int leave_task(struct onward *ow, const char *call)
{
    if (ow->worker->has_left)
        return end_code(ow);
    step_errors_end(ow);
    ending_leave_early(ow, call);
    bool is_complete = end_code(ow) == ONWARD_OK;
    if (!is_complete)
        watchdog_arm(ow->marks.watchdog, leave_limit_s(), onward_exit_code(end_code(ow)));
    if (ow->end.is_known)
        meet_others(ow);
    if (is_complete)
        watchdog_arm(ow->marks.watchdog, ow->options.reform_limit_s, EXIT_FAILURE);
    remove_copies(ow);
    ow->worker->has_left = true;
    return end_code(ow);
}

/* Leaves the task when the program calls MPI_Finalize before onward_close. */
static void on_finalize(void *context)
{
    struct onward *ow = context;
    if (ow->worker->has_left)
        return;
    leave_task(ow, "MPI_Finalize");
    worker_checkpoint_release(ow);
    lost_hosts_end(ow->lost_hosts);
    ow->lost_hosts = NULL;
    transport_retire(ow->transport);
    watchdog_disarm(ow->marks.watchdog);
}

void leave_watch_finalize(struct onward *ow)
{
    transport_watch_finalize(on_finalize, ow);
}
