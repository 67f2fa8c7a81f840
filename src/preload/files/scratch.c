/* scratch.c - see scratch.h. */
#include "preload/files/scratch.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "preload/files/alias.h"
#include "preload/files/family.h"
#include "preload/files/kept.h"
#include "preload/files/past.h"

enum { MOST_LINKS = 40 };

static struct table created;   /* by the task, before the copy */
static struct table prepared;  /* see prepared.h */
static struct table originals; /* that the task has moved or overwritten, with their new places */
static struct table changed;   /* by the task, since its setup */

static const char layer_prefix[] = "/.waypoint-";

static struct {
    struct entries view;
    int64_t waypoint;
    bool is_shown;
    struct table absent, originals; /* at the waypoint, if that is shown */
} past;

static bool fail(int reason)
{
    errno = reason;
    return false;
}

bool scratch_begin(const struct entries *view)
{
    past.view = *view;
    for (size_t i = 0; i < view->count; i++) {
        const struct entry *entry = &view->at[i];
        if ((entry->head.kind == ENTRY_CREATE && !table_add(&created, entry->path)) ||
            (entry->head.kind == ENTRY_PREPARED && !table_add(&prepared, entry->path)) ||
            (entry->head.kind == ENTRY_CHANGED && !table_add(&changed, entry->path)) ||
            (entry->head.kind == ENTRY_MOVE &&
             !table_add_text(&originals, entry->path, entry->other)))
            return false;
    }
    return true;
}

int64_t scratch_waypoint(void)
{
    return files.phase == FILES_REPEATING ? past.waypoint : 0;
}

bool scratch_place_in(int64_t layer, const char *path, char *place)
{
    return layer > 0
               ? path_format(place, "%s%s%" PRId64 "%s", files.scratch, layer_prefix, layer, path)
               : path_join(place, files.scratch, path);
}

int64_t scratch_layer_of(int64_t waypoint, const char *path)
{
    return waypoint > 0 && table_find_above(&changed, path) ? waypoint : 0;
}

static bool find_place(const char *path, char *place)
{
    return scratch_place_in(scratch_layer_of(scratch_waypoint(), path), path, place);
}

const char *scratch_path_of(const char *place)
{
    const char *rest = path_below(place, files.scratch);
    return rest && !strncmp(rest, layer_prefix, sizeof layer_prefix - 1) ? strchrnul(rest + 1, '/')
                                                                         : rest;
}

bool scratch_to_path(char *place)
{
    const char *path = scratch_path_of(place);
    if (path)
        memmove(place, path, strlen(path) + 1);
    return path != NULL;
}

bool scratch_has_prepared(void)
{
    return prepared.count > 0;
}

bool scratch_is_known(const char *path)
{
    return table_find(&created, path) || table_find(&originals, path);
}

static bool name_mark(char *mark, const char *path)
{
    return path_format(mark, "%s.removed/%" PRId64 ".%016" PRIx64, files.scratch,
                       scratch_waypoint(), table_hash(path));
}

static bool is_removed(const char *path)
{
    char above[PATH_MAX], mark[PATH_MAX];
    if (!path_join(mark, files.scratch, ".removed") || !path_exists(mark) ||
        !path_join(above, path, ""))
        return false;
    do
        if (name_mark(mark, above) && path_exists(mark))
            return true;
    while (path_go_up(above));
    return false;
}

static bool mark_removed(const char *path)
{
    char mark[PATH_MAX];
    return name_mark(mark, path) && path_make_parents(mark) &&
           (mkdir(mark, 0777) == 0 || errno == EEXIST);
}

static bool show_past(const struct entry *entry)
{
    char place[PATH_MAX];
    if (!strcmp(entry->other, PAST_ABSENT))
        return table_add(&past.absent, entry->path);
    if (strcmp(entry->other, PAST_DIRECTORY) != 0)
        return table_add_text(&past.originals, entry->path, entry->other);
    /* A quicker rank may have made the directory, or have removed it again. */
    if (!path_exists(entry->path) && !is_removed(entry->path) && find_place(entry->path, place) &&
        path_make_parents(place))
        (void)mkdir(place, 0777);
    return true;
}

