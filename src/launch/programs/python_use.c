/* python_use.c - finds the file that Python will run, and prepares its environment. */
#include "launch/programs/python_use.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/match.h"
#include "launch/programs/find.h"
#include "launch/programs/python_imports.h"

enum { MAX_LINE_BYTES = 4096 };

static bool names_python(const char *first_line)
{
    return begins_with(first_line, "#!") && strstr(first_line, "python");
}

/* Returns whether the file is a Python program, and then sets *signs. */
static bool look_at(const char *path, bool is_module, struct python_signs *signs,
                    const struct python_visitor *visitor)
{
    char line[MAX_LINE_BYTES];
    struct stat status;
    FILE *file = stat(path, &status) == 0 && S_ISREG(status.st_mode) ? fopen(path, "re") : NULL;
    if (!file)
        return false;
    bool is_python =
        ends_with(path, ".py") || (fgets(line, sizeof line, file) && names_python(line));
    fclose(file);
    if (is_python)
        *signs = python_read_imports(path, is_module, visitor);
    return is_python;
}

/* `-m tools.train` runs tools/train.py or tools/train/__main__.py. */
static bool look_at_module(const char *module, struct python_signs *signs,
                           const struct python_visitor *visitor)
{
    static const char *const endings[] = {".py", "/__main__.py"};
    char path[PATH_MAX];
    for (int i = 0; i < 2; i++) {
        int length = snprintf(path, sizeof path, "%s%s", module, endings[i]);
        if (length >= (int)sizeof path)
            return false;
        for (char *dot = path; (dot = strchr(dot, '.')) && dot < path + strlen(module);)
            *dot = '/';
        if (look_at(path, true, signs, visitor))
            return true;
    }
    return false;
}

/* Only -x declares that. In the environment the pair has always meant the default. */
static bool is_told_resident;

static bool is_declared(void)
{
    return is_told_resident || getenv(PYTHON_RANKS);
}

void python_take_variables(char *const *pairs, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (begins_with(pairs[i], PYTHON_RANKS "="))
            setenv(PYTHON_RANKS, pairs[i] + sizeof PYTHON_RANKS, 1);
        else if (strcmp(pairs[i], PYTHON_IS_RESIDENT) == 0)
            is_told_resident = true;
}

static const char *find_script(char *const *words, uint32_t count, struct python_signs *signs,
                               const struct python_visitor *visitor)
{
    for (uint32_t i = 0; i < count; i++) {
        bool is_module = i > 0 && strcmp(words[i - 1], "-m") == 0;
        if (is_module ? look_at_module(words[i], signs, visitor)
                      : look_at(words[i], false, signs, visitor))
            return signs->imports_onward || is_declared() ? words[i] : NULL;
    }
    return count > 0 && is_declared() ? words[0] : NULL;
}

const char *python_program(char *const *words, uint32_t count)
{
    struct python_signs signs;
    return find_script(words, count, &signs, NULL);
}

void python_visit_modules(char *const *words, uint32_t count,
                          void (*visit)(void *context, const char *name, const char *path),
                          void *context)
{
    struct python_signs signs;
    find_script(words, count, &signs, &(struct python_visitor){visit, context});
}

bool python_is_resident(char *const *words, uint32_t count)
{
    struct python_signs signs = {.uses_mpi = false};
    const char *relay = getenv("ONWARD_RELAY");
    for (uint32_t i = 0; i < count; i++)
        if (strcmp(words[i], "mpi4py") == 0) /* python3 -m mpi4py train.py */
            return false;
    return !(relay && strcmp(relay, "no") == 0) && find_script(words, count, &signs, NULL) &&
           (is_declared() || !signs.uses_mpi);
}

/* The module comes after the user's entries. Python would not
 * find it from a virtual environment, or after the installation was moved. */
void python_show_module(void)
{
    char folder[PATH_MAX], module[PATH_MAX + 16], list[2 * PATH_MAX];
    const char *given = getenv("PYTHONPATH");
    if (!find_installed(ONWARD_DATADIR "/python", folder, sizeof folder) ||
        (given && strstr(given, folder)))
        return;
    snprintf(module, sizeof module, "%s/onward", folder);
    int length = snprintf(list, sizeof list, "%s%s%s", given ? given : "",
                          given && *given ? ":" : "", folder);
    if (access(module, X_OK) == 0 && length < (int)sizeof list)
        setenv("PYTHONPATH", list, 1);
}

void python_prepare(char *const *words, uint32_t count)
{
    if (!python_program(words, count))
        return;
    setenv("OMP_NUM_THREADS", "1", 0);
    python_show_module();
}

/* The module's own folder serves where onward is not installed. */
static bool find_site(char *folder, size_t folder_bytes)
{
    for (const char *at = getenv("PYTHONPATH"); at && *at; at += *at == ':') {
        int length = (int)strcspn(at, ":");
        snprintf(folder, folder_bytes, "%.*s/onward/_site", length, at);
        if (access(folder, X_OK) == 0)
            return true;
        at += length;
    }
    return find_installed(ONWARD_DATADIR "/site", folder, folder_bytes) &&
           access(folder, X_OK) == 0;
}

/* A build tree lies in the source's folder. */
int python_find_entry(char *path, size_t path_bytes, struct error *error)
{
    static const char name[] = "onward_script.py";
    char folder[PATH_MAX];
    bool is_found =
        find_site(folder, sizeof folder) || find_installed(ONWARD_BINDIR, folder, sizeof folder);
    if (is_found && snprintf(path, path_bytes, "%s/%s", folder, name) < (int)path_bytes &&
        access(path, R_OK) != 0)
        is_found = snprintf(path, path_bytes, "%s/../python/onward/_site/%s", folder, name) <
                   (int)path_bytes;
    if (is_found && realpath(path, folder) &&
        snprintf(path, path_bytes, "%s", folder) < (int)path_bytes)
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_NOT_FOUND,
                     "expected %s/site/%s, or the module onward in PYTHONPATH", ONWARD_DATADIR,
                     name);
}

/* A script may replace PYTHONPATH. The trainer then finds torchrun's variables, and fails with the
 * text in the port. Otherwise each process would train alone. */
int python_prepare_ranks(struct error *error)
{
    char folder[PATH_MAX], *list;
    const char *given = getenv("PYTHONPATH");
    if (!getenv(PYTHON_RANKS))
        return ONWARD_OK;
    if (!find_site(folder, sizeof folder))
        return error_set(error, ONWARD_ERR_NOT_FOUND,
                         "--ranks: expected %s/site, or the module onward in PYTHONPATH",
                         ONWARD_DATADIR);
    if (asprintf(&list, "%s%s%s", folder, given && *given ? ":" : "", given ? given : "") < 0)
        return error_set(error, ONWARD_ERR_MEMORY, "PYTHONPATH: out of memory");
    setenv("PYTHONPATH", list, 1);
    free(list);
    setenv("WORLD_SIZE", "2", 1);
    setenv("RANK", "0", 1);
    setenv("LOCAL_RANK", "0", 1);
    setenv("MASTER_ADDR", "localhost", 1);
    setenv("MASTER_PORT", "onward is not loaded: --ranks expects that PYTHONPATH is kept", 1);
    return ONWARD_OK;
}
