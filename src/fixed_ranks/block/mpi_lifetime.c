/* mpi_lifetime.c - see mpi_lifetime.h. */
#include "fixed_ranks/block/mpi_lifetime.h"

#include "mpi/any_mpi.h"
#include "preload/files/call.h"

/* Below a profiler, both names of a function come here. */
static bool has_begun, has_ended;

void mpi_lifetime_end(void)
{
    has_ended = true;
    any_mpi_finalize();
}

static int after_init(int code)
{
    bool begins = code == 0 && !has_begun;
    has_begun |= begins;
    if (begins)
        block_after_init();
    return code;
}

static void before_finalize(void)
{
    bool ends = has_begun && !has_ended;
    has_ended |= ends;
    if (ends)
        block_before_finalize();
}

/* clang-format off */
WRAP(Init, (int *argc, char ***argv), after_init(next(argc, argv)))
WRAP(Init_thread, (int *argc, char ***argv, int required, int *provided),
     after_init(next(argc, argv, required, provided)))
WRAP(Finalize, (void), (before_finalize(), next()))
WRAP(Abort, (uintptr_t group, int status), (block_before_abort(status), next(group, status)))
/* clang-format on */
