/* step_member.c - the member of a rank in a job step is another process
 * (fixed_ranks/world/phases.h).
 *
 * The program has its real MPI_COMM_WORLD, of whichever MPI. Between two saves the block only
 * counts its steps, in memory that the member shares. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/digests.h"
#include "base/outage.h"
#include "base/say.h"
#include "base/signal_handler.h"
#include "base/stack_dump.h"
#include "fixed_ranks/block/hand_over.h"
#include "fixed_ranks/block/member_link.h"
#include "fixed_ranks/block/mpi_lifetime.h"
#include "fixed_ranks/block/part.h"
#include "fixed_ranks/world/libraries.h"
#include "fixed_ranks/world/phases.h"
#include "fixed_ranks/world/repeated_output.h"
#include "mpi/any_mpi.h"
#include "preload/files/files.h"

/* The members meet before and after a snapshot, and the ranks stand still meanwhile. */
static const int64_t meetings_ns = 2000000;

static struct {
    int64_t step, first_step; /* that are complete now, and were at this start */
    int64_t drill_steps;      /* A drill ends the program after so many; 0: never. */
    uint64_t program_digest;
    struct member_link link;
    struct restored_part restored;
    struct part_writer writer;
    int64_t save_ns; /* when the snapshot began */
    struct error error;
} rank;

/* Under `onward run` the world has a rank for the controller, and each rank is its own member. That
 * needs the wrappers of all of Open MPI, which a program for any MPI cannot link. */
__attribute__((constructor)) static void leave_to_world(int argc, char **argv)
{
    if (!getenv(JOB_STEP_VARIABLE) && getenv("ONWARD_INCARNATION"))
        hand_over("libonward-world.so.0", argc, argv);
}

__attribute__((constructor)) static void mark_as_training(void)
{
    char mark[PATH_MAX];
    const char *folder = getenv(JOB_STEP_VARIABLE);
    int reason = errno;
    /* Another rank may have made the mark. Without one, onward only refuses a restart sooner. */
    if (folder && snprintf(mark, sizeof mark, "%s/../../" START_MAY_TRAIN, folder) < PATH_MAX &&
        symlink(".", mark) != 0)
        errno = reason;
}

static void warn(const char *text)
{
    member_link_say(&rank.link, (struct wire_head){.kind = SCRIPT_WARNING}, text);
}

void member_fail(int status, const char *text)
{
    int error = outage_is_fault(errno) ? errno : onward_files_take_error();
    if (!rank.link.counter || (phases_now() >= PHASE_SETUP && !phases_have_member()))
        _exit(status);
    signal_handler_die_if_inside(); /* A crash is a loss, and no failure on purpose. */
    member_link_say(&rank.link,
                    (struct wire_head){
                        .kind = SCRIPT_FAILS, .code = SCRIPT_ON_PURPOSE, .a = status, .b = error},
                    text);
    member_link_await_end();
}

void member_exit(int status)
{
    char text[64];
    snprintf(text, sizeof text, "the program exits with status %d", status);
    if (status != 0)
        member_fail(status, text);
    member_link_close(&rank.link);
}

int64_t member_step(void)
{
    return rank.step;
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
    struct member_link *link = &rank.link;
    struct outputs_start start = {.run_directory = link->run_directory, .warn = warn};
    const char *drill_steps = getenv(DIGESTS_STEPS_VARIABLE);
    phases_stay_alone();
    if (!getenv(JOB_STEP_VARIABLE))
        return;
    if (!any_mpi_open(&start.rank, &start.ranks))
        phases_fail(EXIT_USAGE,
                    "the program's MPI is unknown: expected Open MPI, or the ABI of MPICH");
    phases_check(member_link_open(link, start.rank, start.ranks, &rank.error), &rank.error);
    if (link->socket < 0)
        return;
    stack_dump_offer();
    rank.step = rank.first_step = link->message.head.a;
    rank.drill_steps = drill_steps ? strtoll(drill_steps, NULL, 10) : 0;
    phases_check(part_read_preamble(&rank.restored, &link->message, &rank.error), &rank.error);
    wire_close_fds(&link->message);
    rank.program_digest = start.rank == 0 ? digest_program() : 0;
    if (rank.restored.is_restored && rank.restored.program_digest != rank.program_digest)
        member_link_say(link, (struct wire_head){.kind = SCRIPT_WARNING, .code = 1},
                        "the program has been rebuilt since its state was saved, and the task "
                        "goes on with the new one: check that it computes the same");
    start.number = link->start;
    start.record = rank.restored.record;
    start.record_bytes = rank.restored.record_bytes;
    phases_begin(&start, rank.restored.is_restored);
}

