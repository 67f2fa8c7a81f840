/* opened_files.c - see opened_files.h. A wrapper may run in any thread or in a signal's handler, so
 * it takes no lock and allocates nothing. */
#define _GNU_SOURCE 1 /* O_PATH, O_TMPFILE */
#include "runtime/member/opened_files.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/match.h"
#include "base/path_traits.h"
#include "runtime/member/handle.h"
#include "runtime/member/libc_wrapper.h"
#include "store/inputs/content.h"
#include "store/inputs/read_files.h"
#include "store/inputs/unnamed_task.h"

enum { MOST_FILES = 4096, FILE_PATH_BYTES = 1024, LOOK_EVERY_NS = 100000000 };

struct opened {
    atomic_bool is_ready;
    int writable_fd; /* -1 if the program cannot write the file */
    struct stat status;
    char path[FILE_PATH_BYTES];
};

static struct opened files[MOST_FILES];
static atomic_uint file_count; /* Beyond MOST_FILES, the list lacks a file. */
static int64_t loaded_ns;
static _Atomic int64_t begun_ns = INT64_MAX; /* of the task; 0 if it needs no notes */
static _Thread_local bool is_ignored, was_wrapped, is_remembering;

static int64_t time_in_ns(struct timespec time)
{
    return (int64_t)time.tv_sec * 1000000000 + time.tv_nsec;
}

static int64_t time_of_day_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return time_in_ns(now);
}

__attribute__((constructor)) static void note_loading(void)
{
    loaded_ns = time_of_day_ns();
}

/* ---- the wrappers ---- */

static bool is_same_file(const struct stat *one, const struct stat *other)
{
    return one->st_ino == other->st_ino && one->st_dev == other->st_dev;
}

static bool is_remembered(const struct stat *status)
{
    for (unsigned i = 0; i < file_count && i < MOST_FILES; i++)
        if (files[i].is_ready && is_same_file(&files[i].status, status))
            return true;
    return false;
}

/* Links stay unresolved, since a user may point input.txt at another case. */
static bool make_absolute(int directory, const char *given, char path[FILE_PATH_BYTES])
{
    char link[32];
    ssize_t length = 0;
    snprintf(link, sizeof link, "/proc/self/fd/%d", directory);
    if (*given != '/')
        length = readlink(directory == AT_FDCWD ? "/proc/self/cwd" : link, path, FILE_PATH_BYTES);
    if (length < 0 || (size_t)length + strlen(given) + 2 > FILE_PATH_BYTES)
        return false;
    stpcpy(stpcpy(path + length, length > 1 ? "/" : ""), given);
    return true;
}

static bool is_of_system(const char *path)
{
    return begins_with(path, "/etc/") ||
           path_is(path, PATH_OF_KERNEL | PATH_SYSTEM_LIBRARY | PATH_OF_RUNTIME | PATH_CREDENTIALS |
                             PATH_OF_ONWARD);
}

static void remember(int fd, int directory, const char *given)
{
    char path[FILE_PATH_BYTES];
    struct stat status;
    int flags = fcntl(fd, F_GETFL);
    if ((flags & O_ACCMODE) == O_WRONLY || (flags & (O_APPEND | O_PATH)) ||
        fstat(fd, &status) != 0 || !S_ISREG(status.st_mode) || status.st_size == 0 ||
        time_in_ns(status.st_ctim) > begun_ns || is_remembered(&status))
        return;
    bool fits = make_absolute(directory, given, path);
    if (fits && is_of_system(path))
        return;
    unsigned index = atomic_fetch_add(&file_count, fits ? 1 : MOST_FILES + 1);
    if (!fits || index >= MOST_FILES)
        return;
    files[index].writable_fd = (flags & O_ACCMODE) == O_RDWR ? fd : -1;
    files[index].status = status;
    strcpy(files[index].path, path);
    files[index].is_ready = true;
}

/* A preloaded library may open a file inside of fstat, and so come here again. */
static int see(int fd, int directory, const char *path)
{
    int reason = errno;
    was_wrapped = true;
    if (fd >= 0 && path && begun_ns > 0 && !is_ignored && !is_remembering &&
        file_count <= MOST_FILES) {
        is_remembering = true;
        remember(fd, directory, path);
        is_remembering = false;
    }
    errno = reason;
    return fd;
}

static FILE *see_stream(FILE *stream, const char *path)
{
    see(stream ? fileno(stream) : -1, AT_FDCWD, path);
    return stream;
}

