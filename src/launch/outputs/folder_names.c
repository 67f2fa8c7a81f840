/* folder_names.c - see folder_names.h. */
#include "launch/outputs/folder_names.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file_facts.h"
#include "base/guess.h"
#include "base/path_traits.h"
#include "base/say.h"
#include "base/stream_files.h"
#include "launch/outputs/line_files.h"
#include "store/io/file.h"

enum { MOST_DEPTH = 32, MOST_LIST_BYTES = 1 << 20, CLOCK_SKEW_S = 5 };

static const double other_line_limit_s = 30, look_s = 0.02;

/* ---- the list ---- */

static size_t read_list(const char *path, char *list)
{
    FILE *file = fopen(path, "re");
    size_t size = file ? fread(list, 1, MOST_LIST_BYTES - 2, file) : 0;
    if (file)
        fclose(file);
    list[size] = list[size + 1] = '\0';
    return size;
}

static const char *behind(const char *text)
{
    return text + strlen(text) + 1;
}

/* The files of `old` may have had other names since. */
static void add_to_list(const char *path, const char *old, const char *new)
{
    static char list[MOST_LIST_BYTES];
    const char *end = list + read_list(path, list);
    for (const char *from = list; from < end; from = behind(behind(from))) {
        old = strcmp(from, old) ? old : behind(from);
        if (!strcmp(old, new))
            return;
    }
    FILE *file = fopen(path, "ae");
    if (!file || (fprintf(file, "%s%c%s%c", old, 0, new, 0) < 0) + (fclose(file) != 0))
        say("warning: the files of %.300s may not come back: %.300s: %s", old, path,
            strerror(errno));
}

void folder_names_pass_on(const char *book, const char *run)
{
    static char list[MOST_LIST_BYTES];
    char path[PATH_MAX];
    if (!*book || access(line_files_path(path, run, ""), F_OK) != 0 ||
        file_join(path, sizeof path, book, JOB_FILES_RENAMED, NULL) != ONWARD_OK)
        return;
    const char *end = list + read_list(path, list);
    for (const char *from = list; from < end; from = behind(behind(from)))
        add_to_list(line_files_path(path, run, JOB_FILES_RENAMED), from, behind(from));
}

/* ---- moving the files ---- */

static bool is_directory(const char *path)
{
    struct stat status;
    return lstat(path, &status) == 0 && S_ISDIR(status.st_mode);
}

/* The kernel refuses a lease on a file that is open for writing. Network file systems refuse most
 * leases, so there only this line's own logs are known. */
static bool is_being_written(const char *path)
{
    static struct stream_files logs;
    struct stat status;
    struct statfs system;
    for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO; fd++) {
        stream_files_find(fd, &logs);
        for (int i = 0; i < logs.count; i++)
            if (!strcmp(logs.at[i].path, path))
                return true;
    }
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool is_open = fstatfs(fd, &system) == 0 && is_network_file_system(system.f_type)
                       ? fstat(fd, &status) == 0 && status.st_size == 0
                       : fcntl(fd, F_SETSIG, SIGURG) == 0 && fcntl(fd, F_SETLEASE, F_RDLCK) != 0 &&
                             errno == EAGAIN;
    close(fd);
    return is_open;
}

/* The file goes into the book, or else beside `place`. */
static bool put_aside(const char *book, const char *path, const char *place)
{
    char aside[PATH_MAX + NAME_MAX];
    snprintf(aside, sizeof aside, "%s/%.150s.replaced.%lld", book, strrchr(path, '/') + 1,
             (long long)clock_ns());
    if (rename(path, aside) == 0)
        return true;
    snprintf(aside, sizeof aside, "%s.replaced", place);
    return rename(path, aside) == 0;
}

/* Of two files with one name the old one stays, since the saved state fits that. A log that the
 * shell has just opened stays too, and gets its lines from the transcript. */
static bool merge(const char *book, const char *old, const char *new, int depth)
{
    char from[PATH_MAX], to[PATH_MAX];
    struct stat status;
    struct dirent **names;
    if (lstat(new, &status) != 0)
        return rename(old, new) == 0;
    if (!S_ISDIR(status.st_mode) || !is_directory(old))
        return is_being_written(new) ? put_aside(book, old, new)
                                     : put_aside(book, new, new) && rename(old, new) == 0;
    int count = depth < MOST_DEPTH ? scandir(old, &names, NULL, NULL) : -1;
    bool is_done = count >= 0;
    for (int i = 0; i < count; free(names[i++]))
        if (strcmp(names[i]->d_name, ".") != 0 && strcmp(names[i]->d_name, "..") != 0)
            is_done = is_done && file_join(from, sizeof from, old, names[i]->d_name, NULL) == 0 &&
                      file_join(to, sizeof to, new, names[i]->d_name, NULL) == 0 &&
                      merge(book, from, to, depth + 1);
    if (count >= 0)
        free(names);
    return is_done && rmdir(old) == 0;
}

