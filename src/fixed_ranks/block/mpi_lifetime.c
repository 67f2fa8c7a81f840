/* mpi_lifetime.c - see mpi_lifetime.h. */
#include "fixed_ranks/block/mpi_lifetime.h"

#include <stdlib.h>

#include "base/say.h"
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

/* The linker leaves MPI out if this library has all the calls that the program makes. */
static int lack_mpi(void)
{
    say("MPI_Init: the program is not linked with MPI: expected another call of MPI in it, or "
        "-Wl,--no-as-needed");
    exit(EXIT_USAGE);
}

static void before_finalize(void)
{
    bool ends = has_begun && !has_ended;
    has_ended |= ends;
    if (ends)
        block_before_finalize();
}

/* clang-format off */
WRAP(Init, (int *argc, char ***argv), next ? after_init(next(argc, argv)) : lack_mpi())
WRAP(Init_thread, (int *argc, char ***argv, int required, int *provided),
     next ? after_init(next(argc, argv, required, provided)) : lack_mpi())
WRAP(Finalize, (void), (before_finalize(), next()))
WRAP(Abort, (uintptr_t group, int status), (block_before_abort(status), next(group, status)))
/* clang-format on */