/* The parameters end with `path` and `flags`. */
#define LIST(...) __VA_ARGS__
#define OPENS(name, directory, parameters, ...)                                                    \
    LIBC_WRAPPER(int, name, LIST parameters, ...)                                                  \
    {                                                                                              \
        va_list arguments;                                                                         \
        va_start(arguments, flags);                                                                \
        bool has_mode = (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE;                     \
        mode_t mode = has_mode ? va_arg(arguments, mode_t) : 0;                                    \
        va_end(arguments);                                                                         \
        return see(LIBC(name)(__VA_ARGS__, flags, mode), directory, path);                         \
    }
#define OPENS_CHECKED(name, directory, parameters, ...)                                            \
    LIBC_WRAPPER(int, name, LIST parameters)                                                       \
    {                                                                                              \
        return see(LIBC(name)(__VA_ARGS__, flags), directory, path);                               \
    }
#define OPENS_STREAM(name, parameters, ...)                                                        \
    LIBC_WRAPPER(FILE *, name, LIST parameters)                                                    \
    {                                                                                              \
        return see_stream(LIBC(name)(__VA_ARGS__), path);                                          \
    }

/* clang-format off */
OPENS(open, AT_FDCWD, (const char *path, int flags), path)
OPENS(open64, AT_FDCWD, (const char *path, int flags), path)
OPENS(openat, at, (int at, const char *path, int flags), at, path)
OPENS(openat64, at, (int at, const char *path, int flags), at, path)
OPENS_CHECKED(__open_2, AT_FDCWD, (const char *path, int flags), path)
OPENS_CHECKED(__open64_2, AT_FDCWD, (const char *path, int flags), path)
OPENS_CHECKED(__openat_2, at, (int at, const char *path, int flags), at, path)
OPENS_CHECKED(__openat64_2, at, (int at, const char *path, int flags), at, path)
OPENS_STREAM(fopen, (const char *path, const char *mode), path, mode)
OPENS_STREAM(fopen64, (const char *path, const char *mode), path, mode)
OPENS_STREAM(freopen, (const char *path, const char *mode, FILE *stream), path, mode, stream)
OPENS_STREAM(freopen64, (const char *path, const char *mode, FILE *stream), path, mode, stream)
/* clang-format on */

/* ---- the notes ---- */

void opened_files_ignore(bool ignores)
{
    is_ignored = ignores;
}

/* The probe calls fopen as the program and its libraries find it. No file has an empty name. */
static bool are_wrappers_used(void)
{
    FILE *(*found)(const char *, const char *);
    *(void **)&found = dlsym(RTLD_DEFAULT, "fopen");
    was_wrapped = false;
    return found && !found("", "r") && was_wrapped;
}

/* The members of onward's own verbs know their inputs. */
static void begin_notes(const struct onward *ow)
{
    bool is_wanted =
        unnamed_task_has_name(ow->options.task) && !task_kind_named(ow->options.program)->member;
    begun_ns = is_wanted ? read_files_begin(ow->run.path, loaded_ns, time_of_day_ns()) : 0;
    if (is_wanted && !are_wrappers_used())
        read_files_note_unknown(ow->run.path, "its program is not linked with libonward directly");
}

static bool is_as_opened(const struct opened *file, struct stat *now)
{
    return stat(file->path, now) == 0 && is_same_file(&file->status, now) &&
           content_time(now) == content_time(&file->status);
}

/* Fortran and HDF5 open inputs and outputs alike. Such a file is an output if it changes in place
 * before the program is seen to have closed it. */
static void look_at_writable(const char *run, struct opened *file)
{
    struct stat now = {.st_ino = 0};
    bool is_open = fstat(file->writable_fd, &now) == 0 && is_same_file(&file->status, &now);
    now.st_ino = 0;
    bool is_output = !is_as_opened(file, &now) && is_same_file(&file->status, &now);
    if (is_output)
        read_files_note_output(run, file->path);
    if (is_output || !is_open)
        file->writable_fd = -1;
}

static bool is_below(const char *path, const char *folder)
{
    return folder && *folder && begins_with(path, folder) && path[strlen(folder)] == '/';
}

/* A site changes MPI's settings for good reasons, and a later mpirun may get the same PID and so
 * the same session files. MPI's own folders lie beside the one of its library. */
static bool is_of_mpi(const char *path)
{
    char prefix[PATH_MAX];
    Dl_info library;
    const char *session = getenv("PMIX_SERVER_TMPDIR"), *common = getenv("PMIX_SYSTEM_TMPDIR");
    if (is_below(path, session) && common && strcmp(session, common) != 0)
        return true;
    if (!dladdr(dlsym(RTLD_DEFAULT, "opal_init"), &library))
        return false;
    snprintf(prefix, sizeof prefix, "%s", library.dli_fname);
    if (!is_below(path, dirname(dirname(prefix))))
        return false;
    path += strlen(prefix);
    return begins_with(path, "/etc/") || begins_with(path, "/share/openmpi/");
}

static void note_new(const char *run, struct opened *file)
{
    struct stat now;
    if (time_in_ns(file->status.st_ctim) <= begun_ns && !is_below(file->path, run) &&
        !is_of_mpi(file->path))
        read_files_note(run, file->path, is_as_opened(file, &now));
    else
        file->writable_fd = -1;
}

void opened_files_note(const struct onward *ow)
{
    static bool has_begun;
    static unsigned noted_count;
    static int64_t next_look_ns;
    if (!has_begun)
        begin_notes(ow);
    has_begun = true;
    if (begun_ns == 0 || (noted_count == file_count && clock_ns() < next_look_ns))
        return;
    next_look_ns = clock_ns() + LOOK_EVERY_NS;
    is_ignored = true;
    for (; noted_count < MOST_FILES && files[noted_count].is_ready; noted_count++)
        note_new(ow->run.path, &files[noted_count]);
    is_ignored = false;
    for (unsigned i = 0; i < noted_count; i++)
        if (files[i].writable_fd >= 0)
            look_at_writable(ow->run.path, &files[i]);
    if (file_count > MOST_FILES) {
        read_files_note_unknown(ow->run.path, "it has read too many files, or a very long path");
        begun_ns = 0;
    }
}
