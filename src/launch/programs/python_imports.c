/* python_imports.c - follows the imports of a Python program, breadth first. */
#include "launch/programs/python_imports.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/match.h"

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

struct python_signs python_read_imports(const char *path, bool is_module,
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
