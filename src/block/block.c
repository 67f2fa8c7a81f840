/* block.c - the life of a program with onward_world.h, as a rank of a job step.
 *
 *     the program      the library
 *     MPI_Init         reports to the launcher, and gets the saved state from its member
 *     the block        loads that state once. Later it ends a step, and saves if the member asks
 *     exit             tells the member how the rank ends
 *
 * The program has its real MPI_COMM_WORLD, of whichever MPI. */
#include "onward_world.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/say.h"
#include "block/member_link.h"
#include "block/part.h"
#include "files/files.h"
#include "mpi/any_mpi.h"
#include "world/device_memory.h"
#include "world/libraries.h"
#include "world/outputs.h"

/* After so many steps the user learns whether they are too short for a message each. */
enum { TIMED_STEPS = 1000, MOST_WAITING_PERCENT = 10 };

enum phase {
    PHASE_BEFORE_INIT,
    PHASE_ALONE, /* There is no member, and the library does nothing. */
    PHASE_SETUP,
    PHASE_LOADING,
    PHASE_SAVING,
    PHASE_STEP,
    PHASE_FINALIZED
};

static struct {
    enum phase phase;
    int rank, place;
    pid_t process;
    pthread_t thread;
    int64_t step, first_step; /* that are complete now, and were at this start */
    uint64_t program_digest;
    struct member_link link;
    struct restored_part restored;
    struct part_writer writer;
    bool holds;      /* The task is to stop behind this snapshot. */
    int64_t save_ns; /* when it began */
    int64_t loop_ns, waited_ns;
    bool has_named_pointer;
    struct error error;
} block;

static bool has_member(void)
{
    return block.phase >= PHASE_SETUP && getpid() == block.process;
}

static void warn(const char *text)
{
    member_link_say(&block.link, (struct wire_head){.kind = SCRIPT_WARNING}, text);
}

/* The task's status and last line repeat the text. */
static void name_unsaved(const char *text)
{
    member_link_say(&block.link, (struct wire_head){.kind = SCRIPT_WARNING, .code = 1}, text);
}

/* `text` tells failures apart. The launcher ends the task if the same one comes again. */
_Noreturn static void end_with(int status, const char *text)
{
    enum script_stage stage = !block.restored.items.next   ? SCRIPT_IN_NEW_STEP
                              : block.phase == PHASE_SETUP ? SCRIPT_IN_REPEATED_SETUP
                                                           : SCRIPT_IN_RESTORE;
    fflush(NULL);
    if (!has_member())
        _exit(status);
    member_link_say(&block.link,
                    (struct wire_head){.kind = SCRIPT_FAILS, .code = stage, .a = status}, text);
    member_link_await_end();
}

