/* own_member.c - under `onward run` a rank with onward_world.h is its own member (phases.h).
 *
 * MPI_Init opens the task and restores the state. The controller and the spares stay in that call.
 * The time from MPI_Finalize to the exit is the task's final work.
 *
 * A rank's state has its items, then the pointers of its open MPI files, and then the record of its
 * files. An earlier release has stored nothing behind the items. */
#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/inject.h"
#include "base/say.h"
#include "fixed_ranks/world/libraries.h"
#include "fixed_ranks/world/phases.h"
#include "mpi/intercept.h"
#include "mpi/world_calls.h"
#include "preload/files/files.h"
#include "runtime/member/deferred_signals.h"
#include "runtime/member/watchdog.h"
#include "runtime/rounds.h"
#include "runtime/state/own_state.h"
#include "runtime/state/state.h"
#include "runtime/verify/verify.h"
#include "runtime/worker/nan_look.h"
#include "runtime/worker/worker_checkpoint.h"

enum {
    CLOSING_LIMIT_S = 60,
    MOST_FAULTS = 32,
    COPIES_BEFORE_FAULT = 8 /* in a trial with --inject */
};

static struct {
    struct onward *ow;
    struct world_pointers pointers;
} world;

void member_fail(int status, const char *text)
{
    (void)text;
    if (world.ow)
        marks_ask_launcher(world.ow, NOTICE_ABORT, status);
    _exit(status);
}

int64_t member_step(void)
{
    return world.ow ? world.ow->complete_step : 0;
}

static void check(int code)
{
    if (code != ONWARD_OK)
        phases_fail(onward_exit_code(code), "%s", onward_text(world.ow));
}

/* MPI_Finalize waits for all members, and only a complete task brings all of them here. */
static int close_task(void)
{
    int code = onward_close(world.ow);
    world.ow = NULL;
    if (code == ONWARD_OK)
        world_calls_end();
    return onward_exit_code(code);
}

/* The program's exit handlers must not run: they expect its normal end, and may call MPI. Only
 * an orderly end brings all ranks here, as closing a parallel file needs. */
_Noreturn static void leave(void)
{
    struct onward *ow = world.ow;
    libraries_flush();
    if (phases_have_member() && ow->end.is_known &&
        (ow->end.code == ONWARD_OK || ow->end.code == ONWARD_ERR_STOPPED)) {
        mark_place(ow, BEAT_FINAL);
        watchdog_arm(ow->marks.watchdog, CLOSING_LIMIT_S, onward_exit_code(ow->end.code));
        libraries_close();
    }
    _exit(close_task());
}

void member_exit(int status)
{
    struct onward_role role;
    if (status != 0)
        marks_ask_launcher(world.ow, NOTICE_ABORT, status);
    else if (onward_next(world.ow, &role) == ONWARD_DONE)
        close_task();
}

/* A program may install its handlers, and MPI starts its threads, before the task opens. */
__attribute__((constructor)) static void defer_signals(void)
{
    deferred_signals_open();
}

/* MPICH's descendants all export this symbol. */
__attribute__((constructor)) static void refuse_other_mpi(void)
{
    if (dlsym(RTLD_DEFAULT, "MPIR_Dup_fn"))
        phases_fail(
            EXIT_USAGE,
            "the program is linked with MPICH or a descendant of it: expected `onward srun' or "
            "`onward mpiexec.hydra', and the libraries of `pkg-config --libs onward-world'");
}

static bool is_launched(const struct onward_options *options)
{
    const char *rank = getenv("OMPI_COMM_WORLD_RANK");
    if (options->fixed_ranks > 0 || !getenv("ONWARD_INCARNATION"))
        return options->fixed_ranks > 0;
    if (!getenv("ONWARD_RESTART_DIR")) /* The world has a rank for a controller. */
        phases_fail(EXIT_USAGE,
                    "the program uses onward_world.h: expected onward run --recovery world");
    if (!rank || atoi(rank) == 0)
        say("warning: the program runs as a plain one, and saves no state: a wrapper script needs "
            "onward run --recovery world");
    return false;
}

/* The usual interval between copies is longer than a short trial, whose fault would then take the
 * program back to its first step. The launcher drops --inject once all faults have happened. */
static int64_t trial_interval(const char *inject)
{
    struct inject_fault faults[MOST_FAULTS];
    int count = 0;
    int64_t last_step = -1;
    if (inject && *inject && inject_parse(inject, faults, MOST_FAULTS, &count, NULL) != ONWARD_OK)
        return 0; /* onward_open reports it. */
    for (int i = 0; i < count; i++)
        if (faults[i].trigger == INJECT_AT_STEP && !faults[i].is_lasting &&
            faults[i].step > last_step)
            last_step = faults[i].step;
    return last_step < 0 ? 0 : last_step / COPIES_BEFORE_FAULT + 1;
}

