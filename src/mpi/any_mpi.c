/* any_mpi.c - see any_mpi.h. */
#include "mpi/any_mpi.h"

#include <pthread.h>

#include "files/call.h"

typedef uintptr_t handle;

/* Both families have these numbers. */
enum { MODE_SEQUENTIAL = 256, SEEK_FROM_START = 600 };
/* The handles of MPICH's ABI, which Intel MPI, Cray MPI and MVAPICH share. */
enum { MPICH_WORLD = 0x44000000, MPICH_LONG_LONG = 0x4c000809, MPICH_MAX = 0x58000001 };

static struct {
    handle world, long_long, max;
    bool has_begun, has_ended;
    pthread_mutex_t mutex; /* of the files */
    void *files[ANY_MPI_FILES];
    bool has_more_files;
} mpi = {.mutex = PTHREAD_MUTEX_INITIALIZER};

/* Gives MPI's own function, past any profiler. */
#define OWN(name, ...) ((int (*)(__VA_ARGS__))(handle)dlsym(RTLD_DEFAULT, "PMPI_" #name))

bool any_mpi_open(int *rank, int *ranks)
{
    if (dlsym(RTLD_DEFAULT, "MPIR_Dup_fn")) {
        mpi.world = MPICH_WORLD;
        mpi.long_long = MPICH_LONG_LONG;
        mpi.max = MPICH_MAX;
    } else {
        mpi.world = (handle)dlsym(RTLD_DEFAULT, "ompi_mpi_comm_world");
        mpi.long_long = (handle)dlsym(RTLD_DEFAULT, "ompi_mpi_long_long_int");
        mpi.max = (handle)dlsym(RTLD_DEFAULT, "ompi_mpi_op_max");
    }
    return mpi.world && mpi.long_long && mpi.max &&
           OWN(Comm_rank, handle, int *)(mpi.world, rank) == 0 &&
           OWN(Comm_size, handle, int *)(mpi.world, ranks) == 0;
}

bool any_mpi_agree(long long number)
{
    long long own[] = {number, -number}, range[2];
    return OWN(Allreduce, const void *, void *, int, handle, handle,
               handle)(own, range, 2, mpi.long_long, mpi.max, mpi.world) == 0 &&
           range[0] == -range[1];
}

bool any_mpi_get_pointers(struct any_mpi_pointers *pointers)
{
    bool is_done = !mpi.has_more_files;
    for (int i = 0; i < ANY_MPI_FILES; i++) {
        long long offset = -1;
        if (mpi.files[i])
            is_done &= OWN(File_get_position, void *, long long *)(mpi.files[i], &offset) == 0;
        pointers->offsets[i] = offset;
    }
    return is_done;
}

bool any_mpi_set_pointers(const struct any_mpi_pointers *pointers)
{
    bool is_done = true;
    for (int i = 0; i < ANY_MPI_FILES; i++)
        if (mpi.files[i] && pointers->offsets[i] >= 0)
            is_done &= OWN(File_seek, void *, long long, int)(mpi.files[i], pointers->offsets[i],
                                                              SEEK_FROM_START) == 0;
    return is_done;
}

/* Below a profiler, both names of a function come here. So all that follows may be called twice. */

static int after_init(int code)
{
    bool begins = code == 0 && !mpi.has_begun;
    mpi.has_begun |= begins;
    if (begins)
        block_after_init();
    return code;
}

static void before_finalize(void)
{
    bool ends = mpi.has_begun && !mpi.has_ended;
    mpi.has_ended |= ends;
    if (ends)
        block_before_finalize();
}

static int find_file(const void *file)
{
    int index = ANY_MPI_FILES - 1;
    while (index >= 0 && mpi.files[index] != file)
        index--;
    return index;
}

static int after_open(int code, int mode, void *const *file)
{
    pthread_mutex_lock(&mpi.mutex);
    if (code == 0 && !(mode & MODE_SEQUENTIAL) && find_file(*file) < 0) {
        int index = find_file(NULL);
        mpi.has_more_files |= index < 0;
        if (index >= 0)
            mpi.files[index] = *file;
    }
    pthread_mutex_unlock(&mpi.mutex);
    return code;
}

static void before_close(void *const *file)
{
    pthread_mutex_lock(&mpi.mutex);
    int index = file ? find_file(*file) : -1;
    if (index >= 0)
        mpi.files[index] = NULL;
    pthread_mutex_unlock(&mpi.mutex);
}

/* clang-format off */
/* `result` may call the wrapped function as `next`. */
#define WRAP_ONE(name, parameters, result) \
    WRAPPER(int, name, LIST parameters) { int (*next) parameters = &NEXT(name); return result; }
#define WRAP(name, parameters, result) \
    WRAP_ONE(MPI_##name, parameters, result) WRAP_ONE(PMPI_##name, parameters, result)
/* None of these functions has more than five parameters. */
#define WRAP_SHARED(name) WRAP(File_##name, (handle a, handle b, handle c, handle d, handle e), \
                               (block_uses_shared_pointer(), next(a, b, c, d, e)))

WRAP(Init, (int *argc, char ***argv), after_init(next(argc, argv)))
WRAP(Init_thread, (int *argc, char ***argv, int required, int *provided),
     after_init(next(argc, argv, required, provided)))
WRAP(Finalize, (void), (before_finalize(), next()))
WRAP(Abort, (handle group, int status), (block_before_abort(status), next(group, status)))
WRAP(File_open, (handle group, const char *name, int mode, handle info, void **file),
     after_open(next(group, name, mode, info, file), mode, file))
WRAP(File_close, (void **file), (before_close(file), next(file)))
WRAP_SHARED(write_shared) WRAP_SHARED(iwrite_shared) WRAP_SHARED(write_ordered) WRAP_SHARED(write_ordered_begin)
WRAP_SHARED(read_shared) WRAP_SHARED(iread_shared) WRAP_SHARED(read_ordered) WRAP_SHARED(read_ordered_begin)
WRAP_SHARED(write_shared_c) WRAP_SHARED(iwrite_shared_c) WRAP_SHARED(write_ordered_c) WRAP_SHARED(write_ordered_begin_c)
WRAP_SHARED(read_shared_c) WRAP_SHARED(iread_shared_c) WRAP_SHARED(read_ordered_c) WRAP_SHARED(read_ordered_begin_c)
    /* clang-format on */
