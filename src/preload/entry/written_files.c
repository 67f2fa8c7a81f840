/* written_files.c - lists the files that the processes of a job step write.
 *
 * In a batch job the launcher keeps these outputs (doc/developers/outputs.md). Only two calls
 * change here. A shell or tee appends to a rank's log, where it would empty it in a restart. A
 * shell also gets the first version of an edited script, and a program that was built anew gives
 * way to its first version. The same wrappers serve restart_notes.h and appended_files.h.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "base/first_build.h"
#include "base/job_files.h"
#include "base/job_step.h"
#include "base/match.h"
#include "base/path_traits.h"
#include "preload/entry/appended_files.h"
#include "preload/entry/constructor.h"
#include "preload/entry/restart_notes.h"

/* A process that unpacks a data set must not write to the run directory for each file. */
enum { MOST_FILES = 1000, MOST_ENTRIES = 2000, SEEN_SLOTS = 1024 };

static char run[PATH_MAX], list_path[PATH_MAX]; /* list_path is "" outside of a batch job */
static bool may_open_log, has_first_scripts;
static atomic_uint seen[SEEN_SLOTS], entry_count;

/* System calls are made directly, since libonward-files wraps the C library and may hold its lock.
 */
static int open_directly(int directory, const char *path, int flags)
{
    return (int)syscall(SYS_openat, directory, path, flags | O_CLOEXEC, 0600);
}

static bool exists(const char *path)
{
    return syscall(SYS_faccessat, AT_FDCWD, path, F_OK) == 0;
}

static bool make_absolute(int directory, const char *given, char path[PATH_MAX])
{
    char link[32] = "/proc/self/cwd";
    if (directory != AT_FDCWD)
        snprintf(link, sizeof link, "/proc/self/fd/%d", directory);
    long length = *given == '/' ? 0 : syscall(SYS_readlinkat, AT_FDCWD, link, path, PATH_MAX);
    if (length < 0 || (size_t)length + strlen(given) + 2 > PATH_MAX)
        return false;
    strcat(strcpy(path + length, length > 0 ? "/" : ""), given);
    return true;
}

static unsigned hash_entry(char letter, const char *path)
{
    unsigned hash = (2166136261u ^ (unsigned char)letter) * 16777619u;
    for (; *path; path++)
        hash = (hash ^ (unsigned char)*path) * 16777619u;
    return hash;
}

static bool is_new(unsigned hash)
{
    return atomic_exchange(&seen[hash % SEEN_SLOTS], hash) != hash;
}

static bool is_in_memory_folder(const char *path)
{
    return begins_with(path, "/dev/shm/") && strchr(path + strlen("/dev/shm/"), '/');
}

static void add_entry(char letter, int directory, const char *given)
{
    char entry[1 + PATH_MAX], *path = entry + 1;
    if (!make_absolute(directory, given, path) || begins_with(path, run) ||
        (path_is(path, PATH_OF_KERNEL) && !is_in_memory_folder(path)) ||
        path_is(path, PATH_BYTECODE))
        return;
    entry[0] = entry_count < MOST_FILES ? letter : WRITTEN_AMONG;
    if (entry[0] == WRITTEN_AMONG)
        *strrchr(path, '/') = '\0';
    if (!is_new(hash_entry(entry[0], path)) || entry_count++ >= MOST_ENTRIES)
        return;
    int fd = open_directly(AT_FDCWD, list_path, O_WRONLY | O_CREAT | O_APPEND);
    if (fd < 0)
        return;
    syscall(SYS_write, fd, entry, strlen(entry) + 1);
    syscall(SYS_close, fd);
}

/* Returns the result of the wrapped call. */
static int note(int result, char letter, int directory, const char *path)
{
    int reason = errno;
    if (result >= 0 && letter && *list_path && entry_count < MOST_ENTRIES)
        add_entry(letter, directory, path);
    if (result >= 0 && letter == WRITTEN_TREE)
        restart_notes_after_rename(path);
    errno = reason;
    return result;
}

