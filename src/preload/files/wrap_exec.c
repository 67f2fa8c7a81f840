/* wrap_exec.c - wrappers of the functions that execute a program, or change the environment. The
 * libraries of the block have them too, and give libonward-files to the programs.
 *
 * An executed program gets this library by LD_PRELOAD, and the rank's address by ONWARD_FOLLOW. The
 * library takes both out of the environment again before the program begins. A child of vfork runs
 * these wrappers, so they allocate on the stack. */
#include <elf.h>
#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/job_files.h"
#include "base/match.h"
#include "base/path_traits.h"
#include "preload/files/call.h"
#include "preload/files/children.h"
#include "preload/files/doubts.h"
#include "preload/files/family.h"
#include "preload/files/files.h"
#include "preload/files/first_inputs.h"
#include "preload/files/follow.h"
#include "preload/files/stamps.h"

#define PRELOAD "LD_PRELOAD="
#define FOLLOW "ONWARD_FOLLOW="

enum { HEAD_BYTES = 4096, ADDRESS_BYTES = 80, CANNOT_EXECUTE = 126 };

static char library[PATH_MAX];

struct launch {
    char found[PATH_MAX]; /* in PATH */
    struct call call;
    const char *path;
    char preload[2 * PATH_MAX], address[ADDRESS_BYTES];
};

static bool is_on(void)
{
    return call_is_watched() && files.progress->fd >= 0 && *library;
}

/* The first letter says whether the program would do harm if it ran unfollowed. */
static void name_address(char *address)
{
    snprintf(address, ADDRESS_BYTES, FOLLOW "%c/proc/%ld/fd/%d",
             files.progress->phase >= FILES_REPEATED_SETUP ? 's' : 'r',
             (long)files.progress->rank.pid, files.progress->fd);
}

/* A static program loads no library, and a program in Go makes its own system calls. */
static bool can_follow(const char *path)
{
    char head[HEAD_BYTES];
    Elf64_Ehdr file;
    Elf64_Phdr part;
    files_suspended++;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    files_suspended--;
    ssize_t size = fd >= 0 ? read(fd, head, sizeof head) : 0;
    if (fd >= 0)
        close(fd);
    if (size < (ssize_t)sizeof file || memcmp(head, ELFMAG, SELFMAG) != 0)
        return true;
    memcpy(&file, head, sizeof file);
    if (head[EI_CLASS] != ELFCLASS64 || memmem(head, (size_t)size, "\4\0\0\0Go\0\0", 8))
        return false;
    for (size_t i = 0; i < file.e_phnum; i++) {
        size_t at = file.e_phoff + i * sizeof part;
        if (at > (size_t)size || (size_t)size - at < sizeof part)
            return true;
        memcpy(&part, head + at, sizeof part);
        if (part.p_type == PT_INTERP)
            return true;
    }
    return false;
}

static const char *search(const char *name, char *path)
{
    for (const char *at = getenv("PATH"); at && *at; at += strcspn(at, ":"), at += *at == ':')
        if (path_format(path, "%.*s/%s", (int)strcspn(at, ":"), at, name) && !access(path, X_OK))
            return path;
    return name;
}

/* A program may find its home by the name under which it was called, as a virtual Python does. */
static bool is_same_file(const char *path, const char *other)
{
    struct stat one, two;
    files_suspended++;
    bool is_same = stat(path, &one) == 0 && stat(other, &two) == 0 && one.st_ino == two.st_ino;
    files_suspended--;
    return is_same;
}

static size_t count_words(char *const *words)
{
    size_t count = 0;
    while (words && words[count])
        count++;
    return count;
}

/* The arrival checks what such a program has done in a repeated setup. */
static void tell_unfollowed(const char *program)
{
    static const char reason[] =
        "is a static program or one in Go, so onward cannot follow its files: "
        "a restart does not undo its work, and a repeated setup runs it again";
    family_warn(program, reason);
    if (files.progress->phase >= FILES_REPEATED_SETUP)
        files.progress->has_run_unfollowed = true;
    if (files.progress->repeats_steps)
        doubts_mark(program, reason);
}