static void warn(const char *text)
{
    worker_warn(world.ow, text);
}

struct items member_await_items(void)
{
    struct items items = {.left_bytes = 0};
    items.next = own_state_restored(world.ow, &items.left_bytes);
    return items;
}

static void begin_phases(struct onward *ow)
{
    const struct items items = member_await_items();
    uint64_t size;
    const char *rest = items_find_rest(&items, &size);
    struct outputs_start start = {.run_directory = ow->run.path,
                                  .rank = ow->role.rank,
                                  .ranks = ow->role.size,
                                  .number = ow->run.incarnation,
                                  .warn = warn};
    if (size > sizeof world.pointers) {
        memcpy(&world.pointers, rest, sizeof world.pointers);
        start.record = rest + sizeof world.pointers;
        start.record_bytes = size - sizeof world.pointers;
    }
    phases_begin(&start, items.next != NULL);
}

static void world_finalize(void)
{
    mark_place(world.ow, BEAT_FINAL);
    phases_finalize(world_calls_agree);
}

static void world_open(void)
{
    struct onward_options options;
    onward_options_init(&options);
    phases_stay_alone();
    if (!is_launched(&options))
        return;
    options.subtask_count = (uint32_t)options.fixed_ranks;
    options.step_count = ONWARD_UNTIL_FINISH;
    options.wants_finish = true;
    options.wants_ft = false;
    if (options.host_failures == CADENCE_AUTO && options.local_steps <= 0)
        options.local_steps = trial_interval(options.inject);
    if (options.host_failures == CADENCE_AUTO) /* A restart costs more than a few steps. */
        options.host_failures = 0;
    check(onward_open(MPI_COMM_NULL, &options, &world.ow));
    struct onward *ow = world.ow;
    verify_release(ow); /* No second worker has a rank's state, so nothing can be compared. */
    check(own_state_declare(ow));
    if ((onward_is_controller(ow) ? onward_control(ow) : next_await_role(ow)) != ONWARD_STEP)
        leave();
    (void)
        checkpoint_may_thread(); /* This loads HDF5, so that the first copy shows its true cost. */
    world_calls_begin(ow->role.comm, world_finalize);
    mark_place(ow, BEAT_FINAL); /* Like final work, the setup has no time limit but --hang. */
    begin_phases(ow);
}

bool member_set_pointers(void)
{
    return world_calls_set_pointers(&world.pointers);
}

/* What onward does between two steps is not the program's doing, not even a rehearsed death. */
static int next(struct onward_role *role)
{
    onward_files_suspend();
    int verdict = onward_next(world.ow, role);
    onward_files_resume();
    return verdict;
}

bool member_end_step(void)
{
    struct onward_role role;
    int verdict = next(&role);
    if (verdict == ONWARD_FINISH) /* --steps ends the program here. */
        verdict = next(&role);
    if (verdict <= ONWARD_DONE)
        leave();
    if (verdict != ONWARD_STEP)
        own_state_begin(world.ow, worker_checkpoint_is_due(world.ow));
    return verdict != ONWARD_STEP;
}

bool member_begin_loop(void)
{
    world_calls_agree(0); /* A rank with a long setup must not seem to hang in a step. */
    copies_restart_clock(world.ow);
    return member_end_step();
}

void member_add(const void *bytes, uint64_t size)
{
    check(own_state_add(world.ow, bytes, size));
}

void member_note_nan(uint64_t items, const char *name)
{
    nan_look_note(world.ow, world.ow->complete_step, items, name);
}

bool member_end_save(void)
{
    const void *record;
    size_t size;
    member_add("", 1);
    world_calls_get_pointers(&world.pointers);
    phases_end_save(&record, &size);
    if (record) {
        member_add(&world.pointers, sizeof world.pointers);
        member_add(record, size);
    }
    own_state_end(world.ow);
    return member_end_step();
}

void member_end_loop(bool ends_step)
{
    struct onward *ow = world.ow;
    struct onward_role role;
    ow->options.step_count = ow->complete_step + ends_step;
    mark_step(ow, ow->options.step_count); /* A loss in the final work costs the last step too. */
    if (onward_next(ow, &role) != ONWARD_FINISH)
        leave();
}

/* ---- the start of MPI ---- */

/* Below a profiler, both names of MPI_Init come here. */
static int open_once(int code)
{
    static bool has_opened;
    bool opens = code == MPI_SUCCESS && !has_opened;
    has_opened |= opens;
    if (opens)
        world_open();
    return code;
}

/* clang-format off */
INTERCEPT(Init, (int *argc, char ***argv), open_once(next(argc, argv)))
INTERCEPT(Init_thread, (int *argc, char ***argv, int required, int *provided),
          open_once(next(argc, argv, required, provided)))
/* clang-format on */
