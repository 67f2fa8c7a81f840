/* alias.c - see alias.h. */
#include "preload/files/alias.h"

#include <ctype.h>
#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/grow.h"
#include "base/guess.h"
#include "preload/files/family.h"
#include "preload/files/follow.h"
#include "preload/files/scratch.h"
#include "preload/files/table.h"

enum { LEAST_DIGITS = 4, LEAST_RANDOM_BYTES = 6 };

struct made {
    char *path;
    int64_t waypoint;
};

static struct {
    struct entries view;
    struct made *made; /* by this process in the repeated setup, in their order */
    size_t made_count;
    struct table aliases; /* the keys have no aliases among their directories */
    struct table taken;   /* the aliases' values */
    struct table orphans; /* with their places */
    atomic_bool is_any;
} names;

void alias_shape(const char *path, int64_t waypoint, char *shape)
{
    size_t first = waypoint > 0 ? (size_t)sprintf(shape, "%" PRId64 "/", waypoint) : 0;
    size_t length = first, digits = 0, host_length = strlen(files.host);
    for (const char *at = path_name(path); *at && length < NAME_MAX;) {
        bool is_host = host_length > 0 && !strncmp(at, files.host, host_length) &&
                       !isalnum((unsigned char)at[host_length]) &&
                       (length == 0 || !isalpha((unsigned char)shape[length - 1]));
        size_t skipped = is_host ? host_length : strspn(at, "0123456789");
        digits += is_host ? LEAST_DIGITS : skipped;
        shape[length++] = skipped > 0 ? '#' : *at;
        at += skipped > 0 ? skipped : 1;
    }
    shape[digits >= LEAST_DIGITS ? length : first] = '\0';
}

void alias_begin(struct entries *view)
{
    names.view = *view;
    *view = (struct entries){0};
}

static void replace(char *path)
{
    const struct row *row = table_find(&names.aliases, path);
    if (row)
        path_join(path, row->value, "");
}

void alias_apply(char *path)
{
    if (!files_are_repeated() || files.phase == FILES_DETACHED)
        replace(path);
}

void alias_apply_all(char *path)
{
    char given[PATH_MAX], *save = NULL;
    if (names.aliases.count == 0 || !path_join(given, path, ""))
        return;
    *path = '\0';
    for (char *name = strtok_r(given, "/", &save); name; name = strtok_r(NULL, "/", &save)) {
        snprintf(path + strlen(path), PATH_MAX - strlen(path), "/%s", name);
        replace(path);
    }
}

static void add(const char *alias, const char *path)
{
    if (table_add_text(&names.aliases, alias, path))
        table_add(&names.taken, path);
}

static void read_aliases(void)
{
    char all[PATH_MAX], path[PATH_MAX];
    struct entries entries = {0};
    DIR *directory = path_join(all, files.own, "/aliases") ? opendir(all) : NULL;
    for (struct dirent *entry; directory && (entry = readdir(directory));)
        if (!strchr(entry->d_name, '.') && path_format(path, "%s/%s", all, entry->d_name) &&
            entries_read(&entries, path) != ONWARD_OK)
            files_warn(path, "cannot be read, so the task may get a second output folder");
    if (directory)
        closedir(directory);
    for (size_t i = 0; i < entries.count; i++)
        if (entries.at[i].head.kind == ENTRY_MOVE)
            add(entries.at[i].path, entries.at[i].other);
        else if (entries.at[i].head.kind == ENTRY_CREATE && files.is_executed)
            table_add_text(&names.orphans, entries.at[i].path, entries.at[i].other);
    entries_free(&entries);
}

static void publish(const char *alias, const char *path)
{
    char name[32];
    struct bytes bytes = {0};
    snprintf(name, sizeof name, "aliases/%016" PRIx64, table_hash(alias));
    entries_begin(&bytes);
    entry_encode(&bytes, entry_head(ENTRY_MOVE, 0), alias, path);
    if (bytes.has_failed || entries_publish(name, bytes.data, bytes.size) != ONWARD_OK)
        files_warn(alias, "may become a second output folder: %.200s cannot be written", files.own);
    free(bytes.data);
}

static bool is_alike(const struct entry *entry, const char *path, const char *shape)
{
    const char *slash = strchr(shape, '/');
    if (!strcmp(entry->other, shape) && (!slash || slash[1]))
        return true;
    return slash && !strncmp(entry->other, shape, (size_t)(slash - shape) + 1) &&
           strlen(path_name(path)) >= LEAST_RANDOM_BYTES && strlen(entry->path) == strlen(path);
}

static bool find_made(int64_t waypoint, const char *made, char *place)
{
    return scratch_place_in(scratch_layer_of(waypoint, made), made, place) && path_exists(place);
}

/* Returns the first setup's earliest path that `path` can stand for, or NULL. Any rank may have won
 * the race for a directory. `made` is the path as this start has spelled it. */
static const char *match(int64_t waypoint, const char *made, const char *path, bool is_directory)
{
    char shape[NAME_MAX + 1], again[PATH_MAX], place[PATH_MAX];
    const char *found = NULL;
    size_t parent_length = (size_t)(path_name(path) - path);
    alias_shape(path, waypoint, shape);
    for (size_t i = 0; *shape && i < names.view.count; i++) {
        const struct entry *entry = &names.view.at[i];
        struct stat status;
        if (entry->head.kind != ENTRY_CREATE || !is_alike(entry, path, shape) ||
            strncmp(entry->path, path, parent_length) != 0 ||
            strchr(entry->path + parent_length, '/') || table_find(&names.taken, entry->path) ||
            lstat(entry->path, &status) != 0 || S_ISDIR(status.st_mode) != is_directory ||
            !path_format(again, "%.*s%s", (int)(path_name(made) - made), made,
                         path_name(entry->path)) ||
            find_made(waypoint, again, place))
            continue;
        if (entry->head.rank == files.rank)
            return guess(GUESS_RENAMED_OUTPUT, entry->path) ? entry->path : NULL;
        found = is_directory && !found ? entry->path : found;
    }
    return found && guess(GUESS_RENAMED_OUTPUT, found) ? found : NULL;
}

