/* first_programs.c - see first_programs.h. */
#include "launch/programs/first_programs.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/doubt.h"
#include "base/file_head.h"
#include "base/match.h"
#include "base/path_traits.h"
#include "base/say.h"
#include "base/words.h"
#include "launch/programs/find.h"
#include "launch/programs/library_use.h"
#include "preload/files/first_versions.h"
#include "store/inputs/content.h"
#include "store/io/file.h"

enum { MOST_COPIED_BYTES = 1 << 30, MOST_NAMED = 4, LOOK_EVERY_NS = 100000000 };

struct keeping {
    const struct first_start *start;
    FILE *list;
    int64_t copied_bytes;
};

static void make_link(const char *run, const char *folder, const char *name, const char *target)
{
    char link[PATH_MAX];
    if (first_versions_path(link, run, folder, name) && path_make_parents(link))
        (void)!symlink(target, link); /* An earlier start may have made it. */
}

/* Nobody rebuilds what conda or pip have installed, nor onward's own programs, and they are large.
 */
static bool is_installed(const char *path)
{
    char other[PATH_MAX];
    return path_is(path, PATH_INSTALLED | PATH_SYSTEM_LIBRARY) || begins_with(path, "/usr/bin/") ||
           begins_with(path_name(path), "onward-") ||
           (path_format(other, "%.*s../conda-meta", (int)(path_name(path) - path), path) &&
            path_exists(other));
}

static bool keep(struct keeping *keeping, const char *word, const char *real)
{
    struct stat status;
    if (is_installed(real) || strpbrk(real, "\t\n") || strpbrk(word, "\t\n") ||
        stat(real, &status) != 0 || status.st_size > MOST_COPIED_BYTES - keeping->copied_bytes)
        return false;
    keeping->copied_bytes += status.st_size;
    char copy[PATH_MAX];
    if (first_versions_keep(keeping->start->run, real, &status, true, 0) &&
        first_versions_path(copy, keeping->start->run, "tree", real) && library_demote_rpath(copy))
        first_versions_mark(keeping->start->run, FIRST_VERSIONS_RPATH);
    return first_versions_has_copy(keeping->start->run, real) &&
           fprintf(keeping->list, "%s\t%s\n", word, real) > 0;
}

/* A program that runs from its copy no longer finds the libraries that lie beside it. */
static void keep_library(void *context, const char *name, const char *path)
{
    char real[PATH_MAX], copy[PATH_MAX];
    struct keeping *keeping = context;
    if (path_is(path, PATH_SYSTEM_LIBRARY) || !realpath(path, real))
        return;
    bool is_kept = library_is_users(path) && keep(keeping, "", real) &&
                   first_versions_path(copy, keeping->start->run, "tree", real);
    make_link(keeping->start->run, "lib/", path_name(name), is_kept ? copy : real);
}

static bool is_shell_script(const char *path)
{
    return path_is(path, PATH_SHELL_SCRIPT) || file_names_interpreter(path, "sh");
}

/* An interpreter finds its own files by its path, so only a program with MPI may move. A shell
 * script that the job has just written may name this allocation's nodes and ports. */
static void keep_named(void *context, const char *word, const char *path, const json_t *entry)
{
    char real[PATH_MAX];
    struct stat status;
    struct keeping *keeping = context;
    const struct first_start *start = keeping->start;
    (void)entry;
    if (!realpath(path, real) || stat(real, &status) != 0 || !S_ISREG(status.st_mode))
        return;
    if (library_of_mpi_is_used(real)) {
        keep(keeping, word, real);
        library_visit(real, keep_library, keeping);
    } else if (start->has_shells && is_shell_script(real) && !is_installed(real) &&
               first_versions_privacy(&status) != PRIVATE_ON_PURPOSE &&
               (start->job_begin_s <= 0 || (double)status.st_mtime < start->job_begin_s)) {
        first_versions_keep(start->run, real, &status, true, 0);
    }
}

static void close_list(FILE *list, const char *path)
{
    if (fclose(list) != 0)
        say("warning: %s: %m; a restart may run a program that was built later", path);
}

static void keep_programs(const struct first_start *start)
{
    char path[PATH_MAX];
    struct keeping keeping = {.start = start};
    if (!first_versions_path(path, start->run, "programs", "") ||
        !(keeping.list = fopen(path, "wxe")))
        return;
    inputs_visit_files(start->inputs, keep_named, &keeping);
    close_list(keeping.list, path);
}

