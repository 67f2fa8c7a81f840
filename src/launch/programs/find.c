/* find.c - see find.h. */
#include "launch/programs/find.h"

#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static bool is_executable(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 && S_ISREG(status.st_mode) && access(path, X_OK) == 0;
}

/* Writes directory/name to path, and returns whether that file is executable. */
static bool found_in(const char *directory, size_t directory_bytes, const char *name, char *path,
                     size_t path_bytes)
{
    int size = directory_bytes
                   ? snprintf(path, path_bytes, "%.*s/%s", (int)directory_bytes, directory, name)
                   : snprintf(path, path_bytes, "%s", name);
    return size > 0 && (size_t)size < path_bytes && is_executable(path);
}

static bool found_in_path(const char *name, char *path, size_t path_bytes)
{
    const char *directories = getenv("PATH");
    while (directories) {
        size_t length = strcspn(directories, ":");
        if (found_in(directories, length, name, path, path_bytes))
            return true;
        directories = directories[length] ? directories + length + 1 : NULL;
    }
    return false;
}

int find_program(const char *name, char *path, size_t path_bytes, struct error *error)
{
    bool found = strchr(name, '/') ? found_in("", 0, name, path, path_bytes)
                                   : found_in_path(name, path, path_bytes);
    if (found)
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_INPUT, "%s: expected a program that can be executed%s", name,
                     strchr(name, '/') ? "" : ", in a directory of PATH");
}

int find_agent(const char *agent, struct error *error)
{
    char program[PATH_MAX], path[PATH_MAX], text[ERROR_TEXT_BYTES];
    const char *begin = agent + strspn(agent, " ");
    snprintf(program, sizeof program, "%.*s", (int)strcspn(begin, " "), begin);
    int code = find_program(program, path, sizeof path, error);
    if (code == ONWARD_OK || !error)
        return code;
    snprintf(text, sizeof text, "%s", error->text);
    return error_set(error, code, "--agent: %s", text);
}

/* Finds the directory of this executable, without libtool's ".libs" in a build tree. */
static bool own_directory(char *path, size_t path_bytes)
{
    ssize_t length = readlink("/proc/self/exe", path, path_bytes - 1);
    if (length <= 0)
        return false;
    path[length] = '\0';
    char *slash = strrchr(path, '/');
    if (!slash)
        return false;
    *slash = '\0';
    slash = strrchr(path, '/');
    if (slash && !strcmp(slash, "/.libs"))
        *slash = '\0';
    return true;
}

bool find_installed(const char *configured, char *path, size_t path_bytes)
{
    const char *from = ONWARD_BINDIR, *to = configured;
    char own[PATH_MAX];
    size_t common = 0;
    if (!own_directory(own, sizeof own))
        return false;
    for (size_t i = 0; from[i] == to[i] || (from[i] == '\0' && to[i] == '/'); i++) {
        if (to[i] == '/' || to[i] == '\0')
            common = i;
        if (from[i] == '\0' || to[i] == '\0')
            break;
    }
    int used = snprintf(path, path_bytes, "%s", own);
    for (const char *c = from + common; *c && used >= 0 && (size_t)used < path_bytes; c++)
        if (*c == '/')
            used += snprintf(path + used, path_bytes - (size_t)used, "/..");
    if (used >= 0 && (size_t)used < path_bytes)
        used += snprintf(path + used, path_bytes - (size_t)used, "%s", to + common);
    return used >= 0 && (size_t)used < path_bytes;
}

int find_library(const char *name, char *path, size_t path_bytes, struct error *error)
{
    static const char *const configured[] = {ONWARD_BINDIR "/.libs", ONWARD_LIBDIR};
    char directory[PATH_MAX], found[2 * PATH_MAX];
    for (size_t i = 0; i < sizeof configured / sizeof *configured; i++) {
        if (!find_installed(configured[i], directory, sizeof directory))
            continue;
        snprintf(found, sizeof found, "%s/%s", directory, name);
        if (realpath(found, directory) &&
            snprintf(path, path_bytes, "%s", directory) < (int)path_bytes)
            return ONWARD_OK;
    }
    return error_set(error, ONWARD_ERR_NOT_FOUND, "%s: expected it in %s", name, ONWARD_LIBDIR);
}

int find_own(const char *name, const char *variable, char *path, size_t path_bytes,
             struct error *error)
{
    const char *given = getenv(variable);
    char directory[PATH_MAX], helpers[PATH_MAX];
    if (given && *given)
        return find_program(given, path, path_bytes, error);
    if (own_directory(directory, sizeof directory) &&
        (found_in(directory, strlen(directory), name, path, path_bytes) ||
         (find_installed(ONWARD_LIBEXECDIR, helpers, sizeof helpers) &&
          found_in(helpers, strlen(helpers), name, path, path_bytes))))
        return ONWARD_OK;
    if (found_in(ONWARD_LIBEXECDIR, strlen(ONWARD_LIBEXECDIR), name, path, path_bytes) ||
        found_in(ONWARD_BINDIR, strlen(ONWARD_BINDIR), name, path, path_bytes) ||
        found_in_path(name, path, path_bytes))
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_NOT_FOUND,
                     "%s: expected beside onward, in %s, in %s or in PATH; $%s can name it", name,
                     ONWARD_LIBEXECDIR, ONWARD_BINDIR, variable);
}

static bool found_page(const char *directory, const char *page, char *path, size_t path_bytes)
{
    for (int packed = 0; packed < 2; packed++) {
        int size = snprintf(path, path_bytes, "%s/%s%s", directory, page, packed ? ".gz" : "");
        if (size > 0 && (size_t)size < path_bytes && access(path, R_OK) == 0)
            return true;
    }
    return false;
}

bool find_page(const char *page, char *path, size_t path_bytes)
{
    char own[PATH_MAX], built[PATH_MAX + 8], installed[PATH_MAX];
    if (!own_directory(own, sizeof own))
        return false;
    snprintf(built, sizeof built, "%s/man", own);
    return found_page(built, page, path, path_bytes) ||
           (find_installed(ONWARD_MANDIR "/man1", installed, sizeof installed) &&
            found_page(installed, page, path, path_bytes)) ||
           found_page(ONWARD_MANDIR "/man1", page, path, path_bytes);
}

bool find_own_mpirun(char *path, size_t path_bytes)
{
    char installed[PATH_MAX], real[PATH_MAX];
    return find_installed(ONWARD_LIBDIR "/onward/mpi/bin", installed, sizeof installed) &&
           realpath(installed, real) && found_in(real, strlen(real), "mpirun", path, path_bytes);
}

int find_mpirun(const char *given, char *path, size_t path_bytes, struct error *error)
{
    const char *variable = getenv("ONWARD_MPIRUN");
    if (!given && variable && *variable)
        given = variable;
    if (given)
        return find_program(given, path, path_bytes, error);
    if (find_program(ONWARD_MPIRUN, path, path_bytes, NULL) == ONWARD_OK)
        return ONWARD_OK;
    return find_program("mpirun", path, path_bytes, error);
}
