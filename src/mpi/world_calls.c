/* world_calls.c - see world_calls.h. */
#include "mpi/world_calls.h"

#include "base/clock.h"
#include "mpi/intercept.h"

enum { NAP_NS = 1000000 };

static MPI_Comm world, self;
static bool has_opened, is_replaced, seems_finalized;

void world_calls_begin(MPI_Comm team)
{
    MPI_Comm_dup(team, &world);
    MPI_Comm_dup(MPI_COMM_SELF, &self);
    MPI_Comm_set_errhandler(world, MPI_ERRORS_ARE_FATAL);
    MPI_Comm_set_name(world, "MPI_COMM_WORLD");
    MPI_Comm_set_name(self, "MPI_COMM_SELF");
    program_replace_world(&world, &self);
    is_replaced = true;
}

/* One rank may write results for long, so the others sleep. --hang bounds the wait. */
bool world_calls_agree(long long number)
{
    long long range[] = {number, -number};
    MPI_Request request;
    int is_done = 0;
    MPI_Iallreduce(MPI_IN_PLACE, range, 2, MPI_LONG_LONG, MPI_MAX, world, &request);
    while (MPI_Test(&request, &is_done, MPI_STATUS_IGNORE) == MPI_SUCCESS && !is_done)
        sleep_ns(NAP_NS);
    return range[0] == -range[1];
}

void world_calls_end(void)
{
    program_replace_world(NULL, NULL);
    is_replaced = seems_finalized = false;
    MPI_Finalize();
}

/* Below a profiler, both names of MPI_Init come here. */
static int open_once(int code)
{
    bool opens = code == MPI_SUCCESS && !has_opened;
    has_opened |= opens;
    if (opens)
        world_open();
    return code;
}

/* Libraries clean up when the attributes of MPI_COMM_SELF are deleted, and may still communicate.
 */
static int seem_to_finalize(void)
{
    MPI_Comm ending = self;
    if (seems_finalized)
        return MPI_ERR_OTHER;
    MPI_Comm_free(&ending);
    self = MPI_COMM_SELF;
    world_finalize();
    seems_finalized = true;
    return MPI_SUCCESS;
}

/* clang-format off */
INTERCEPT(Init, (int *argc, char ***argv), open_once(next(argc, argv)))
INTERCEPT(Init_thread, (int *argc, char ***argv, int required, int *provided),
          open_once(next(argc, argv, required, provided)))
INTERCEPT(Finalize, (void), is_replaced ? seem_to_finalize() : next())
INTERCEPT(Finalized, (int *flag), seems_finalized ? (*flag = 1, MPI_SUCCESS) : next(flag))
/* clang-format on */