void first_programs_add(const char *run, const char *program)
{
    char path[PATH_MAX];
    struct keeping keeping = {.start = &(struct first_start){.run = run}};
    if (!*program || strstr(program, "/" FIRST_VERSIONS_FOLDER "/") ||
        first_versions_has_copy(run, program) || !first_versions_path(path, run, "programs", "") ||
        !(keeping.list = fopen(path, "ae")))
        return;
    keep_named(&keeping, program, program, NULL);
    close_list(keeping.list, path);
}

/* The names of the programs that a wrapper has built, and that this start has run. */
static json_t *built;

/* A wrapper may build several programs under one name, so no first version can stand in for them.
 * But the first one of each start has to be the same, or the wrapper has compiled an edit. */
static void compare_build(const char *run, const char *program, int64_t size)
{
    char mark[PATH_MAX], text[PATH_MAX];
    uint64_t sums[2];
    built = built ? built : json_object();
    if (json_object_get(built, path_name(program)) || is_installed(program) ||
        !first_versions_sum(program, size, MOST_COPIED_BYTES, NULL, sums) ||
        !first_versions_path(mark, run, "built/", path_name(program)) || !path_make_parents(mark))
        return;
    json_object_set_new_nocheck(built, path_name(program), json_true());
    path_mark_number(mark, (int64_t)(sums[0] >> 1)); /* The first number stays. */
    if (path_read_number(mark) == (int64_t)(sums[0] >> 1) ||
        !path_join(mark, run, "/" DOUBT_FILE) ||
        !path_format(text,
                     "%s has been built anew with other contents, and has gone on from the "
                     "first build's state\n",
                     program))
        return;
    struct error error;
    say("warning: %.*s", (int)strlen(text) - 1, text);
    if (file_replace(mark, text, strlen(text), &error) != ONWARD_OK)
        say_error(&error);
}

/* A program that is younger than the task may be one that the wrapper builds. */
void first_programs_add_started(const char *run)
{
    static int64_t next_ns;
    struct stat begun, status;
    char link[PATH_MAX], program[PATH_MAX];
    if (clock_ns() < next_ns)
        return;
    next_ns = clock_ns() + LOOK_EVERY_NS;
    DIR *folder = first_versions_path(link, run, FIRST_VERSIONS_STARTED, "") ? opendir(link) : NULL;
    for (const struct dirent *each; folder && (each = readdir(folder));) {
        if (!first_versions_path(link, run, FIRST_VERSIONS_STARTED "/", each->d_name) ||
            !path_read_link(link, program) || unlink(link) != 0 || stat(program, &status) != 0 ||
            !first_versions_path(link, run, FIRST_VERSIONS_BEGUN, "") || lstat(link, &begun) != 0)
            continue;
        if (time_ns(status.st_mtim) <= time_ns(begun.st_mtim))
            first_programs_add(run, program);
        else
            compare_build(run, program, status.st_size);
    }
    if (folder)
        closedir(folder);
}

/* ---- edits ---- */

struct edits {
    const char *run;
    bool has_data;
    json_t *told;
    struct words names;
    int count;
};

static void note_edit(void *context, const char *path)
{
    char here[PATH_MAX], copy[PATH_MAX];
    struct edits *edits = context;
    const char *rest = getcwd(here, sizeof here) ? path_below(path, here) : NULL;
    if (!first_versions_path(copy, edits->run, "tree", path) || json_object_get(edits->told, path))
        return;
    bool is_script = is_shell_script(copy);
    if (!edits->has_data && !is_script && !path_is(path, PATH_PYTHON) && access(copy, X_OK) != 0)
        return;
    if (is_script || (access(copy, X_OK) == 0 && library_of_mpi_is_used(copy)))
        make_link(edits->run, FIRST_VERSIONS_CHANGED, path, copy);
    json_object_set_new_nocheck(edits->told, path, json_true());
    if (edits->count++ < MOST_NAMED)
        words_add(&edits->names, "%s%.120s", edits->count > 1 ? ", " : "", rest ? rest + 1 : path);
}

/* Returns the number of edits that `told` lacks, and adds them to it. */
static int name_edits(const char *run, json_t *told, char *names, size_t names_bytes)
{
    struct edits edits = {run, first_versions_has_mark(run, FIRST_VERSIONS_TRAINED), told,
                          words_start(names, names_bytes), 0};
    first_versions_visit_changed(run, note_edit, &edits);
    if (edits.count > MOST_NAMED)
        words_add(&edits.names, " and %d more", edits.count - MOST_NAMED);
    return edits.count;
}

bool first_programs_name_edits(const char *run, char *names, size_t names_bytes)
{
    return name_edits(run, NULL, names, names_bytes) > 0;
}