/* Sets launch->path, and returns the program's environment. `list` has room for three more. */
static char *const *prepare(struct launch *launch, const char *path, bool searches,
                            char *const *given, char **list)
{
    const char *users = "", *file = launch->path = path;
    size_t count = 0;
    if (!is_on() || !path)
        return given;
    if (searches && !strchr(path, '/'))
        file = search(path, launch->found);
    if ((!searches || strchr(file, '/')) &&
        call_begin(&launch->call, INTENT_LOOK, AT_FDCWD, file, 0) && launch->call.is_followed &&
        launch->call.path != file && !strstr(launch->call.path, "/" FIRST_VERSIONS_FOLDER "/") &&
        !is_same_file(file, launch->call.path))
        file = launch->path = launch->call.path;
    if (!can_follow(file)) {
        /* Libraries run ldconfig and their own helpers, which leave the script's files alone. */
        if (!path_is(file, PATH_INSTALLED) && !begins_with(path_name(file), "ldconfig"))
            tell_unfollowed(file);
        return given;
    }
    for (size_t i = 0; given && given[i]; i++)
        if (begins_with(given[i], PRELOAD))
            users = given[i] + strlen(PRELOAD);
        else if (!begins_with(given[i], FOLLOW))
            list[count++] = given[i];
    snprintf(launch->preload, sizeof launch->preload, PRELOAD "%.4000s%s%s", users,
             *users ? ":" : "", library);
    name_address(launch->address);
    list[count++] = launch->preload;
    list[count++] = launch->address;
    list[count] = NULL;
    return list;
}

/* The next program holds the files again that it inherits. A child of vfork holds none. */
static void leave_files(void)
{
    if (!call_is_watched() || getpid() != files.pid)
        return;
    files_lock();
    if (!files_are_repeated())
        stamps_leave_all(NULL);
    files_unlock();
}

#define EXECUTES(name, searches, ends, parameters, ...)                                            \
    WRAPPER(int, name, LIST parameters, char *const *words, char *const *given)                    \
    {                                                                                              \
        struct launch launch;                                                                      \
        char *list[count_words(given) + 3];                                                        \
        char *const *variables = prepare(&launch, path, searches, given, list);                    \
        if (ends)                                                                                  \
            leave_files();                                                                         \
        return NEXT(name)(__VA_ARGS__, words, variables);                                          \
    }

/* clang-format off */
EXECUTES(execve, false, true, (const char *path), launch.path)
EXECUTES(execvpe, true, true, (const char *path), launch.path)
EXECUTES(posix_spawn, false, false, (pid_t *pid, const char *path, const void *actions, const void *how),
         pid, launch.path, actions, how)
EXECUTES(posix_spawnp, true, false, (pid_t *pid, const char *path, const void *actions, const void *how),
         pid, launch.path, actions, how)
SAME_AS(int, execv, (const char *path, char *const *words), wrap_execve(path, words, environ))
SAME_AS(int, execvp, (const char *path, char *const *words), wrap_execvpe(path, words, environ))
/* clang-format on */