__attribute__((format(printf, 2, 3))) _Noreturn static void fail(int status, const char *format,
                                                                 ...)
{
    char text[ERROR_TEXT_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    say("rank %d, step %lld: %s", block.rank, (long long)block.step, text);
    end_with(status, text);
}

static void check(int code)
{
    if (code != ONWARD_OK)
        fail(code == ONWARD_ERR_INPUT ? EXIT_USAGE : 1, "%s", block.error.text);
}

static void on_program_exit(int status, void *context)
{
    char text[64];
    (void)context;
    if (!has_member()) /* A forked child inherits this handler. */
        return;
    fflush(NULL);
    outputs_warn();
    snprintf(text, sizeof text, "the program exits with status %d", status & 0xff);
    if (status & 0xff)
        end_with(status & 0xff, text);
    if (block.phase != PHASE_FINALIZED)
        fail(1, "the program has exited without MPI_Finalize");
    member_link_close(&block.link);
    block.phase = PHASE_ALONE;
}

/* Handlers run in reverse order. This one comes after the program's, which may call MPI_Finalize.
 */
__attribute__((constructor)) static void watch_exit(void)
{
    if (!getenv(JOB_STEP_VARIABLE))
        return;
    if (on_exit(on_program_exit, NULL) != 0)
        fail(1, "no memory for an exit handler");
    outputs_note_inherited();
}

/* ---- the calls of MPI ---- */

/* Returns 0 for a program that cannot be read. */
static uint64_t digest_program(void)
{
    static char piece[1 << 16];
    uint64_t digest = 0;
    int fd = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
    for (ssize_t count; fd >= 0 && (count = read(fd, piece, sizeof piece)) > 0;)
        digest = XXH64(piece, (size_t)count, digest);
    wire_close(&fd);
    return digest;
}

void block_after_init(void)
{
    struct member_link *link = &block.link;
    int ranks;
    block.phase = PHASE_ALONE;
    if (!getenv(JOB_STEP_VARIABLE))
        return;
    if (!any_mpi_open(&block.rank, &ranks))
        fail(EXIT_USAGE, "the program's MPI is unknown: expected Open MPI, or the ABI of MPICH");
    check(member_link_open(link, block.rank, ranks, &block.error));
    if (link->socket < 0)
        return;
    block.phase = PHASE_SETUP;
    block.process = getpid();
    block.thread = pthread_self();
    block.step = block.first_step = link->message.head.a;
    if (link->is_drilled)
        fail(EXIT_USAGE, "the drill of ONWARD_STATE needs Open MPI: expected onward drill mpirun");
    check(part_restore(&block.restored, &link->message, &block.error));
    wire_close_fds(&link->message);
    block.program_digest = block.rank == 0 ? digest_program() : 0;
    if (block.restored.items.next && block.restored.program_digest != block.program_digest)
        name_unsaved("the program has been built anew since its state was saved, and the task "
                     "goes on with the new one");
    check(outputs_open(&(struct outputs_start){.run_directory = link->run_directory,
                                               .rank = block.rank,
                                               .ranks = ranks,
                                               .number = link->start,
                                               .is_resumed = link->is_resumed,
                                               .record = block.restored.record,
                                               .record_bytes = block.restored.record_bytes,
                                               .warn = warn},
                       &block.error));
}

void block_before_finalize(void)
{
    if (!has_member())
        return;
    libraries_flush();
    if (block.phase == PHASE_SAVING || block.restored.items.next)
        fail(EXIT_USAGE, "MPI_Finalize: expected the block ONWARD_STATE to have run to its end");
    if (block.phase == PHASE_STEP) /* No block follows the last step. */
        member_link_send(
            &block.link,
            (struct wire_head){.kind = SCRIPT_STEP, .a = ++block.step, .b = block.place}, NULL, 0);
    block.link.unanswered_step = block.phase == PHASE_STEP ? block.step : 0;
    if (!any_mpi_agree(block.step))
        fail(EXIT_USAGE,
             "MPI_Finalize: expected all ranks to have reached ONWARD_STATE equally often");
    block.phase = PHASE_FINALIZED;
}

void block_before_abort(int status)
{
    if (has_member())
        fail(status & 0xff ? status & 0xff : 1, "the program calls MPI_Abort with code %d", status);
}

void block_uses_shared_pointer(void)
{
    if (has_member() && !block.has_named_pointer)
        name_unsaved("a restart cannot put back MPI's shared file pointer: keep its position in "
                     "the block, and call MPI_File_seek_shared after a load");
    block.has_named_pointer = true;
}

/* ---- the block ---- */

static void end_load(void)
{
    struct any_mpi_pointers pointers;
    uint64_t size;
    const char *rest = items_find_rest(&block.restored.items, &size);
    if (size != sizeof pointers)
        fail(1, "the saved state: expected the pointers of the MPI files behind its items");
    memcpy(&pointers, rest, sizeof pointers);
    check(items_end_load(&block.restored.items, &block.error));
    part_release(&block.restored);
    if (outputs_are_restored() && !any_mpi_set_pointers(&pointers))
        fail(1, "an MPI file cannot be set to its position at the copy");
    member_link_send(&block.link, (struct wire_head){.kind = SCRIPT_ARRIVED}, NULL, 0);
    member_link_send(&block.link, (struct wire_head){.kind = SCRIPT_VERIFIED}, NULL, 0);
}

static void add(const void *bytes, uint64_t size)
{
    onward_files_suspend();
    part_add(&block.writer, bytes, size);
    onward_files_resume();
}

/* The program's exit handlers must not run: they expect its normal end. All ranks come here, as
 * closing a parallel file needs. */
_Noreturn static void stop(void)
{
    libraries_close();
    member_link_send(&block.link, (struct wire_head){.kind = SCRIPT_WITNESSED}, NULL, 0);
    member_link_await_end();
}

/* Returns false if the block has to run once more. */
static bool end_save(void)
{
    struct any_mpi_pointers pointers;
    const void *record;
    size_t size;
    char text[ERROR_TEXT_BYTES];
    if (!any_mpi_get_pointers(&pointers))
        fail(1, "expected at most %d open MPI files, each with a position", ANY_MPI_FILES);
    add("", 1);
    add(&pointers, sizeof pointers);
    check(outputs_note(block.step, &record, &size, &block.error));
    outputs_warn();
    if (!part_make_room(&block.writer, size))
        return false;
    onward_files_suspend();
    enum script_saved saved = part_end(&block.writer, block.program_digest, record, size);
    onward_files_resume();
    if (saved == SCRIPT_SAVED_NOTHING) {
        snprintf(text, sizeof text, "a rank cannot save its state: %s",
                 strerror(block.writer.error_number));
        warn(text);
    }
    member_link_send(
        &block.link,
        (struct wire_head){
            .kind = SCRIPT_SAVED, .code = saved, .a = block.step, .b = clock_ns() - block.save_ns},
        NULL, 0);
    if (block.holds && member_link_hold(&block.link, block.step))
        stop();
    return true;
}

static void count_waiting(int64_t begin_ns)
{
    char text[ERROR_TEXT_BYTES];
    int64_t now_ns = clock_ns();
    block.waited_ns += now_ns - begin_ns;
    if (block.rank != 0 || block.step != block.first_step + TIMED_STEPS)
        return;
    int percent = (int)(100 * block.waited_ns / (now_ns - block.loop_ns));
    snprintf(text, sizeof text,
             "the program waits for onward %d %% of its time: let it reach ONWARD_STATE only in "
             "every 10th or 100th step",
             percent);
    if (percent > MOST_WAITING_PERCENT)
        warn(text);
}

/* Returns true if the block has to save. */
static bool end_step(void)
{
    int64_t begin_ns = clock_ns();
    bool saves = member_link_end_step(&block.link, ++block.step, block.place);
    if (saves) {
        block.save_ns = clock_ns();
        block.holds = block.link.message.head.b;
        part_begin(&block.writer, &block.link.message);
    }
    count_waiting(begin_ns);
    if (saves)
        libraries_flush(); /* The block may keep the lengths of the program's files. */
    return saves;
}

static void check_block(int place)
{
    if (block.phase == PHASE_BEFORE_INIT || block.phase == PHASE_FINALIZED)
        fail(EXIT_USAGE, "ONWARD_STATE: expected it between MPI_Init and MPI_Finalize, in a "
                         "program that links onward before a shared MPI");
    if (!pthread_equal(block.thread, pthread_self()))
        fail(EXIT_USAGE, "ONWARD_STATE: expected it only in the thread that called MPI_Init");
    if (block.phase != PHASE_SETUP && place != block.place)
        fail(EXIT_USAGE, "ONWARD_STATE: the program has a second block, expected one");
    block.place = place;
}

bool onward_world_state(int place)
{
    enum phase before = block.phase;
    if (before == PHASE_ALONE)
        return false;
    check_block(place);
    if (before == PHASE_SETUP)
        check(outputs_end_setup(&block.error));
    if (before == PHASE_LOADING)
        end_load();
    if (before <= PHASE_LOADING)
        block.loop_ns = clock_ns();
    bool saves = before == PHASE_STEP ? end_step() : before == PHASE_SAVING && !end_save();
    block.phase = block.restored.items.next ? PHASE_LOADING : saves ? PHASE_SAVING : PHASE_STEP;
    return block.phase != PHASE_STEP;
}

/* A setup that asks knows about restores, and expects the files of the earlier start. */
bool onward_world_loads(void)
{
    if (block.phase == PHASE_SETUP)
        outputs_show();
    return block.restored.items.next != NULL;
}

void onward_world_keep(const char *name, void *data, size_t size)
{
    bool loads = block.phase == PHASE_LOADING, is_in_block = loads || block.phase == PHASE_SAVING;
    if (!is_in_block || !name || !*name || (!data && size > 0) || size > PTRDIFF_MAX)
        fail(EXIT_USAGE, "%.80s cannot be kept: expected %s", name ? name : "an item",
             is_in_block ? "a name, memory, and a size that is not negative"
                         : "it inside of ONWARD_STATE");
    void *bytes = device_memory_open(data, size, !loads);
    if (!bytes && size > 0)
        fail(1, "ONWARD_STATE: no memory on the host for an item of the GPU");
    if (loads) {
        check(items_load(&block.restored.items, name, bytes, size, &block.error));
    } else {
        add(name, strlen(name) + 1);
        add(&(uint64_t){size}, sizeof(uint64_t));
        add(bytes, size);
    }
    device_memory_close(data, bytes, size, loads);
}