bool first_programs_look(const char *run, char *text, size_t text_bytes)
{
    static json_t *told;
    char names[MOST_NAMED * 128];
    first_versions_mark(run, FIRST_VERSIONS_RESTARTED);
    json_object_clear(built);
    int count = name_edits(run, told = told ? told : json_object(), names, sizeof names);
    snprintf(
        text, text_bytes,
        "%s %s changed since the task began, and the task keeps %s first version%s. To take the "
        "edit%s, stop the task and run `onward resume --if-changed go-on %.64s'",
        names, count == 1 ? "has" : "have", count == 1 ? "its" : "their", count == 1 ? "" : "s",
        count == 1 ? "" : "s", path_name(run));
    return count > 0;
}

/* The launcher cannot tell an edit of such a file from the program's output. */
static void name_unkept(void *context, const char *word, const char *path, const json_t *entry)
{
    char real[PATH_MAX], copy[PATH_MAX];
    struct edits *edits = context;
    json_t *first = json_deep_copy(entry);
    if (json_integer_value(json_object_get(entry, "size")) > 0 &&
        !json_object_get(entry, "files") && !json_object_get(edits->told, path) &&
        realpath(path, real) && first_versions_path(copy, edits->run, "tree", real) &&
        !path_exists(copy) && content_was_written(first, path, false) &&
        json_object_set_new_nocheck(edits->told, path, json_true()) == 0 &&
        edits->count++ < MOST_NAMED)
        words_add(&edits->names, "%s%.120s", edits->count > 1 ? ", " : "", word);
    json_decref(first);
}

bool first_programs_look_at_others(const char *run, const struct inputs *inputs, char *text,
                                   size_t text_bytes)
{
    static json_t *told;
    struct edits edits = {run, true, told = told ? told : json_object(),
                          words_start(text, text_bytes), 0};
    inputs_visit_files(inputs, name_unkept, &edits);
    words_add(&edits.names,
              " %s changed since the task began, and onward has no first version: the program has "
              "written there, or now reads an edit",
              edits.count == 1 ? "has" : "have");
    return edits.count > 0;
}

/* ---- the beginning ---- */

bool first_programs_are_of_job(const char *run, const char *job)
{
    char path[PATH_MAX], stored[PATH_MAX];
    return first_versions_path(path, run, "job", "") && path_read_link(path, stored) &&
           !strcmp(stored, job);
}

static void take_edits(const char *run)
{
    char path[PATH_MAX], names[MOST_NAMED * 128];
    if (name_edits(run, NULL, names, sizeof names) > 0)
        say("task %s takes the new version of %s", path_name(run), names);
    if (first_versions_path(path, run, "", ""))
        path_remove_tree(path);
}

void first_programs_begin(const struct first_start *start)
{
    char path[PATH_MAX];
    const char *run = start->run;
    if (start->takes_edits || !first_versions_has_mark(run, FIRST_VERSIONS_BEGUN))
        take_edits(run);
    first_versions_mark(run, FIRST_VERSIONS_BEGUN);
    keep_programs(start);
    if (first_versions_path(path, run, FIRST_VERSIONS_STARTED, ""))
        (void)mkdir(path, 0700); /* An earlier start may have made it. */
    if (first_versions_path(path, run, "job", ""))
        unlink(path);
    make_link(run, "job", "", start->job);
    FILE *nodes =
        *start->nodes && first_versions_path(path, run, "nodes", "") ? fopen(path, "ae") : NULL;
    if (nodes && (fputs(start->nodes, nodes) < 0) + (fclose(nodes) != 0))
        say("warning: %s: %m", path);
    setenv(FIRST_VERSIONS_VARIABLE, run, 1);
}

/* Any other program may start a container that lacks the library. AddressSanitizer wants to be
 * first. */
void first_programs_preload(const char *program, bool has_setup)
{
    static const char *const shells[] = {"sh", "bash", "dash", "zsh", NULL};
    char path[PATH_MAX], library[PATH_MAX];
    if (find_program(program, path, sizeof path, NULL) != ONWARD_OK ||
        find_library("libonward-files.so.0", library, sizeof library, NULL) != ONWARD_OK ||
        strpbrk(library, " :"))
        return;
    const char *name = path_name(program);
    bool is_wrapper = is_one_of(name, shells) || !strcmp(name, "env") || is_shell_script(path);
    if (is_wrapper)
        setenv("ASAN_OPTIONS", "verify_asan_link_order=0", 0);
    if (has_setup)
        setenv(FIRST_VERSIONS_SETUP_VARIABLE, "1", 1);
    if (is_wrapper || begins_with(name, "python") || path_is(name, PATH_PYTHON) ||
        (has_setup && library_of_mpi_is_used(path) && !library_of_sanitizer_is_used(path)))
        setenv(FIRST_VERSIONS_PRELOAD_VARIABLE, library, 1);
}