bool scratch_catch_up(void)
{
    int64_t waypoint = files.progress->waypoint;
    bool is_shown = files.progress->shows_past;
    if (files.phase != FILES_REPEATING || (waypoint == past.waypoint && is_shown == past.is_shown))
        return true;
    past.waypoint = waypoint;
    past.is_shown = is_shown;
    table_clear(&past.absent);
    /* The rows stay, since an open listing may point to one. */
    for (struct row *row = NULL; (row = table_next(&past.originals, row));)
        if (row->value)
            *(char *)row->value = '\0';
    for (size_t i = 0; is_shown && i < past.view.count; i++) {
        const struct entry *entry = &past.view.at[i];
        if (entry->head.kind == ENTRY_PAST && entry->head.number == waypoint && !show_past(entry))
            return false;
    }
    return true;
}

/* Returns the table that counts in this phase. */
static const struct table *choose(const struct table *in_setup, const struct table *at_waypoint)
{
    static const struct table empty;
    return files.phase == FILES_REPEATED_SETUP ? in_setup
           : files.phase == FILES_REPEATING    ? at_waypoint
                                               : &empty;
}

static bool is_prepared(const char *path)
{
    return files.phase == FILES_REPEATED_SETUP && table_find_above(&prepared, path);
}

bool scratch_shows_real(const char *path)
{
    return (!table_find_above(choose(&created, &past.absent), path) || is_prepared(path)) &&
           !is_removed(path);
}

bool scratch_lists_real(const char *directory, const char *path)
{
    return scratch_shows_real(path) && (!is_prepared(path) || scratch_shows_real(directory));
}

void scratch_prepare_again(const char *path)
{
    if (is_prepared(path))
        (void)mark_removed(path); /* Otherwise the path exists, and the caller says so. */
}

/* Returns what lies under the scratch tree at this path, or NULL. */
static const char *find_real(const char *path, struct stat *status)
{
    const struct row *row = table_find(choose(&originals, &past.originals), path);
    if (!scratch_shows_real(path))
        return NULL;
    if (row && row->value && lstat(row->value, status) == 0 && S_ISREG(status->st_mode))
        return row->value;
    if (lstat(path, status) == 0)
        return path;
    static char orphan[PATH_MAX];
    return alias_find_orphan(path, orphan) && lstat(orphan, status) == 0 ? orphan : NULL;
}

bool scratch_has_real(const char *path)
{
    struct stat status;
    return find_real(path, &status) != NULL;
}

const char *scratch_next_original(const char *directory, const struct row **cursor)
{
    while ((*cursor = table_next(choose(&originals, &past.originals), *cursor))) {
        const char *path = (*cursor)->path, *rest = path_below(path, directory);
        if (rest && *rest && !strchr(rest + 1, '/') && !path_exists(path) && scratch_has_real(path))
            return rest + 1;
    }
    return NULL;
}

static bool is_real_node(const char *path)
{
    struct stat status;
    return lstat(path, &status) == 0 && is_node(status.st_mode);
}

bool scratch_locate(const char *path, char *place)
{
    struct stat upper = {0}, lower;
    const char *real = find_real(path, &lower);
    if (!find_place(path, place))
        real = path;
    else if (lstat(place, &upper) == 0 && real &&
             !(S_ISDIR(upper.st_mode) && S_ISDIR(lower.st_mode)))
        real = NULL;
    if (is_node(upper.st_mode) && is_real_node(path))
        real = path;
    if (real)
        path_join(place, real, "");
    return !real;
}

bool scratch_is_directory(const char *path)
{
    char place[PATH_MAX];
    struct stat status;
    if (files_are_repeated() && files_follow(path))
        scratch_locate(path, place);
    else if (!path_join(place, path, ""))
        return false;
    /* A canonical path keeps the links of these two. */
    bool follows = path_below(path, "/proc") || path_below(path, "/dev");
    return (follows ? stat(place, &status) : lstat(place, &status)) == 0 &&
           (S_ISDIR(status.st_mode) || fail(ENOTDIR));
}

