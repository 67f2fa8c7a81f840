/* world_calls.c - see world_calls.h. */
#include "mpi/world_calls.h"

#include "base/clock.h"
#include "mpi/intercept.h"

enum { NAP_NS = 1000000 };

static MPI_Comm world, self;
static bool seems_finalized;
static void (*on_finalize)(void); /* NULL until the world is replaced */

void world_calls_begin(MPI_Comm team, void (*finalize)(void))
{
    MPI_Comm_dup(team, &world);
    MPI_Comm_dup(MPI_COMM_SELF, &self);
    MPI_Comm_set_errhandler(world, MPI_ERRORS_ARE_FATAL);
    MPI_Comm_set_name(world, "MPI_COMM_WORLD");
    MPI_Comm_set_name(self, "MPI_COMM_SELF");
    program_replace_world(&world, &self);
    on_finalize = finalize;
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

/* Returns NULL unless the program has such a file open for writing. */
static MPI_File written_file(int index)
{
    int mode;
    MPI_File file = MPI_File_f2c(index + 1);
    return file && file != MPI_FILE_NULL && MPI_File_get_amode(file, &mode) == MPI_SUCCESS &&
                   !(mode & (MPI_MODE_RDONLY | MPI_MODE_SEQUENTIAL))
               ? file
               : NULL;
}

/* Not every file system offers a shared pointer, and the program may have made errors fatal. */
static int64_t shared_pointer(MPI_File file)
{
    MPI_Errhandler handler;
    MPI_Offset offset;
    if (MPI_File_get_errhandler(file, &handler) != MPI_SUCCESS)
        return -1;
    MPI_File_set_errhandler(file, MPI_ERRORS_RETURN);
    int code = MPI_File_get_position_shared(file, &offset);
    MPI_File_set_errhandler(file, handler);
    MPI_Errhandler_free(&handler);
    return code == MPI_SUCCESS ? offset : -1;
}

void world_calls_get_pointers(struct world_pointers *pointers)
{
    for (int i = 0; i < WORLD_FILES; i++) {
        MPI_File file = written_file(i);
        MPI_Offset offset;
        pointers->own[i] =
            file && MPI_File_get_position(file, &offset) == MPI_SUCCESS ? offset : -1;
        pointers->shared[i] = file ? shared_pointer(file) : -1;
    }
}

bool world_calls_set_pointers(const struct world_pointers *pointers)
{
    bool is_done = true;
    for (int i = 0; i < WORLD_FILES; i++) {
        MPI_File file = written_file(i);
        if (file && pointers->own[i] >= 0)
            is_done &= MPI_File_seek(file, pointers->own[i], MPI_SEEK_SET) == MPI_SUCCESS;
        if (file && pointers->shared[i] >= 0)
            is_done &= MPI_File_seek_shared(file, pointers->shared[i], MPI_SEEK_SET) == MPI_SUCCESS;
    }
    return is_done;
}

void world_calls_end(void)
{
    program_replace_world(NULL, NULL);
    on_finalize = NULL;
    seems_finalized = false;
    MPI_Finalize();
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
    on_finalize();
    seems_finalized = true;
    return MPI_SUCCESS;
}

/* clang-format off */
INTERCEPT(Finalize, (void), on_finalize ? seem_to_finalize() : next())
INTERCEPT(Finalized, (int *flag), seems_finalized ? (*flag = 1, MPI_SUCCESS) : next(flag))
/* clang-format on */
