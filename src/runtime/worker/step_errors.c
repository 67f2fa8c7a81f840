/* step_errors.c - see step_errors.h. */
#include "runtime/worker/step_errors.h"
#include "runtime/member/mpirun_status.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/say.h"
#include "mpi/program_calls.h"
#include "mpi/setup_record.h"
#include "runtime/member/watchdog.h"
#include "runtime/state/refusals.h"
#include "runtime/state/shards.h"
#include "runtime/state/slots.h"
#include "runtime/worker/worker.h"

/* A death can show as another error than a loss, so a mistake must repeat itself. */
enum { MISTAKE_LIMIT = 3 };

/* A discarded step may last STEP_FACTOR times the longest step, and some seconds more. It gets more
 * patience if no step is measured yet, or if a restart would go back to a checkpoint. */
enum { STEP_FACTOR = 2, GRACE_S = 3, PATIENT_GRACE_S = 15 };

static void note_length(struct step_errors *errors)
{
    int64_t length_ns = clock_ns() - errors->begin_ns;
    errors->longest_ns = length_ns > errors->longest_ns ? length_ns : errors->longest_ns;
}

static void limit_step(struct onward *ow)
{
    struct step_errors *errors = &ow->worker->errors;
    if (errors->is_armed || !marks_reach_launcher(ow))
        return;
    bool is_cheap = ow->in_step && errors->longest_ns > 0 && (shards_any(ow) || slots_are_kept(ow));
    note_length(errors);
    errors->is_armed = true;
    watchdog_arm(ow->marks.watchdog,
                 (is_cheap ? GRACE_S : PATIENT_GRACE_S) +
                     STEP_FACTOR * (double)errors->longest_ns / 1e9,
                 WATCHDOG_RESTART_UNLESS_BUSY);
}

static void count_mistake(struct onward *ow, const char *mistake)
{
    struct step_errors *errors = &ow->worker->errors;
    char text[WARNING_BYTES];
    errors->mistake_count =
        errors->mistake_step == ow->complete_step ? errors->mistake_count + 1 : 1;
    errors->mistake_step = ow->complete_step;
    snprintf(text, sizeof text, "an MPI call of worker %d failed in step %lld: %.160s",
             ow->role.rank, (long long)ow->complete_step, mistake);
    worker_note_warning(ow, text);
    if (!transport_can_change(ow->transport))
        fprintf(stderr, "onward: %s\n", text); /* No change will carry the warning. */
    else if (errors->mistake_count >= MISTAKE_LIMIT)
        refusals_note_end(ow, text);
    transport_interrupt(ow->transport);
}

/* BLACS ignores errors, and ScaLAPACK would use what it has not received as indices. */
static void on_failure(void *context, const char *mistake)
{
    struct onward *ow = context;
    if (mistake)
        count_mistake(ow, mistake);
    else if (program_uses_bare_blacs() && !ow->worker->errors.is_armed)
        marks_ask_launcher(ow, NOTICE_RESTART, 0);
    limit_step(ow);
}

static void on_abort(void *context, int status)
{
    struct onward *ow = context;
    const struct step_errors *errors = &ow->worker->errors;
    bool is_mistaken = errors->mistake_count > 0 && errors->mistake_step == ow->complete_step;
    fflush(NULL);
    if ((status & 0xff) != 0 && (onward_ok(ow) || is_mistaken))
        mpirun_status_allow_on_host();
    if (!ow->end.is_known && !ow->spawned)
        marks_ask_launcher(ow, onward_ok(ow) || is_mistaken ? NOTICE_ABORT : NOTICE_RESTART,
                           status);
}

static void on_wait_for_controller(void *context, const char *call)
{
    struct onward *ow = context;
    char text[WARNING_BYTES];
    snprintf(
        text, sizeof text,
        "rank %d waits in step %lld for the controller in a call on MPI_COMM_WORLD (%s), since "
        "the setup has asked for its rank or size, or has duplicated it: use role.rank and "
        "role.comm",
        transport_rank(ow->transport), (long long)ow->complete_step, call);
    if (!getenv("ONWARD_INCARNATION")) /* The program may not print why its task has failed. */
        say("%s", text);
    onward_give_up(ow, ONWARD_ERR_ORDER, text);
}

void step_errors_open(struct onward *ow)
{
    program_listen((struct program_listener){ow, on_failure, on_abort, on_wait_for_controller});
}

void step_errors_close(void)
{
    program_end_step();
    program_listen((struct program_listener){0});
}

/* A program with onward_keep discards no step, and its lineup changes inside of one. */
void step_errors_begin(struct onward *ow, const struct onward_role *role)
{
    if (ow->kept || ow->options.service)
        return;
    ow->worker->errors.begin_ns = clock_ns();
    program_begin_step(role->comm, transport_spans_world(ow->transport));
}

/* A step that names its subtasks in a sum, or has shards, is computed twice instead (verify.h). */
static void warn_of_shares(struct onward *ow)
{
    bool is_checked = ow->verify && (ow->worker->sums.ended > 0 || shards_any(ow));
    if (ow->role.rank == 0 && ow->role.epoch == 1 && ow->in_step && onward_ok(ow) &&
        setup_may_depend_on_rank() && !is_checked)
        worker_warn(
            ow, "the setup has used the size of MPI_COMM_WORLD, which counts the controller. Data "
                "that is shared out by it lacks the controller's share: choose a worker's data in "
                "the step, by role.first and role.count");
}

void step_errors_end(struct onward *ow)
{
    struct step_errors *errors = &ow->worker->errors;
    if (errors->begin_ns == 0)
        return;
    program_end_step();
    if (errors->longest_ns == 0)
        warn_of_shares(ow);
    note_length(errors);
    if (errors->is_armed)
        watchdog_disarm(ow->marks.watchdog);
    errors->is_armed = false;
    errors->begin_ns = 0;
    if (errors->has_warned || !program_has_miscounted())
        return;
    errors->has_warned = true;
    worker_warn(
        ow,
        "a step asks for the size of MPI_COMM_WORLD, which counts the controller and the spares: "
        "work that is shared out by it is left undone; use role.comm, or onward_world.h");
}
