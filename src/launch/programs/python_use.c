/* python_use.c - finds the file that Python will run, and prepares its environment. */
#include "launch/programs/python_use.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/match.h"
#include "base/sandbox.h"
#include "launch/programs/find.h"

/* ---- imports ----
 * Finds whether a Python program, or a module beside it, uses onward or MPI. The search follows the
 * imports, breadth first. */

struct python_signs {
    bool imports_onward;
    bool uses_mpi; /* It names mpi4py, task.comm, a variable of mpirun, or the like. */
};

/* Is told of each file that is scanned. `name` is its path below the root of the imports. */
struct python_visitor {
    void (*visit)(void *context, const char *name, const char *path);
    void *context;
};

enum { MAX_LINE_BYTES = 4096, MAX_FILES = 512 };

struct search {
    char root[PATH_MAX];    /* where absolute imports begin */
    char *files[MAX_FILES]; /* real paths, each once */
    int count, current;
    struct python_signs signs;
};

static void add_file(struct search *search, const char *stem, const char *ending)
{
    char path[PATH_MAX];
    struct stat status;
    if (search->count == MAX_FILES || snprintf(path, PATH_MAX, "%s%s", stem, ending) >= PATH_MAX ||
        stat(path, &status) != 0 || !S_ISREG(status.st_mode))
        return;
    char *real = realpath(path, NULL);
    bool is_new = real != NULL;
    for (int i = 0; is_new && i < search->count; i++)
        is_new = strcmp(search->files[i], real) != 0;
    if (is_new)
        search->files[search->count++] = real;
    else
        free(real);
}

static void go_up(char *path)
{
    char *slash = strrchr(path, '/');
    if (slash)
        *slash = '\0';
}

/* Adds the files that Python runs for "a.b" below the folder `stem`, which becomes "STEM/a/b". */
static void descend(struct search *search, char *stem, const char *module)
{
    while (*module) {
        size_t length = strcspn(module, "."), used = strlen(stem);
        if (used + length + 2 > PATH_MAX)
            return;
        snprintf(stem + used, PATH_MAX - used, "/%.*s", (int)length, module);
        add_file(search, stem, ".py");
        add_file(search, stem, "/__init__.py");
        module += length + (module[length] == '.');
    }
}

/* member is the name after `from MODULE import`, or "". That name may itself be a module. */
static void add_module(struct search *search, const char *module, const char *member)
{
    static const char name[] = "onward";
    char stem[PATH_MAX];
    size_t length = strcspn(module, ".");
    search->signs.imports_onward |= length == sizeof name - 1 && strncmp(module, name, length) == 0;
    snprintf(stem, PATH_MAX, "%s", *module == '.' ? search->files[search->current] : search->root);
    for (; *module == '.'; module++)
        go_up(stem);
    descend(search, stem, module);
    descend(search, stem, member);
}

/* Parses statements such as "import onward", "from .tools import train" and "import torch, onward
 * as o". */
static void read_statement(struct search *search, char *statement)
{
    static const char separators[] = " \t\r\n,()";
    char *rest = NULL;
    const char *word = strtok_r(statement, separators, &rest);
    if (!word || (strcmp(word, "import") != 0 && strcmp(word, "from") != 0))
        return;
    const char *from = strcmp(word, "from") == 0 ? strtok_r(NULL, separators, &rest) : NULL;
    while ((word = strtok_r(NULL, separators, &rest)))
        add_module(search, from ? from : word, from ? word : "");
}

/* A wrong "yes" only costs the program its restarts. A wrong "no" is found when the program runs.
 */
static bool shows_mpi(const char *line)
{
    static const char *const words[] = {"mpi4py",   "horovod", "OMPI_",     "PMIX_",
                                        "PMI_RANK", "libmpi",  "libonward", NULL};
    static const char member[] = ".comm";
    for (const char *at = line; (at = strstr(at, member)); at++) {
        char next = at[sizeof member - 1];
        if (!isalnum((unsigned char)next) && next != '_')
            return true;
    }
    return contains_any(line, words);
}

static void read_current(struct search *search)
{
    char line[MAX_LINE_BYTES], *rest = NULL;
    FILE *file = fopen(search->files[search->current], "re");
    if (!file)
        return;
    while (fgets(line, sizeof line, file)) {
        line[strcspn(line, "#")] = '\0';
        search->signs.uses_mpi |= shows_mpi(line);
        for (char *each = strtok_r(line, ";", &rest); each; each = strtok_r(NULL, ";", &rest))
            read_statement(search, each);
    }
    fclose(file);
}

/* A script is the first file, and is left out: it is a word of the command. */
static void visit_files(const struct search *search, bool is_module,
                        const struct python_visitor *visitor)
{
    char root[PATH_MAX];
    size_t length = realpath(search->root, root) ? strlen(root) : 0;
    for (int i = is_module ? 0 : 1; i < search->count; i++) {
        const char *path = search->files[i];
        bool is_below = length > 0 && begins_with(path, root) && path[length] == '/';
        visitor->visit(visitor->context, is_below ? path + length + 1 : strrchr(path, '/') + 1,
                       path);
    }
}

/* Scans the imports of the file, and of the project's modules that they name. Set is_module if
 * Python runs the file with -m; modules are then found in the current directory instead of the
 * file's. No code is run, and installed packages are not read. The visitor may be NULL. */
static struct python_signs python_read_imports(const char *path, bool is_module,
                                               const struct python_visitor *visitor)
{
    struct search search = {.root = "."};
    add_file(&search, path, "");
    if (search.count > 0 && !is_module) {
        snprintf(search.root, sizeof search.root, "%s", search.files[0]);
        go_up(search.root);
    }
    for (; search.current < search.count; search.current++)
        read_current(&search);
    if (visitor)
        visit_files(&search, is_module, visitor);
    for (int i = 0; i < search.count; i++)
        free(search.files[i]);
    return search.signs;
}

/* ---- the program ---- */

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

void python_prepare(char *const *words, uint32_t count, bool is_worker)
{
    if (!python_program(words, count))
        return;
    if (is_worker)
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

bool python_needs_site(void)
{
    return getenv(PYTHON_RANKS) || getenv(SANDBOX_RUN_VARIABLE);
}

/* A script may replace PYTHONPATH. The trainer then finds torchrun's variables, and fails with the
 * text in the port. Otherwise each process would train alone. */
int python_prepare_ranks(struct error *error)
{
    char folder[PATH_MAX], *list;
    const char *given = getenv("PYTHONPATH");
    if (!python_needs_site())
        return ONWARD_OK;
    if (!find_site(folder, sizeof folder))
        return error_set(error, ONWARD_ERR_NOT_FOUND,
                         "%s: expected %s/site, or the module onward in PYTHONPATH",
                         getenv(PYTHON_RANKS) ? "--ranks" : "drill", ONWARD_DATADIR);
    if (asprintf(&list, "%s%s%s", folder, given && *given ? ":" : "", given ? given : "") < 0)
        return error_set(error, ONWARD_ERR_MEMORY, "PYTHONPATH: out of memory");
    setenv("PYTHONPATH", list, 1);
    free(list);
    if (!getenv(PYTHON_RANKS))
        return ONWARD_OK;
    setenv("WORLD_SIZE", "2", 1);
    setenv("RANK", "0", 1);
    setenv("LOCAL_RANK", "0", 1);
    setenv("MASTER_ADDR", "localhost", 1);
    setenv("MASTER_PORT", "onward is not loaded: --ranks expects that PYTHONPATH is kept", 1);
    return ONWARD_OK;
}
