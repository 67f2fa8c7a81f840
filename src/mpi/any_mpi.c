/* any_mpi.c - see any_mpi.h. */
#include "mpi/any_mpi.h"

#include <dirent.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "preload/files/call.h"

typedef uintptr_t handle;

/* Both families have these numbers. */
enum { MODE_SEQUENTIAL = 256, SEEK_FROM_START = 600 };
/* The handles of MPICH's ABI, which Intel MPI, Cray MPI and MVAPICH share. */
enum { MPICH_WORLD = 0x44000000, MPICH_LONG_LONG = 0x4c000809, MPICH_MAX = 0x58000001 };

static struct {
    handle world, long_long, max;
    pthread_mutex_t mutex; /* of the files */
    struct open_file {
        void *file;
        char *name;     /* NULL without memory */
        handle group;   /* a duplicate of the file's communicator, which the program may free */
        bool is_shared; /* The shared pointer is in use. Asking for it makes a hidden file. */
    } files[ANY_MPI_FILES];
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

static bool find_most(handle group, const long long *own, long long *most, int count)
{
    return OWN(Allreduce, const void *, void *, int, handle, handle,
               handle)(own, most, count, mpi.long_long, mpi.max, group) == 0;
}

bool any_mpi_agree(long long number)
{
    long long own[] = {number, -number}, range[2];
    return find_most(mpi.world, own, range, 2) && range[0] == -range[1];
}

void any_mpi_finalize(void)
{
    OWN(Finalize, void)();
}

bool any_mpi_get_pointers(struct any_mpi_pointers *pointers)
{
    bool is_done = !mpi.has_more_files;
    for (int i = 0; i < ANY_MPI_FILES; i++) {
        const struct open_file *each = &mpi.files[i];
        long long own = -1, shared = -1;
        if (each->file)
            is_done &= OWN(File_get_position, void *, long long *)(each->file, &own) == 0;
        if (each->is_shared)
            is_done &= OWN(File_get_position_shared, void *, long long *)(each->file, &shared) == 0;
        pointers->own[i] = own;
        pointers->shared[i] = shared;
    }
    return is_done;
}

/* All ranks of a file have to set its shared pointer, although only some may have used it. Files
 * take their places from the end, so this is the order of their opening. */
bool any_mpi_set_pointers(const struct any_mpi_pointers *pointers)
{
    bool is_done = true;
    for (int i = ANY_MPI_FILES - 1; i >= 0; i--) {
        struct open_file *each = &mpi.files[i];
        long long stored = pointers->shared[i], shared = -1;
        if (!each->file)
            continue;
        if (pointers->own[i] >= 0)
            is_done &= OWN(File_seek, void *, long long, int)(each->file, pointers->own[i],
                                                              SEEK_FROM_START) == 0;
        is_done &= find_most(each->group, &stored, &shared, 1);
        each->is_shared |= shared >= 0;
        if (shared >= 0)
            is_done &= OWN(File_seek_shared, void *, long long, int)(each->file, shared,
                                                                     SEEK_FROM_START) == 0;
    }
    return is_done;
}

/* Below a profiler, both names of a function come here. So all that follows may be called twice. */

/* The caller holds the mutex. NULL finds a free place. */
static struct open_file *find_file(const void *file)
{
    for (int i = ANY_MPI_FILES - 1; i >= 0; i--)
        if (mpi.files[i].file == file)
            return &mpi.files[i];
    return NULL;
}

static struct open_file read_file(const void *file)
{
    pthread_mutex_lock(&mpi.mutex);
    const struct open_file *found = file ? find_file(file) : NULL;
    struct open_file copy = found ? *found : (struct open_file){.file = NULL};
    pthread_mutex_unlock(&mpi.mutex);
    return copy;
}

static int after_open(int code, handle group, const char *name, int mode, void *const *file)
{
    handle duplicate = 0;
    if (code != 0 || !mpi.world || (mode & MODE_SEQUENTIAL) || read_file(*file).file)
        return code;
    code = OWN(Comm_dup, handle, handle *)(group, &duplicate);
    pthread_mutex_lock(&mpi.mutex);
    struct open_file *place = find_file(NULL);
    mpi.has_more_files |= !place;
    if (place && code == 0)
        *place = (struct open_file){.file = *file, .name = strdup(name), .group = duplicate};
    pthread_mutex_unlock(&mpi.mutex);
    return code;
}

/* MPICH keeps a shared pointer in a hidden file, and removes only that of the last start. */
static void remove_pointer_files(char *name)
{
    char prefix[NAME_MAX + 1], *slash = strrchr(name, '/');
    snprintf(prefix, sizeof prefix, ".%.200s.shfp.", slash ? slash + 1 : name);
    if (slash)
        slash[1] = '\0';
    DIR *folder = opendir(slash ? name : ".");
    for (const struct dirent *entry; folder && (entry = readdir(folder));)
        if (!strncmp(entry->d_name, prefix, strlen(prefix)))
            unlinkat(dirfd(folder), entry->d_name, 0);
    if (folder)
        closedir(folder);
}

static int close_file(int (*next)(void **), void **file)
{
    int rank = -1;
    struct open_file closed = read_file(file ? *file : NULL);
    if (!closed.file)
        return next(file);
    pthread_mutex_lock(&mpi.mutex);
    *find_file(closed.file) = (struct open_file){.file = NULL};
    pthread_mutex_unlock(&mpi.mutex);
    int code = next(file);
    OWN(Comm_rank, handle, int *)(closed.group, &rank);
    if (code == 0 && rank == 0 && closed.is_shared && closed.name)
        remove_pointer_files(closed.name);
    free(closed.name);
    OWN(Comm_free, handle *)(&closed.group);
    return code;
}

static void note_shared(const void *file)
{
    pthread_mutex_lock(&mpi.mutex);
    struct open_file *found = file ? find_file(file) : NULL;
    if (found)
        found->is_shared = true;
    pthread_mutex_unlock(&mpi.mutex);
}

/* clang-format off */
/* None of these functions has more than five parameters. */
#define WRAP_SHARED(name) WRAP(File_##name, (void *a, handle b, handle c, handle d, handle e), \
                               (note_shared(a), next(a, b, c, d, e)))

WRAP(File_open, (handle group, const char *name, int mode, handle info, void **file),
     after_open(next(group, name, mode, info, file), group, name, mode, file))
WRAP(File_close, (void **file), close_file(next, file))
WRAP_SHARED(seek_shared)
WRAP_SHARED(write_shared) WRAP_SHARED(iwrite_shared) WRAP_SHARED(write_ordered) WRAP_SHARED(write_ordered_begin)
WRAP_SHARED(read_shared) WRAP_SHARED(iread_shared) WRAP_SHARED(read_ordered) WRAP_SHARED(read_ordered_begin)
WRAP_SHARED(write_shared_c) WRAP_SHARED(iwrite_shared_c) WRAP_SHARED(write_ordered_c) WRAP_SHARED(write_ordered_begin_c)
WRAP_SHARED(read_shared_c) WRAP_SHARED(iread_shared_c) WRAP_SHARED(read_ordered_c) WRAP_SHARED(read_ordered_begin_c)
    /* clang-format on */