/* preload/files/step_logs.h describes the marks. */
static bool is_log(int directory, const char *path)
{
    char mark[PATH_MAX + NAME_MAX + 64];
    struct stat status = {.st_size = 0};
    const char *slash = strrchr(path, '/');
    int reason = errno, fd = open_directly(directory, path, O_PATH);
    int length = snprintf(mark, sizeof mark, "%s" JOB_FILES_FOLDER "/" JOB_FILES_LOGS "/%.200s",
                          run, slash ? slash + 1 : path);
    if (fd >= 0 && fstat(fd, &status) == 0 && status.st_size > 0)
        snprintf(mark + length, 32, ".%llu", (unsigned long long)status.st_ino);
    if (fd >= 0)
        syscall(SYS_close, fd);
    bool is_marked = exists(mark);
    errno = reason;
    return is_marked;
}

static int choose_flags(int directory, const char *path, int flags)
{
    if (directory == AT_FDCWD && path && *path != '/')
        restart_notes_resume();
    bool appends = may_open_log && (flags & O_TRUNC) && is_log(directory, path);
    return appends ? (flags & ~O_TRUNC) | O_APPEND : flags;
}

/* A shell reads the version of its script that the task began with
 * (preload/files/first_versions.h). */
static const char *choose_script(int directory, const char *path, int flags)
{
    static char link[2 * PATH_MAX]; /* A shell has one thread. */
    char name[32];
    if (!has_first_scripts || (flags & (O_ACCMODE | O_CREAT)) || !path)
        return path;
    int reason = errno, fd = open_directly(directory, path, O_PATH);
    int length =
        snprintf(link, PATH_MAX, "%.3900s" FIRST_VERSIONS_FOLDER "/" FIRST_VERSIONS_CHANGED, run);
    snprintf(name, sizeof name, "/proc/self/fd/%d", fd);
    long more = syscall(SYS_readlinkat, AT_FDCWD, name, link + length, PATH_MAX - 1);
    link[length + (more > 0 ? more : 0)] = '\0';
    if (fd >= 0)
        syscall(SYS_close, fd);
    bool is_kept = more > 0 && syscall(SYS_readlinkat, AT_FDCWD, link, name, sizeof name) > 0;
    errno = reason;
    return is_kept ? link : path;
}

static char choose_letter(int flags)
{
    bool writes = (flags & (O_ACCMODE | O_CREAT)) && !(flags & (O_PATH | O_DIRECTORY));
    return !writes ? '\0' : flags & O_APPEND ? WRITTEN_APPENDED : WRITTEN_FILE;
}