/* A link to a sibling stays right when both are copied elsewhere. */
static bool make_link(const char *link, const char *target)
{
    size_t length = (size_t)(strrchr(target, '/') + 1 - target);
    bool are_siblings = !strncmp(link, target, length) && !strchr(link + length, '/');
    return symlink(target + (are_siblings ? length : 0), link) == 0;
}

/* Resolves all names of the path but the last one, as far as they exist. */
static bool resolve(const char *given, char path[PATH_MAX], int depth)
{
    char parent[PATH_MAX], real[PATH_MAX];
    const char *slash = strrchr(given, '/');
    return depth < MOST_DEPTH && file_parent(parent, sizeof parent, given, NULL) == ONWARD_OK &&
           (realpath(parent, real) || resolve(parent, real, depth + 1)) &&
           file_join(path, PATH_MAX, real[1] ? real : "", slash ? slash + 1 : given, NULL) == 0;
}

static bool is_older(const char *path, double begin_s)
{
    return folder_is_older(path, begin_s - CLOCK_SKEW_S);
}

/* Returns false for a folder that other jobs may use too. Each name in between leads to the first
 * one, so that no chain of links grows. */
static bool join(const struct folder_change *change, const char *was, const char *is)
{
    char first[PATH_MAX], old[PATH_MAX], new[PATH_MAX], other[PATH_MAX], list[PATH_MAX];
    if (!resolve(was, first, 0) || !resolve(is, new, 0) ||
        file_join(list, sizeof list, change->book, JOB_FILES_RENAMED, NULL) != ONWARD_OK)
        return true;
    if (!realpath(first, old)) { /* It has ended with its allocation, and the ranks get `is`. */
        if (is_directory(new))
            add_to_list(list, first, new);
        return true;
    }
    if ((realpath(new, other) && !strcmp(old, other)) || (!is_directory(new) && !change->has_ended))
        return true;
    if ((is_older(old, change->first_begin_s) || is_older(new, change->begin_s)) &&
        guess(GUESS_SHARED_FOLDER, old))
        return false;
    add_to_list(list, old, new);
    if (file_parent(other, sizeof other, new, NULL) != ONWARD_OK ||
        file_make_user_directories(other, NULL) != ONWARD_OK || !merge(change->book, old, new, 0) ||
        (strcmp(first, old) != 0 && (unlink(first) != 0 || !make_link(old, first))) ||
        !make_link(first, new))
        say("warning: some files of %.300s are not in %.300s: %s", was, is, strerror(errno));
    return true;
}

/* Tries the paths from their last differing name on. Many jobs may share the folder of a day. */
static void join_deepest(const struct folder_change *change, const char *was, const char *is)
{
    char old[PATH_MAX], new[PATH_MAX];
    size_t one = strlen(was), other = strlen(is);
    while (one > 0 && other > 0 && was[one - 1] == is[other - 1])
        one--, other--;
    for (size_t more = strcspn(was + one, "/"); one < PATH_MAX / 2 && other < PATH_MAX / 2;
         more = 1 + strcspn(was + one + 1, "/")) {
        snprintf(old, sizeof old, "%.*s", (int)(one += more), was);
        snprintf(new, sizeof new, "%.*s", (int)(other += more), is);
        bool is_last = !was[one] || !was[one + 1];
        bool is_of_day = !is_last && path_is(old, PATH_OF_DAY) && is_directory(was) &&
                         guess(GUESS_SHARED_FOLDER, old);
        if (!is_of_day && join(change, old, new))
            return;
        if (is_last)
            break;
    }
    say("warning: this command's files stay in %.300s, which other jobs may use too. Later "
        "commands "
        "do not find them in %.300s",
        was, is);
}

/* Lines side by side may name the same folder. */
void folder_names_join(const struct folder_change *change, const char *was, const char *is)
{
    char lock[PATH_MAX];
    if (!*change->book || file_join(lock, sizeof lock, change->book, "joining", NULL) != ONWARD_OK)
        return;
    for (double end_s = clock_now_s() + other_line_limit_s;
         mkdir(lock, 0700) != 0 && errno == EEXIST && clock_now_s() < end_s;)
        sleep_s(look_s);
    join_deepest(change, was, is);
    rmdir(lock);
}
