/* first_inputs.c - see first_inputs.h. A failure only means that a change goes unnoticed, or that
 * it is named and not undone. */
#include "files/first_inputs.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "files/family.h"
#include "files/table.h"

/* These hold for each process. A setup that reads more has a data set, and no settings. */
enum { MOST_STAMPS = 256, MOST_COPIED_BYTES = 16 << 20 };

static const char output_stamp[] = "output";

static struct {
    bool is_on;
    int stamp_count;
    int64_t copied_bytes;
} inputs;

void first_inputs_begin(const char *run_directory, bool forgets)
{
    char directory[PATH_MAX];
    inputs.is_on = true;
    if (forgets && path_join(directory, run_directory, "/files/inputs"))
        path_remove_tree(directory);
}

bool first_inputs_are_wanted(void)
{
    int phase = files.progress ? files.progress->phase : FILES_INERT;
    return inputs.is_on && (phase == FILES_FIRST_SETUP || phase >= FILES_REPEATED_SETUP);
}

/* The names still hold if the working directory moves together with the run directory. */
static bool name_file(char *file, const char *path, const char *ending)
{
    const char *rest = path_below(path, files.first_directory);
    return path_format(file, "%s/files/inputs/%016" PRIx64 "%s%s", files.run,
                       table_hash(rest ? rest : path), rest ? "" : "-outside", ending);
}

static bool claim(const char *stamp, const char *text)
{
    return path_make_parents(stamp) && symlink(text, stamp) == 0;
}

static bool have_same_bytes(const char *one, const char *other)
{
    char pieces[2][BUFSIZ];
    FILE *first = fopen(one, "re"), *second = fopen(other, "re");
    bool are_same = first && second;
    for (size_t size = 1; are_same && size > 0;) {
        size = fread(pieces[0], 1, BUFSIZ, first);
        are_same =
            fread(pieces[1], 1, BUFSIZ, second) == size && !memcmp(pieces[0], pieces[1], size);
    }
    if (first)
        fclose(first);
    if (second)
        fclose(second);
    return are_same;
}

static void remember(const char *place, const struct stat *status, const char *stamp,
                     const char *text, const char *copy)
{
    if (inputs.stamp_count++ >= MOST_STAMPS || !claim(stamp, text) ||
        status->st_size > MOST_COPIED_BYTES - inputs.copied_bytes)
        return;
    inputs.copied_bytes += status->st_size;
    path_copy(place, copy);
}

/* Only one of all the ranks that read the file tells of it in each start. */
static void tell(const char *path, bool is_undone)
{
    char ending[32], mark[PATH_MAX];
    snprintf(ending, sizeof ending, ".told.%lld", (long long)files.start);
    if (name_file(mark, path, ending) && claim(mark, "told"))
        files_warn(path, "has changed since the task began, and the setup reads %s",
                   is_undone
                       ? "its first version; onward resume --if-changed go-on takes the new one"
                       : "it as it is now");
}

bool first_inputs_find(const char *path, const char *place, bool opens, char *copy)
{
    char stamp[PATH_MAX], first[PATH_MAX], was[PATH_MAX], is[64] = "gone";
    struct stat status;
    bool is_there = stat(place, &status) == 0;
    if ((is_there && !S_ISREG(status.st_mode)) || !name_file(stamp, path, ".stamp") ||
        !name_file(first, path, ""))
        return false;
    if (is_there)
        snprintf(is, sizeof is, "%lld bytes at %lld.%09ld", (long long)status.st_size,
                 (long long)status.st_mtim.tv_sec, status.st_mtim.tv_nsec);
    if (!path_read_link(stamp, was)) {
        if (is_there && opens)
            remember(place, &status, stamp, is, first);
        return false;
    }
    if (!strcmp(was, is) || !strcmp(was, output_stamp) || have_same_bytes(place, first))
        return false;
    bool is_undone = copy && path_exists(first) && path_join(copy, first, "");
    tell(path, is_undone);
    return is_undone;
}

static void exclude(const char *path, bool may_be_read)
{
    char stamp[PATH_MAX], text[PATH_MAX];
    if (!name_file(stamp, path, ".stamp"))
        return;
    bool is_stamped = path_read_link(stamp, text);
    if (is_stamped ? strcmp(text, output_stamp) != 0 && unlink(stamp) == 0 : may_be_read)
        claim(stamp, output_stamp);
}

/* A file that the steps create was no input, and a repeated setup does not see it. */
void first_inputs_exclude(enum entry_kind kind, const char *path, const char *other)
{
    bool is_setup = first_inputs_are_wanted();
    if (!inputs.is_on || !entry_changes_file(kind) || (kind == ENTRY_CREATE && !is_setup))
        return;
    exclude(path, is_setup || kind != ENTRY_MOVE);
    if (kind == ENTRY_MOVE && !path_below(other, files.run))
        exclude(other, is_setup);
}