#define EXECUTES_LIST(name, function, variables)                                                   \
    __attribute__((visibility("default"))) int wrap_##name(const char *path, char *first,          \
                                                           ...) __asm__(#name);                    \
    int wrap_##name(const char *path, char *first, ...)                                            \
    {                                                                                              \
        va_list arguments;                                                                         \
        size_t count = 1;                                                                          \
        va_start(arguments, first);                                                                \
        for (char *word = first; word; word = va_arg(arguments, char *))                           \
            count++;                                                                               \
        va_end(arguments);                                                                         \
        char *words[count];                                                                        \
        va_start(arguments, first);                                                                \
        for (size_t i = 0; i < count; i++)                                                         \
            words[i] = i == 0 ? first : va_arg(arguments, char *);                                 \
        int result = function(path, words, variables);                                             \
        va_end(arguments);                                                                         \
        return result;                                                                             \
    }

/* clang-format off */
EXECUTES_LIST(execl, wrap_execve, environ)
EXECUTES_LIST(execlp, wrap_execvpe, environ)
EXECUTES_LIST(execle, wrap_execve, va_arg(arguments, char **))
/* clang-format on */

static char *quote(char *at, const char *text)
{
    for (*at++ = '\''; *text; text++)
        at = *text == '\'' ? stpcpy(at, "'\\''") : mempcpy(at, text, 1);
    return stpcpy(at, "'");
}

/* system and popen start a shell without a call of a wrapper. That shell starts a followed one. */
static char *through_followed_shell(const char *command)
{
    char address[ADDRESS_BYTES];
    char *line = malloc(4 * (strlen(command) + strlen(library)) + 256);
    if (!line)
        return NULL;
    name_address(address);
    char *at =
        line + sprintf(line, "export %s " PRELOAD "\"${LD_PRELOAD:+$LD_PRELOAD:}\"", address);
    stpcpy(quote(stpcpy(quote(at, library), "; exec /bin/sh -c "), command), " sh");
    return line;
}

WRAPPER(int, system, const char *command)
{
    if (!is_on() || !command)
        return NEXT(system)(command);
    char *line = through_followed_shell(command);
    int status = line ? NEXT(system)(line) : -1;
    free(line);
    return status;
}

WRAPPER(FILE *, popen, const char *command, const char *mode)
{
    if (!is_on() || !command)
        return NEXT(popen)(command, mode);
    char *line = through_followed_shell(command);
    FILE *stream = line ? NEXT(popen)(line, mode) : NULL;
    free(line);
    return stream;
}

/* A script may choose its caches itself. */
WRAPPER(int, setenv, const char *name, const char *value, int replaces)
{
    int result = NEXT(setenv)(name, value, replaces);
    if (result == 0 && is_on() && files_is_cache_variable(name)) {
        files_lock();
        files_find_unfollowed();
        files_unlock();
    }
    return result;
}

/* A shell has its own unsetenv, and takes its variables from the array that main gets. */
static const char *take_own_variables(void)
{
    const char *address = NULL;
    size_t count = 0;
    for (char **each = environ; each && *each; each++)
        address = begins_with(*each, FOLLOW) ? *each + strlen(FOLLOW) : address;
    for (char **each = environ; address && *each; each++) {
        char *colon = begins_with(*each, PRELOAD) ? strrchr(*each, ':') : NULL;
        if (colon)
            *colon = '\0';
        if (colon || (!begins_with(*each, PRELOAD) && !begins_with(*each, FOLLOW)))
            environ[count++] = *each;
    }
    for (; address && environ[count]; count++)
        environ[count] = NULL;
    return address;
}

/* The program's children get the user's LD_PRELOAD, behind which the launcher has put this library.
 */
static void leave_preload(const char *own)
{
    char *list = getenv("LD_PRELOAD");
    if (list && !strcmp(list, own))
        unsetenv("LD_PRELOAD");
    else if (list && ends_with(list, own))
        list[strlen(list) - strlen(own) - 1] = '\0';
}

/* Returns false if this code is a part of another library, beside which libonward-files lies. */
static bool find_library(void)
{
    Dl_info info;
    char own[PATH_MAX];
    if (!dladdr(library, &info) || !realpath(info.dli_fname, own))
        return false;
    if (begins_with(path_name(own), "libonward-files"))
        return path_join(library, own, "");
    if (!path_go_up(own) || !path_join(library, own, "/libonward-files.so.0") ||
        strpbrk(library, " :") || access(library, R_OK) != 0)
        *library = '\0';
    return false;
}

__attribute__((constructor)) static void begin_program(int argc, char **argv)
{
    int reason = errno;
    if (!find_library()) {
        errno = reason;
        return;
    }
    const char *address = take_own_variables();
    files_lock();
    bool is_followed =
        address && *address && children_begin_program(address + 1) && call_follow_forks();
    if (!is_followed)
        files.progress = NULL;
    else if (files.job.is_on)
        job_files_allow_compression(files.run, argc, argv);
    if (is_followed && (files.options & ONWARD_FILES_FIRST_VERSIONS))
        first_inputs_begin(true);
    const char *run = getenv(FIRST_VERSIONS_VARIABLE),
               *own = getenv(FIRST_VERSIONS_PRELOAD_VARIABLE);
    if (!address && run && own && !first_inputs_begin_alone(run, argv))
        leave_preload(own);
    files_unlock();
    if (address && *address == 's' && !is_followed) {
        fprintf(stderr,
                "onward: %s is not run, because it would change the task's files on the way back "
                "to a step: cannot reach the rank at %s\n",
                program_invocation_short_name, address + 1);
        _exit(CANNOT_EXECUTE);
    }
    errno = reason;
}

__attribute__((destructor)) static void end_program(void)
{
    if (!files.is_executed || !call_is_watched() || getpid() != files.pid)
        return;
    fflush(stdout);
    call_lock();
    call_flush_streams();
    journal_pass_mark();
    follow_claim_unseen();
    files_unlock();
    leave_files();
}
