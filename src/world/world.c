/* world.c - the life of a program with onward_world.h, as a member of its task.
 *
 *     the program      the member
 *     MPI_Init         opens the task and restores the state. The controller and spares stay here
 *     its setup        waits for the first step
 *     the block        ends a step and begins the next
 *     MPI_Finalize     ends the last step, and begins the final work
 *     exit             ends the final work, and MPI
 *
 * So a task is complete only when all ranks have exited with status 0, and a loss before that costs
 * one more restart.
 *
 * A rank's state has its items, then the pointers of its open MPI files, and then the record of its
 * files. An earlier release has stored nothing behind the items. */
#include "onward_world.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/inject.h"
#include "base/say.h"
#include "files/files.h"
#include "mpi/world_calls.h"
#include "runtime/member/deferred_signals.h"
#include "runtime/member/watchdog.h"
#include "runtime/rounds.h"
#include "runtime/state/own_state.h"
#include "runtime/state/state.h"
#include "runtime/verify/verify.h"
#include "world/device_memory.h"
#include "world/drilled.h"
#include "world/items.h"
#include "world/libraries.h"
#include "world/outputs.h"

enum {
    CLOSING_LIMIT_S = 60,
    MOST_FAULTS = 32,
    COPIES_BEFORE_FAULT = 8 /* in a trial with --inject */
};

enum phase {
    PHASE_BEFORE_INIT,
    PHASE_ALONE, /* There is no launcher, and the library does nothing. */
    PHASE_SETUP,
    PHASE_LOADING,
    PHASE_SAVING,
    PHASE_STEP,
    PHASE_FINALIZED,
    PHASE_CLOSED
};

static struct {
    enum phase phase;
    struct onward *ow;
    struct items items;
    struct world_pointers pointers;
    int place; /* of the block */
    pid_t process;
    pthread_t thread;
} world;

_Noreturn static void fail(int status, const char *text)
{
    if (world.ow)
        say("rank %d, step %lld: %s", world.ow->role.rank, (long long)world.ow->complete_step,
            text);
    else
        say("%s", text);
    fflush(NULL);
    if (world.ow)
        marks_ask_launcher(world.ow, NOTICE_ABORT, status);
    _exit(status);
}

static void check(int code)
{
    if (code != ONWARD_OK)
        fail(onward_exit_code(code), onward_text(world.ow));
}

/* MPI_Finalize waits for all members, and only a complete task brings all of them here. */
static int close_task(void)
{
    world.phase = PHASE_CLOSED;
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
    if (world.phase >= PHASE_SETUP && ow->end.is_known &&
        (ow->end.code == ONWARD_OK || ow->end.code == ONWARD_ERR_STOPPED)) {
        mark_place(ow, BEAT_FINAL);
        watchdog_arm(ow->marks.watchdog, CLOSING_LIMIT_S, onward_exit_code(ow->end.code));
        libraries_close();
    }
    _exit(close_task());
}

static void on_program_exit(int status, void *context)
{
    struct onward_role role;
    (void)context;
    if (getpid() != world.process || !world.ow) /* A forked child inherits this handler. */
        return;
    fflush(NULL); /* The destructors of the other libraries have already run. */
    outputs_warn();
    if (status != 0)
        marks_ask_launcher(world.ow, NOTICE_ABORT, status);
    else if (world.phase != PHASE_FINALIZED)
        fail(1, "the program has exited without MPI_Finalize");
    else if (onward_next(world.ow, &role) == ONWARD_DONE)
        close_task();
}

/* Handlers run in reverse order. This one comes after the program's, which may call MPI_Finalize.
 */
__attribute__((constructor)) static void watch_exit(void)
{
    if (on_exit(on_program_exit, NULL) != 0)
        fail(1, "no memory for an exit handler");
    outputs_note_inherited();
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
        fail(EXIT_USAGE,
             "the program is linked with MPICH or a descendant of it: expected `onward srun' or "
             "`onward mpiexec.hydra', and the libraries of `pkg-config --libs onward-world'");
}

