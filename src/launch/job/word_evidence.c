/* word_evidence.c - see word_evidence.h. */
#include "launch/job/word_evidence.h"

#include <stdlib.h>
#include <string.h>

#include "base/file_facts.h"
#include "base/guess.h"
#include "launch/follow/event.h"
#include "launch/outputs/line_files.h"
#include "preload/files/first_versions.h"

enum { CLOCK_SKEW_S = 5, MOST_COMPARED_BYTES = 16 << 20 };

static void add_output(void *outputs, const char *path)
{
    json_object_set_new_nocheck(outputs, path, json_true());
}

json_t *word_evidence_gather(const char *run)
{
    json_t *outputs = json_object();
    line_files_try((struct line_call){
        .action = LINE_LIST_MADE, .run_directory = run, .tell = add_output, .context = outputs});
    return json_pack("{s:o, s:o}", "run", json_string_nocheck(run), "outputs", outputs);
}

bool word_evidence_is_output(const json_t *evidence, const char *path)
{
    char real[PATH_MAX];
    return realpath(path, real) && json_object_get(json_object_get(evidence, "outputs"), real);
}

/* A young task may have written nothing yet. Its folder must then be as new as its allocation. */
static bool has_written_to(const struct line_origins *origins, const char *folder)
{
    json_t *outputs = json_object_get(origins->context, "outputs"), *value;
    const char *path;
    json_object_foreach(outputs, path, value)
    {
        if (path_below(path, folder))
            return true;
    }
    return json_object_size(outputs) == 0 &&
           !folder_is_older(folder, (double)origins->was.begin_s - CLOCK_SKEW_S);
}

struct comparison {
    const char *folder;
    size_t skipped;
    bool differs;
};

static bool compare_input(void *context, const char *copy, const struct stat *first, int depth)
{
    char path[PATH_MAX];
    struct stat status;
    uint64_t was[2], is[2];
    struct comparison *comparison = context;
    (void)depth;
    comparison->differs |=
        S_ISREG(first->st_mode) &&
        path_join(path, comparison->folder, copy + comparison->skipped) &&
        stat(path, &status) == 0 && status.st_size > 0 &&
        first_versions_sum(copy, first->st_size, MOST_COMPARED_BYTES, NULL, was) &&
        first_versions_sum(path, status.st_size, MOST_COMPARED_BYTES, NULL, is) && was[0] != is[0];
    return !comparison->differs;
}

static bool differs(const char *old, const char *new)
{
    struct comparison comparison = {new, strlen(old), false};
    path_walk(old, compare_input, &comparison);
    return comparison.differs;
}

/* A sweep may give each run a folder with its settings. The task may not have read these itself, so
 * any file counts where the new folder has the next number, as fold-2 has after fold-1. */
static bool has_other_inputs(const struct line_origins *origins, const char *old, const char *new)
{
    char copies[PATH_MAX];
    const char *was = strpbrk(path_name(old), "0123456789"),
               *is = strpbrk(path_name(new), "0123456789");
    return !first_versions_path(copies, event_text(origins->context, "run"), "tree", old) ||
           differs(copies, new) || (was && is && atoll(was) + 1 == atoll(is) && differs(old, new));
}

/* The words may go on below their folders, as in run-a/log and run-b/log. */
static bool is_new_folder(const struct line_origins *origins, const char *was, const char *is)
{
    char given[PATH_MAX], old[PATH_MAX], new[PATH_MAX];
    size_t one = strlen(was), other = strlen(is);
    while (one > 0 && other > 0 && was[one - 1] == is[other - 1])
        one--, other--;
    size_t more = strcspn(was + one, "/");
    return path_format(given, "%.*s", (int)(one + more), was) && realpath(given, old) &&
           path_is_directory(old) && path_format(new, "%.*s", (int)(other + more), is) &&
           path_is_directory(new) &&
           !folder_is_older(new, (double)origins->is.begin_s - CLOCK_SKEW_S) &&
           has_written_to(origins, old) && !has_other_inputs(origins, old, new);
}

bool word_evidence_is_same(const struct line_origins *origins, const char *was, const char *is)
{
    enum guess id =
        word_evidence_is_output(origins->context, is) ? GUESS_OWN_OUTPUT : GUESS_NEW_FOLDER;
    return (id == GUESS_OWN_OUTPUT || is_new_folder(origins, was, is)) &&
           (origins->notes_guesses ? guess(id, is) : guess_is_allowed(id));
}

struct selection {
    const struct line_origins *origins;
    const char *was, *is;
    size_t skipped;
    bool is_found;
};

static bool is_older_file(const char *path, time_t begin_s)
{
    struct stat status;
    return stat(path, &status) == 0 && S_ISREG(status.st_mode) &&
           status.st_mtime < begin_s - CLOCK_SKEW_S;
}

static bool find_selected(void *context, const char *place, const struct stat *status, int depth)
{
    char new[PATH_MAX];
    struct selection *selection = context;
    const char *old = place + selection->skipped, *at = strstr(old, selection->was);
    (void)status, (void)depth;
    selection->is_found |= at &&
                           path_format(new, "%.*s%s%s", (int)(at - old), old, selection->is,
                                       at + strlen(selection->was)) &&
                           is_older_file(old, selection->origins->was.begin_s) &&
                           is_older_file(new, selection->origins->is.begin_s);
    return !selection->is_found;
}

bool word_evidence_selects_data(const struct line_origins *origins, const char *run,
                                const char *was, const char *is)
{
    char inputs[PATH_MAX];
    struct selection selection = {origins, was, is, 0, false};
    if (find_selected(&selection, was, NULL, 0) && first_versions_path(inputs, run, "tree", "")) {
        selection.skipped = strlen(inputs);
        path_walk(inputs, find_selected, &selection);
    }
    return selection.is_found;
}