static bool read_visible_link(const char *path, char *target)
{
    char place[PATH_MAX];
    if (!files_are_repeated())
        return path_read_link(path, target);
    /* Most names are no links, in either tree. */
    if (!path_read_link(path, target) &&
        !(find_place(path, place) && path_read_link(place, target)))
        return false;
    if (!files_follow(path))
        return true;
    scratch_locate(path, place);
    return path_read_link(place, target);
}

static bool make_absolute(int directory, const char *given, char *path)
{
    char base[PATH_MAX] = "";
    if (*given != '/' && !(directory == AT_FDCWD ? getcwd(base, sizeof base) != NULL
                                                 : path_of_descriptor(directory, base)))
        return fail(errno == ERANGE || errno == ENAMETOOLONG ? ENAMETOOLONG : EBADF);
    if (!path_format(path, "%s%s%s", base, *base ? "/" : "", given))
        return false;
    scratch_to_path(path);
    return true;
}

/* The scratch tree would only miss the directory. */
static bool is_below_file(const char *path)
{
    char above[PATH_MAX];
    if (!files_are_repeated() || path_exists(path) || errno != ENOTDIR ||
        !path_join(above, path, ""))
        return false;
    while (path_go_up(above) && !scratch_is_directory(above))
        if (errno == ENOTDIR && path_exists(above))
            return true;
    return false;
}

bool scratch_canonical(int directory, const char *given, bool follows, char *path)
{
    char rest[PATH_MAX], target[PATH_MAX];
    int links = 0;
    if (!make_absolute(directory, given, rest))
        return false;
    *path = '\0';
    for (char *name = rest; *(name += strspn(name, "/"));) {
        size_t length = strcspn(name, "/"), end = strlen(path);
        bool is_dots = length <= 2 && !strncmp(name, "..", length);
        if (is_dots && *path && (length == 2 || !name[length]) && !scratch_is_directory(path))
            return false;
        if (is_dots && length == 2)
            path_go_up(path);
        else if (!is_dots) {
            if (end + length + 2 > PATH_MAX)
                return fail(ENAMETOOLONG);
            sprintf(path + end, "/%.*s", (int)length, name);
            alias_apply(path);
        }
        name += length;
        /* The links of /proc lead to descriptors, which need no path. */
        if (strlen(path) <= end || (!follows && !name[strspn(name, "/")]) ||
            path_below(path, "/proc") || path_below(path, "/dev") ||
            !read_visible_link(path, target))
            continue;
        if (++links > MOST_LINKS || strlen(target) + strlen(name) >= PATH_MAX)
            return fail(links > MOST_LINKS ? ELOOP : ENAMETOOLONG);
        path[*target == '/' ? 0 : end] = '\0';
        strcat(target, name);
        name = strcpy(rest, target);
    }
    return *path ? !is_below_file(path) || fail(ENOTDIR) : path_join(path, "/", "");
}

/* The scratch tree gets the path's parent if the program can see that directory, and may write. */
static bool prepare(const char *path, char *place)
{
    char parent[PATH_MAX];
    if (!path_join(parent, path, ""))
        return false;
    path_go_up(parent);
    scratch_locate(*parent ? parent : "/", place);
    return (access(place, W_OK) == 0 || is_prepared(path)) && find_place(path, place) &&
           path_make_parents(place);
}

bool scratch_create(const char *path, bool is_directory, char *place)
{
    struct stat status;
    if (!is_directory)
        scratch_prepare_again(path);
    return find_real(path, &status) && !is_prepared(path) ? fail(EEXIST) : prepare(path, place);
}

static bool name_lent_mark(char *mark, const char *path)
{
    return path_format(mark, "%s.removed/lent.%016" PRIx64, files.scratch, table_hash(path));
}

/* A node needs real directories above it. They go again with those of the scratch tree. */
static bool lend_parents(const char *path)
{
    char above[PATH_MAX], place[PATH_MAX];
    struct stat status;
    for (const char *end = path; (end = strchr(end + 1, '/'));) {
        if (!path_format(above, "%.*s", (int)(end - path), path) || path_exists(above))
            continue;
        mode_t mode = find_place(above, place) && stat(place, &status) == 0 ? status.st_mode : 0700;
        if (!name_lent_mark(place, above) || !path_make_parents(place) ||
            !path_mark_number(place, 1) || (mkdir(above, mode & 07777) != 0 && errno != EEXIST))
            return false;
    }
    return true;
}