static bool is_launched(const struct onward_options *options)
{
    const char *rank = getenv("OMPI_COMM_WORLD_RANK");
    if (options->fixed_ranks > 0 || !getenv("ONWARD_INCARNATION"))
        return options->fixed_ranks > 0;
    if (!getenv("ONWARD_RESTART_DIR")) /* The world has a rank for a controller. */
        fail(EXIT_USAGE, "the program uses onward_world.h: expected onward run --recovery world");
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

static void open_outputs(struct onward *ow)
{
    uint64_t size;
    const char *rest = items_find_rest(&world.items, &size), *number = getenv("ONWARD_START");
    struct outputs_start start = {.run_directory = ow->run.path,
                                  .rank = ow->role.rank,
                                  .ranks = ow->role.size,
                                  .number = ow->run.incarnation,
                                  .is_resumed =
                                      ow->run.incarnation > 1 && number && !strcmp(number, "1"),
                                  .warn = warn};
    if (size > sizeof world.pointers) {
        memcpy(&world.pointers, rest, sizeof world.pointers);
        start.record = rest + sizeof world.pointers;
        start.record_bytes = size - sizeof world.pointers;
    }
    check(outputs_open(&start, &ow->error));
}

void world_open(void)
{
    struct onward_options options;
    onward_options_init(&options);
    world.phase = PHASE_ALONE;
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
    world.items.next = own_state_restored(ow, &world.items.left_bytes);
    check(drilled_open(ow));
    world_calls_begin(ow->role.comm);
    world.phase = PHASE_SETUP;
    world.process = getpid();
    world.thread = pthread_self();
    mark_place(ow, BEAT_FINAL); /* Like final work, the setup has no time limit but --hang. */
    open_outputs(ow);
}

static void end_setup(void)
{
    check(outputs_end_setup(&world.ow->error));
    if (outputs_are_restored() && !world_calls_set_pointers(&world.pointers))
        check(error_set(&world.ow->error, ONWARD_ERR_MPI,
                        "an MPI file cannot be set to its position at the copy"));
}

static void save_item(const char *name, const void *data, uint64_t size)
{
    check(own_state_add(world.ow, name, strlen(name) + 1));
    check(own_state_add(world.ow, &size, sizeof size));
    check(own_state_add(world.ow, data, size));
    drilled_note_item(world.ow, name, data, size);
}

static void end_save(void)
{
    struct onward *ow = world.ow;
    const void *record;
    size_t size;
    check(drilled_end_save(ow));
    check(own_state_add(ow, "", 1));
    world_calls_get_pointers(&world.pointers);
    check(outputs_note(ow->complete_step, &record, &size, &ow->error));
    if (record) {
        check(own_state_add(ow, &world.pointers, sizeof world.pointers));
        check(own_state_add(ow, record, size));
    }
    outputs_warn();
    own_state_end(ow);
}

/* What onward does between two steps is not the program's doing, not even a rehearsed death. */
static int next(struct onward_role *role)
{
    onward_files_suspend();
    int verdict = onward_next(world.ow, role);
    onward_files_resume();
    return verdict;
}

/* Returns true if the block has to save before the next step. */
static bool begin_step(void)
{
    struct onward_role role;
    int verdict = next(&role);
    while (verdict == OWN_STATE_WANTED && drilled_skips_block(world.ow)) {
        own_state_begin(world.ow);
        end_save();
        verdict = next(&role);
    }
    if (verdict == ONWARD_FINISH) /* --steps ends the program here. */
        verdict = next(&role);
    if (verdict <= ONWARD_DONE)
        leave();
    world.phase = verdict == ONWARD_STEP ? PHASE_STEP : PHASE_SAVING;
    if (world.phase == PHASE_SAVING) {
        own_state_begin(world.ow);
        libraries_flush(); /* The block may keep the lengths of the program's files. */
    }
    return world.phase == PHASE_SAVING;
}

static void check_block(int place)
{
    if (world.phase == PHASE_BEFORE_INIT || world.phase >= PHASE_FINALIZED)
        fail(EXIT_USAGE, "ONWARD_STATE: expected it between MPI_Init and MPI_Finalize, in a "
                         "program that links onward-world before MPI");
    if (!pthread_equal(world.thread, pthread_self()))
        fail(EXIT_USAGE, "ONWARD_STATE: expected it only in the thread that called MPI_Init");
    if (world.phase != PHASE_SETUP && place != world.place)
        fail(EXIT_USAGE, "ONWARD_STATE: the program has a second block, expected one");
    world.place = place;
}

bool onward_world_state(int place)
{
    if (world.phase == PHASE_ALONE)
        return false;
    check_block(place);
    if (world.phase == PHASE_SETUP)
        end_setup();
    if (world.phase == PHASE_SETUP && world.items.next) {
        world.phase = PHASE_LOADING;
        return true;
    }
    if (world.phase == PHASE_LOADING)
        check(items_end_load(&world.items, &world.ow->error));
    if (world.phase == PHASE_LOADING || world.phase == PHASE_SETUP) {
        world_calls_agree(0); /* A rank with a long setup must not seem to hang in a step. */
        copies_restart_clock(world.ow);
    }
    if (world.phase == PHASE_SAVING)
        end_save();
    return begin_step();
}

/* A setup that asks knows about restores, and expects the files of the earlier start. */
bool onward_world_loads(void)
{
    if (world.phase == PHASE_SETUP)
        outputs_show();
    return world.items.next != NULL;
}

void onward_world_keep(const char *name, void *data, size_t size)
{
    char text[WARNING_BYTES];
    bool is_in_block = world.phase == PHASE_LOADING || world.phase == PHASE_SAVING;
    if (!is_in_block || !name || !*name || (!data && size > 0) || size > PTRDIFF_MAX) {
        snprintf(text, sizeof text, "%.80s cannot be kept: expected %s", name ? name : "an item",
                 is_in_block ? "a name, memory, and a size that is not negative"
                             : "it inside of ONWARD_STATE");
        fail(EXIT_USAGE, text);
    }
    bool loads = onward_world_loads();
    void *bytes = device_memory_open(data, size, !loads);
    if (!bytes && size > 0)
        fail(1, "ONWARD_STATE: no memory on the host for an item of the GPU");
    if (loads)
        check(items_load(&world.items, name, bytes, size, &world.ow->error));
    else
        save_item(name, bytes, size);
    device_memory_close(data, bytes, size, loads);
}

void world_finalize(void)
{
    struct onward *ow = world.ow;
    struct onward_role role;
    int64_t step_count = ow->complete_step + ow->in_step;
    libraries_flush();
    if (world.phase == PHASE_LOADING || world.phase == PHASE_SAVING || world.items.next)
        fail(EXIT_USAGE, "MPI_Finalize: expected the block ONWARD_STATE to have run to its end");
    mark_place(ow, BEAT_FINAL);
    if (!world_calls_agree(step_count + 1))
        fail(EXIT_USAGE,
             "MPI_Finalize: expected all ranks to have reached ONWARD_STATE equally often");
    check(drilled_finalize(ow));
    ow->options.step_count = step_count;
    mark_step(ow, step_count); /* A loss in the final work costs the last step too. */
    if (onward_next(ow, &role) != ONWARD_FINISH)
        leave();
    world.phase = PHASE_FINALIZED;
}
