/* phases.c - see phases.h.
 *
 *     the program      the library
 *     MPI_Init         gets the saved state from the member
 *     the block        loads that state once. Later it ends a step, and saves if the member asks
 *     MPI_Finalize     ends the last step
 *     exit             tells the member how the rank ends
 *
 * So a task is complete only when all ranks have exited with status 0, and a loss before that costs
 * one more restart. */
#include "fixed_ranks/world/phases.h"

#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/nan.h"
#include "base/say.h"
#include "fixed_ranks/world/device_memory.h"
#include "fixed_ranks/world/drilled.h"
#include "fixed_ranks/world/libraries.h"
#include "fixed_ranks/world/repeated_output.h"
#include "onward_world.h"

static struct {
    enum phase now;
    bool has_to_load;
    struct items items;
    int rank, place;
    pid_t process;
    pthread_t thread;
    uint64_t nan_items, earlier_nan_items; /* of this save and the one before, by nan_bit */
    char nan_name[64];
    struct error error;
} phases;

enum phase phases_now(void)
{
    return phases.now;
}

bool phases_have_member(void)
{
    return phases.now >= PHASE_SETUP && getpid() == phases.process;
}

void phases_fail(int status, const char *format, ...)
{
    char text[ERROR_TEXT_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    repeated_output_end();
    if (phases.now >= PHASE_SETUP)
        say("rank %d, step %lld: %s", phases.rank, (long long)member_step(), text);
    else
        say("%s", text);
    fflush(NULL);
    member_fail(status, text);
}

void phases_check(int code, const struct error *error)
{
    if (code != ONWARD_OK)
        phases_fail(code == ONWARD_ERR_INPUT ? EXIT_USAGE : 1, "%s", error->text);
}

static void check(int code)
{
    phases_check(code, &phases.error);
}

static void on_program_exit(int status, void *context)
{
    (void)context;
    if (!phases_have_member())
        return;
    fflush(NULL); /* The destructors of the other libraries have already run. */
    repeated_output_end();
    if ((status & 0xff) == 0)
        outputs_end();
    outputs_warn();
    if ((status & 0xff) == 0 && phases.now != PHASE_FINALIZED)
        phases_fail(1, "the program has exited without MPI_Finalize");
    member_exit(status & 0xff);
    phases.now = PHASE_ALONE;
}

/* Handlers run in reverse order. This one comes after the program's, which may call MPI_Finalize.
 */
__attribute__((constructor)) static void watch_exit(void)
{
    if (on_exit(on_program_exit, NULL) != 0)
        phases_fail(1, "no memory for an exit handler");
    outputs_note_inherited();
}

void phases_stay_alone(void)
{
    phases.now = PHASE_ALONE;
}

void phases_begin(const struct outputs_start *start, bool is_restored)
{
    phases.now = PHASE_SETUP;
    phases.has_to_load = is_restored;
    phases.rank = start->rank;
    phases.process = getpid();
    phases.thread = pthread_self();
    check(drilled_open(start->run_directory, start->rank, &phases.error));
    check(outputs_open(start, &phases.error));
    repeated_output_begin(start->record != NULL);
}

void phases_finalize(bool (*agree)(long long number))
{
    bool ends_step = phases.now == PHASE_STEP; /* No block follows the last step. */
    libraries_flush();
    if (phases.now == PHASE_SAVING || phases.has_to_load)
        phases_fail(EXIT_USAGE,
                    "MPI_Finalize: expected the block ONWARD_STATE to have run to its end");
    if (!agree(member_step() + ends_step))
        phases_fail(EXIT_USAGE,
                    "MPI_Finalize: expected all ranks to have reached ONWARD_STATE equally often");
    check(drilled_finalize(&phases.error));
    member_end_loop(ends_step);
    phases.now = PHASE_FINALIZED;
}

/* ---- the block ---- */

void phases_end_save(const void **record, size_t *size)
{
    check(drilled_end_save(member_step(), &phases.error));
    check(outputs_note(member_step(), record, size, &phases.error));
    repeated_output_note(member_step());
    member_note_nan(phases.nan_items, phases.nan_name);
    phases.earlier_nan_items = phases.nan_items;
    phases.nan_items = 0;
    outputs_warn();
}

static void check_block(int place)
{
    if (phases.now == PHASE_BEFORE_INIT || phases.now == PHASE_FINALIZED)
        phases_fail(EXIT_USAGE, "ONWARD_STATE: expected it between MPI_Init and MPI_Finalize, in a "
                                "program that links onward before a shared MPI");
    if (!pthread_equal(phases.thread, pthread_self()))
        phases_fail(EXIT_USAGE,
                    "ONWARD_STATE: expected it only in the thread that called MPI_Init");
    if (phases.now != PHASE_SETUP && place != phases.place)
        phases_fail(EXIT_USAGE, "ONWARD_STATE: the program has a second block, expected one");
    phases.place = place;
}

static void end_setup(void)
{
    if (phases.has_to_load)
        phases.items = member_await_items();
    check(outputs_end_setup(&phases.error));
    if (outputs_are_restored() && !member_set_pointers())
        phases_fail(1, "an MPI file cannot be set to its position at the copy");
}

bool onward_world_state(int place)
{
    enum phase before = phases.now;
    if (before == PHASE_ALONE)
        return false;
    check_block(place);
    if (before == PHASE_SETUP)
        end_setup();
    if (before == PHASE_SETUP && phases.has_to_load) {
        phases.now = PHASE_LOADING;
        return true;
    }
    if (before == PHASE_LOADING)
        check(items_end_load(&phases.items, &phases.error));
    phases.has_to_load = false;
    if (before != PHASE_SAVING)
        repeated_output_pass(member_step() + (before == PHASE_STEP));
    bool saves = before == PHASE_STEP     ? member_end_step()
                 : before == PHASE_SAVING ? member_end_save()
                                          : member_begin_loop();
    while (saves && drilled_skips_block(member_step()))
        saves = member_end_save();
    if (saves)
        libraries_flush(); /* The block may keep the lengths of the program's files. */
    phases.now = saves ? PHASE_SAVING : PHASE_STEP;
    return saves;
}

/* A setup that asks knows about restores, and expects the files of the earlier start. */
bool onward_world_loads(void)
{
    if (phases.now == PHASE_SETUP)
        outputs_show();
    return phases.has_to_load;
}

/* An item's bit follows from its name, because the number of items may change. */
static void look_for_nan(const char *name, const void *bytes, size_t size, int width)
{
    uint64_t bit = nan_bit(XXH64(name, strlen(name), 0));
    if ((width != NAN_FLOAT32 && width != NAN_FLOAT64) || !nan_is_in(bytes, size, width))
        return;
    if (!(phases.earlier_nan_items & bit) || !*phases.nan_name)
        snprintf(phases.nan_name, sizeof phases.nan_name, "%s", name);
    phases.nan_items |= bit;
}

void onward_world_keep(const char *name, void *data, size_t size)
{
    onward_world_keep_numbers(name, data, size, 0);
}

void onward_world_keep_numbers(const char *name, void *data, size_t size, int width)
{
    bool loads = phases.now == PHASE_LOADING, is_in_block = loads || phases.now == PHASE_SAVING;
    if (!is_in_block || !name || !*name || (!data && size > 0) || size > PTRDIFF_MAX)
        phases_fail(EXIT_USAGE, "%.80s cannot be kept: expected %s", name ? name : "an item",
                    is_in_block ? "a name, memory, and a size that is not negative"
                                : "it inside of ONWARD_STATE");
    void *bytes = device_memory_open(data, size, !loads);
    if (!bytes && size > 0)
        phases_fail(1, "ONWARD_STATE: no memory on the host for an item of the GPU");
    if (loads) {
        check(items_load(&phases.items, name, bytes, size, &phases.error));
    } else {
        member_add(name, strlen(name) + 1);
        member_add(&(uint64_t){size}, sizeof(uint64_t));
        member_add(bytes, size);
        look_for_nan(name, bytes, size, width);
        drilled_note_item(member_step(), name, bytes, size);
    }
    device_memory_close(data, bytes, size, loads);
}
