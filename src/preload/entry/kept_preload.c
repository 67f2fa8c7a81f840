/* kept_preload.c - keeps this library in the LD_PRELOAD of a job step's programs.
 *
 * XALT empties that variable in each Python, torchrun among them, and a wrapper may set it to an
 * allocator. So a program that gets another value gets this library, too. A program without the
 * variable is left alone, which gives the user a way out. A child of vfork runs these wrappers, so
 * they allocate on the stack. */
#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <spawn.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/job_step.h"
#include "base/match.h"

#define PRELOAD "LD_PRELOAD="

enum { MOST_VARIABLES = 4096, PAIR_BYTES = 2 * PATH_MAX };

static const char *library; /* NULL: the process belongs to no job step */

static struct {
    int (*execve)(const char *, char *const *, char *const *);
    int (*execvpe)(const char *, char *const *, char *const *);
    __typeof__(posix_spawn) *posix_spawn, *posix_spawnp;
} next;

/* Another library's constructor may execute a program before this library's has run. */
static bool find_next(void)
{
    if (!next.posix_spawnp) {
        *(void **)&next.execve = dlsym(RTLD_NEXT, "execve");
        *(void **)&next.execvpe = dlsym(RTLD_NEXT, "execvpe");
        *(void **)&next.posix_spawn = dlsym(RTLD_NEXT, "posix_spawn");
        *(void **)&next.posix_spawnp = dlsym(RTLD_NEXT, "posix_spawnp");
    }
    return next.execve && next.execvpe && next.posix_spawn && next.posix_spawnp;
}

static bool lacks_library(const char *pair)
{
    return begins_with(pair, PRELOAD) && !strstr(pair, "/libonward-entry.") &&
           strlen(pair) + strlen(library) + 2 <= PAIR_BYTES;
}

/* Returns the number of variables if their LD_PRELOAD needs this library, and else 0. */
static size_t count_if_lacking(char *const *given)
{
    bool is_of_step = false, lacks = false;
    size_t count = 0;
    for (; library && given && given[count]; count++) {
        is_of_step |= begins_with(given[count], JOB_STEP_VARIABLE "=");
        lacks |= lacks_library(given[count]);
    }
    return is_of_step && lacks && count <= MOST_VARIABLES ? count : 0;
}

/* The user's libraries come first, as a sanitizer demands. */
static char *const *mend(char *const *given, size_t count, char **list, char *pair)
{
    for (size_t i = 0; i < count; i++) {
        list[i] = lacks_library(given[i]) ? pair : given[i];
        if (list[i] == pair)
            stpcpy(stpcpy(stpcpy(pair, given[i]), given[i][strlen(PRELOAD)] ? ":" : ""), library);
    }
    list[count] = NULL;
    return count > 0 ? list : given;
}

#define LIST(...) __VA_ARGS__
#define EXECUTES(name, failure, parameters, ...)                                                   \
    __attribute__((visibility("default"))) int name(LIST parameters, char *const words[],          \
                                                    char *const given[])                           \
    {                                                                                              \
        size_t count = count_if_lacking(given);                                                    \
        char *list[count + 1], pair[count > 0 ? PAIR_BYTES : 1];                                   \
        return find_next() ? next.name(__VA_ARGS__, words, mend(given, count, list, pair))         \
                           : (errno = ENOSYS, failure);                                            \
    }
#define SPAWNS(name)                                                                               \
    EXECUTES(name, ENOSYS,                                                                         \
             (pid_t * pid, const char *path, const posix_spawn_file_actions_t *actions,            \
              const posix_spawnattr_t *how),                                                       \
             pid, path, actions, how)

/* clang-format off */
EXECUTES(execve, -1, (const char *path), path)
EXECUTES(execvpe, -1, (const char *path), path)
SPAWNS(posix_spawn)
SPAWNS(posix_spawnp)

__attribute__((visibility("default"))) int execv(const char *path, char *const words[])
/* clang-format on */
{
    return execve(path, words, environ);
}

__attribute__((visibility("default"))) int execvp(const char *path, char *const words[])
{
    return execvpe(path, words, environ);
}

__attribute__((constructor)) static void find_library(void)
{
    Dl_info info;
    if (find_next() && getenv(JOB_STEP_VARIABLE) && dladdr(&library, &info))
        library = info.dli_fname;
}