void block_before_finalize(void)
{
    if (phases_have_member() && phases_now() != PHASE_FINALIZED)
        phases_finalize(any_mpi_agree);
}

void block_before_abort(int status)
{
    if (phases_have_member())
        phases_fail(status & 0xff ? status & 0xff : 1, "the program calls MPI_Abort with code %d",
                    status);
}

void member_end_loop(bool ends_step)
{
    rank.step += ends_step;
    member_link_pass_step(&rank.link, rank.step);
}

/* ---- the block ---- */

struct items member_await_items(void)
{
    onward_files_suspend();
    member_link_await_state(&rank.link, rank.step);
    int code = part_find_items(&rank.restored, &rank.link.message, &rank.error);
    wire_close_fds(&rank.link.message);
    onward_files_resume();
    phases_check(code, &rank.error);
    return rank.restored.items;
}

/* An earlier release has stored no shared pointers. */
bool member_set_pointers(void)
{
    struct any_mpi_pointers pointers;
    uint64_t size;
    const char *rest = items_find_rest(&rank.restored.items, &size);
    if (size != sizeof pointers && size != sizeof pointers.own)
        return false;
    memset(&pointers, -1, sizeof pointers);
    memcpy(&pointers, rest, size);
    return any_mpi_set_pointers(&pointers);
}

bool member_begin_loop(void)
{
    if (!rank.restored.is_restored)
        return false;
    part_release(&rank.restored);
    member_link_send(&rank.link, (struct wire_head){.kind = SCRIPT_ARRIVED}, NULL, 0);
    member_link_send(&rank.link, (struct wire_head){.kind = SCRIPT_VERIFIED}, NULL, 0);
    return false;
}

/* The program's exit handlers must not run: they expect its normal end. */
_Noreturn static void end_drill(void)
{
    libraries_flush();
    libraries_close();
    member_link_close(&rank.link);
    mpi_lifetime_end();
    _exit(0);
}

/* The member answers only when all ranks have come this far, and holds them until all have their
 * snapshots. So they see the same length of a file that they share. The members begin to trail the
 * ranks after a start's first step, so in that step the ranks wait for each other themselves. */
bool member_end_step(void)
{
    (void)onward_files_take_error(); /* The step has got over it. */
    if (++rank.step == rank.drill_steps)
        end_drill();
    if (member_link_may_pass(&rank.link, rank.step)) {
        member_link_pass_step(&rank.link, rank.step);
        return false;
    }
    libraries_flush();
    if (rank.step == rank.first_step + 1)
        any_mpi_agree(0);
    if (!member_link_ask(&rank.link, rank.step))
        return false;
    rank.save_ns = clock_ns();
    part_begin(&rank.writer, &rank.link.message);
    return true;
}

void member_add(const void *bytes, uint64_t size)
{
    onward_files_suspend();
    part_add(&rank.writer, bytes, size);
    onward_files_resume();
}

void member_note_nan(uint64_t items, const char *name)
{
    if (items != 0)
        member_link_say(&rank.link, (struct wire_head){.kind = SCRIPT_NAN, .a = (int64_t)items},
                        name);
}

/* All ranks come here, as closing a parallel file needs. */
_Noreturn static void stop(void)
{
    repeated_output_stop();
    libraries_close();
    member_link_send(&rank.link, (struct wire_head){.kind = SCRIPT_WITNESSED}, NULL, 0);
    member_link_await_end();
}

bool member_end_save(void)
{
    struct any_mpi_pointers pointers;
    const void *record;
    size_t size;
    char text[ERROR_TEXT_BYTES];
    if (!any_mpi_get_pointers(&pointers))
        phases_fail(1, "expected at most %d open MPI files, each with a position", ANY_MPI_FILES);
    member_add("", 1);
    member_add(&pointers, sizeof pointers);
    phases_end_save(&record, &size);
    if (!part_make_room(&rank.writer, size))
        return true;
    onward_files_suspend();
    enum script_saved saved = part_end(&rank.writer, rank.program_digest, record, size);
    onward_files_resume();
    if (saved == SCRIPT_SAVED_NOTHING) {
        snprintf(text, sizeof text, "a rank cannot save its state: %s. Make room in --local-dir",
                 strerror(rank.writer.error_number));
        warn(text);
    }
    member_link_send(&rank.link,
                     (struct wire_head){.kind = SCRIPT_SAVED,
                                        .code = saved,
                                        .a = rank.step,
                                        .b = clock_ns() - rank.save_ns + meetings_ns},
                     NULL, 0);
    if (member_link_hold(&rank.link, rank.step))
        stop();
    return false;
}