#define LIST(...) __VA_ARGS__
/* The label keeps a wrapper apart from the C library's inline functions. */
#define WRAPPER(type, name, parameters, ...)                                                       \
    __attribute__((visibility("default"))) type wrap_##name parameters __asm__(#name);             \
    type wrap_##name parameters                                                                    \
    {                                                                                              \
        static __typeof__(&wrap_##name) next;                                                      \
        if (!next)                                                                                 \
            *(void **)&next = dlsym(RTLD_NEXT, #name);                                             \
        __VA_ARGS__                                                                                \
    }

// clang-format off
#define OPEN(name, directory, parameters, arguments)                                               \
    WRAPPER(int, name, (LIST parameters, int flags, ...),                                          \
        va_list rest;                                                                              \
        va_start(rest, flags);                                                                     \
        int mode = (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, int) : 0;  \
        va_end(rest);                                                                              \
        path = choose_script(directory, path, flags);                                              \
        int fd = next(LIST arguments, choose_flags(directory, path, flags), mode);                 \
        appended_files_add(fd, choose_letter(flags) == WRITTEN_APPENDED);                          \
        return note(fd, choose_letter(flags), directory, path);)

#define FOPEN(name)                                                                                \
    WRAPPER(FILE *, name, (const char *path, const char *mode),                                    \
        path = restart_notes_before_open(path, mode);                                              \
        FILE *file = next(path, may_open_log && *mode == 'w' && is_log(AT_FDCWD, path) ? "a" : mode); \
        appended_files_add(file ? fileno(file) : -1, *mode == 'a');                                \
        if (file && strpbrk(mode, "wa+"))                                                          \
            note(0, *mode == 'a' ? WRITTEN_APPENDED : WRITTEN_FILE, AT_FDCWD, path);               \
        return file;)

#define MAKE(name, letter, directory, parameters, arguments)                                       \
    WRAPPER(int, name, parameters, return note(next arguments, letter, directory, path);)

OPEN(open, AT_FDCWD, (const char *path), (path))
OPEN(open64, AT_FDCWD, (const char *path), (path))
OPEN(openat, at, (int at, const char *path), (at, path))
OPEN(openat64, at, (int at, const char *path), (at, path))
FOPEN(fopen)
FOPEN(fopen64)
WRAPPER(int, fputs, (const char *text, FILE *file), restart_notes_before_print(text); return next(text, file);)
MAKE(creat, WRITTEN_FILE, AT_FDCWD, (const char *path, mode_t mode), (path, mode))
MAKE(creat64, WRITTEN_FILE, AT_FDCWD, (const char *path, mode_t mode), (path, mode))
MAKE(mkdir, WRITTEN_FILE, AT_FDCWD, (const char *path, mode_t mode), (path, mode))
MAKE(mkdirat, WRITTEN_FILE, at, (int at, const char *path, mode_t mode), (at, path, mode))
MAKE(link, WRITTEN_FILE, AT_FDCWD, (const char *old, const char *path), (old, path))
MAKE(linkat, WRITTEN_FILE, at, (int from, const char *old, int at, const char *path, int flags),
     (from, old, at, path, flags))
MAKE(symlink, WRITTEN_FILE, AT_FDCWD, (const char *old, const char *path), (old, path))
MAKE(symlinkat, WRITTEN_FILE, at, (const char *old, int at, const char *path), (old, at, path))
MAKE(rename, WRITTEN_TREE, AT_FDCWD, (const char *old, const char *path), (old, path))
MAKE(renameat, WRITTEN_TREE, at, (int from, const char *old, int at, const char *path),
     (from, old, at, path))
WRAPPER(int, renameat2, (int from, const char *old, int at, const char *path, unsigned flags),
    return note(next ? next(from, old, at, path, flags)
                     : (int)syscall(SYS_renameat2, from, old, at, path, flags), WRITTEN_TREE, at, path);)
// clang-format on

__attribute__((constructor)) static void find_list(int argc, char **argv)
{
    static const char *const log_openers[] = {"tee",  "sh",  "dash", "bash",    "zsh",
                                              "tcsh", "csh", "ksh",  "busybox", NULL};
    char program[PATH_MAX], host[HOST_NAME_MAX + 1] = "";
    const char *folder = getenv(JOB_STEP_VARIABLE);
    const char *number = folder ? strrchr(folder, '/') : NULL;
    long length = number ? number - folder - (long)strlen(JOB_STEP_FOLDER) : 0;
    if (length <= 0 || length > PATH_MAX - 2 * NAME_MAX)
        return;
    memcpy(run, folder, (size_t)length); /* with its last slash */
    bool is_shell = is_one_of(constructor_find_program(program), log_openers);
    first_build_enter(run, program, argv);
    has_first_scripts =
        is_shell &&
        exists(strcat(strcpy(program, run), FIRST_VERSIONS_FOLDER "/" FIRST_VERSIONS_CHANGED));
    strcat(strcpy(program, run), JOB_FILES_FOLDER "/");
    if (!exists(program) || gethostname(host, sizeof host - 1) != 0)
        return;
    strcat(strcat(strcpy(list_path, program), JOB_FILES_WRITTEN), host);
    const char *name = constructor_find_program(program);
    may_open_log = is_one_of(name, log_openers);
    if (*name)
        job_files_allow_compression(run, argc, argv);
}