static bool is_unknown(const char *path)
{
    return !scratch_is_known(path) && !path_exists(path);
}

static bool name_list_of_programs(char *path)
{
    return path_format(path, "%s/made.%d", files.own, files.rank);
}

/* An executed program has mostly ended before the start arrives, so the rank settles its paths. */
static void tell_rank(const char *made)
{
    char list[PATH_MAX];
    int fd = name_list_of_programs(list)
                 ? open(list, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600)
                 : -1;
    if (fd < 0 || !write_all(fd, made, strlen(made) + 1))
        files_warn(made, "may be missing after the restore: %.200s cannot be written", files.own);
    if (fd >= 0)
        close(fd);
}

static bool remember(const char *made)
{
    char *copy = strdup(made);
    struct made *grown = copy ? grow_by_one(names.made, names.made_count, sizeof *grown) : NULL;
    if (!grown) {
        free(copy);
        return false;
    }
    names.made = grown;
    grown[names.made_count].path = copy;
    grown[names.made_count++].waypoint = scratch_waypoint();
    return true;
}

void alias_created(const char *made, bool is_directory)
{
    char path[PATH_MAX];
    if (files.phase == FILES_DETACHED || !is_unknown(made) ||
        (!files.is_executed && !remember(made)))
        return;
    if (files.is_executed && files.phase == FILES_REPEATED_SETUP)
        tell_rank(made);
    if (!is_directory || !path_join(path, made, ""))
        return;
    read_aliases();
    alias_apply_all(path);
    const char *first = is_unknown(path) ? match(scratch_waypoint(), made, path, true) : NULL;
    if (first) {
        add(path, first);
        publish(path, first);
    }
}

static void settle(int64_t waypoint, const char *made, bool is_copied);

/* A directory that was renamed into its place has files that nobody has created under that name. */
static void settle_inside(int64_t waypoint, const char *made, const char *place)
{
    char inner[PATH_MAX];
    DIR *directory = opendir(place);
    for (struct dirent *entry; directory && (entry = readdir(directory));)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
            path_format(inner, "%s/%s", made, entry->d_name))
            settle(waypoint, inner, true);
    if (directory)
        closedir(directory);
}

/* A setup may fill a host's own disk, which is empty on a new host. */
static void settle(int64_t waypoint, const char *made, bool is_copied)
{
    char path[PATH_MAX], place[PATH_MAX];
    struct stat status;
    if (!find_made(waypoint, made, place) || lstat(place, &status) != 0 ||
        !path_join(path, made, ""))
        return;
    alias_apply_all(path);
    if (!is_unknown(path))
        return;
    is_copied |= files.is_script && (entry_host(path) || files_is_scripts_temporary(path));
    const char *first = S_ISDIR(status.st_mode) ? NULL : match(waypoint, made, path, false);
    if (first)
        add(path, first);
    else if (!S_ISDIR(status.st_mode) && !is_copied)
        table_add_text(&names.orphans, path, place);
    else if (follow_create(path) &&
             (!path_make_parents(path) ||
              (S_ISDIR(status.st_mode)
                   ? mkdir(path, files.is_script ? status.st_mode & 0777 : 0777) != 0
                   : !path_copy(place, path))))
        journal_retract();
    if (is_copied && S_ISDIR(status.st_mode))
        settle_inside(waypoint, made, place);
}

static void settle_for_programs(void)
{
    char list[PATH_MAX], *made = NULL;
    size_t room = 0;
    FILE *file = name_list_of_programs(list) ? fopen(list, "re") : NULL;
    while (file && getdelim(&made, &room, '\0', file) > 0)
        settle(0, made, true);
    if (file)
        fclose(file);
    free(made);
}

static void publish_for_programs(void)
{
    char name[32];
    struct bytes bytes = {0};
    snprintf(name, sizeof name, "aliases/of-%d", files.rank);
    entries_begin(&bytes);
    for (const struct row *row = NULL; (row = table_next(&names.aliases, row));)
        entry_encode(&bytes, entry_head(ENTRY_MOVE, 0), row->path, row->value);
    for (const struct row *row = NULL; (row = table_next(&names.orphans, row));)
        entry_encode(&bytes, entry_head(ENTRY_CREATE, 0), row->path, row->value);
    if (bytes.has_failed || entries_publish(name, bytes.data, bytes.size) != ONWARD_OK)
        files_warn(files.own, "cannot be written, so a command may miss files of the setup");
    free(bytes.data);
}

void alias_arrive(void)
{
    bool is_rank = !family_is_child();
    read_aliases();
    for (size_t i = 0; i < names.made_count; i++) {
        settle(names.made[i].waypoint, names.made[i].path, false);
        free(names.made[i].path);
    }
    if (is_rank)
        settle_for_programs();
    free(names.made);
    names.made = NULL;
    names.made_count = 0;
    entries_free(&names.view);
    names.is_any = names.aliases.count > 0 || names.orphans.count > 0;
    if (is_rank && names.is_any)
        publish_for_programs();
}

bool alias_is_any(void)
{
    return names.is_any;
}

bool alias_find_orphan(const char *path, char *place)
{
    const struct row *row = table_find(&names.orphans, path);
    return row && !path_exists(path) && path_exists(row->value) && path_join(place, row->value, "");
}