void scratch_lend_directory(const char *path)
{
    char parent[PATH_MAX];
    if (path_join(parent, path, "") && path_go_up(parent) && !path_exists(parent) &&
        scratch_is_directory(parent))
        (void)lend_parents(path); /* Otherwise the caller's own call fails. */
}

bool scratch_create_node(const char *path, char *place)
{
    return scratch_create(path, false, place) && (!path_exists(place) || fail(EEXIST)) &&
           (!is_real_node(path) || unlink(path) == 0) && lend_parents(path);
}

static bool make_sparse(const char *place, off_t size)
{
    int fd = open(place, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    if (fd < 0)
        return errno == EEXIST; /* Another rank was faster. */
    bool is_done = ftruncate(fd, size) == 0;
    return close(fd) == 0 && is_done;
}

bool scratch_change(const char *path, int flags, char *place)
{
    char real[PATH_MAX];
    struct stat status;
    if (scratch_locate(path, real))
        return path_exists(real) || !(flags & O_CREAT) ? path_join(place, real, "")
                                                       : prepare(path, place);
    if (lstat(real, &status) != 0 || (!S_ISREG(status.st_mode) && !S_ISLNK(status.st_mode)))
        return path_join(place, real, "");
    if (!find_place(path, place) || !path_make_parents(place))
        return false;
    /* Nobody reads a large log back, so its length is enough. */
    if ((flags & O_TRUNC) || ((flags & O_APPEND) && status.st_size > KEPT_MOST_COPIED))
        return make_sparse(place, flags & O_TRUNC ? 0 : status.st_size);
    return path_copy(real, place);
}

static bool is_empty(const char *path, const char *place)
{
    char inner[PATH_MAX];
    bool has_any = false;
    DIR *directory = opendir(place);
    for (struct dirent *entry; directory && !has_any && (entry = readdir(directory));)
        has_any = strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
                  path_format(inner, "%s/%s", path, entry->d_name) && scratch_shows_real(inner);
    if (directory)
        closedir(directory);
    return !has_any;
}

bool scratch_remove(const char *path, bool is_directory)
{
    char place[PATH_MAX];
    struct stat status;
    const char *real = find_real(path, &status);
    if (!is_directory && !scratch_locate(path, place) && is_real_node(place) && unlink(place) != 0)
        return false;
    if (real && S_ISDIR(status.st_mode) != is_directory)
        return fail(is_directory ? ENOTDIR : EISDIR);
    if (real && is_directory && !is_empty(path, real))
        return fail(ENOTEMPTY);
    if (!find_place(path, place) ||
        ((is_directory ? rmdir(place) : unlink(place)) != 0 && !(real && errno == ENOENT)))
        return false;
    if (is_directory && name_lent_mark(place, path) && unlink(place) == 0)
        (void)rmdir(path); /* Another process may have put a file there. */
    return !(real || scratch_waypoint() > 0) || mark_removed(path);
}

/* A real directory leaves its files behind: a setup renames one to get it out of the way. */
bool scratch_rename(const char *from, const char *to)
{
    char source[PATH_MAX], target[PATH_MAX];
    struct stat status, replaced;
    bool is_real = find_real(from, &status), replaces = find_real(to, &replaced);
    if (!strcmp(from, to))
        return true;
    if (is_real && S_ISDIR(status.st_mode)
            ? !prepare(from, source) || (mkdir(source, 0777) != 0 && errno != EEXIST)
            : !scratch_change(from, 0, source))
        return false;
    if (replaces && S_ISDIR(replaced.st_mode) && !is_empty(to, to))
        return fail(ENOTEMPTY);
    return prepare(to, target) && rename(source, target) == 0 &&
           (!(is_real || scratch_waypoint() > 0) || mark_removed(from)) &&
           (!replaces || mark_removed(to));
}
