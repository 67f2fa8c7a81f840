/* past.c - see past.h. The entries are undone in a table, and no file of the user's changes. */
#include "preload/files/past.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "preload/files/kept.h"
#include "preload/files/table.h"

/* A file that was overwritten in part stays as it is, since its first bytes alone make no sense. */
enum { LENGTH_WHOLE = -1, LENGTH_PATCHED = -2 };

struct version {
    int64_t length;
    char place[]; /* or PAST_ABSENT, or PAST_DIRECTORY */
};

struct past {
    struct table versions;
    bool has_failed; /* for lack of memory */
};

static struct version *put(struct past *past, const char *path, const char *place, int64_t length)
{
    struct version *version = malloc(sizeof *version + strlen(place) + 1);
    struct row *row = version ? table_add(&past->versions, path) : NULL;
    if (!row) {
        free(version);
        past->has_failed = true;
        return NULL;
    }
    version->length = length;
    strcpy(version->place, place);
    free(row->value);
    row->value = version;
    return version;
}

/* A path that no later entry has changed is as it is now. */
static struct version *get(struct past *past, const char *path)
{
    struct stat status;
    const struct row *row = table_find(&past->versions, path);
    if (row)
        return row->value;
    bool is_directory = lstat(path, &status) == 0 && S_ISDIR(status.st_mode);
    return put(past, path, is_directory ? PAST_DIRECTORY : path, LENGTH_WHOLE);
}

static bool add_present(void *past, const char *path, const struct stat *status, int depth)
{
    (void)status;
    (void)depth;
    const struct version *version = get(past, path);
    return version && !strcmp(version->place, PAST_DIRECTORY);
}

static void move_back(struct past *past, const char *from, const char *to)
{
    const struct version *moved = get(past, to);
    if (moved && put(past, from, moved->place, moved->length))
        put(past, to, PAST_ABSENT, LENGTH_WHOLE);
}

static void undo_move(struct past *past, const char *from, const char *to)
{
    char path[PATH_MAX];
    struct table inside = {0};
    if (!add_present(past, to, NULL, 0)) {
        move_back(past, from, to);
        return;
    }
    path_walk(to, add_present, past);
    for (const struct row *row = NULL; (row = table_next(&past->versions, row));)
        past->has_failed |= path_below(row->path, to) && !table_add(&inside, row->path);
    for (const struct row *row = NULL; (row = table_next(&inside, row));)
        if (path_join(path, from, path_below(row->path, to)))
            move_back(past, path, row->path);
    table_clear(&inside);
}

static void undo(struct past *past, const struct entry *entry)
{
    enum entry_kind kind = entry->head.kind;
    struct version *version;
    if (kind == ENTRY_CREATE || kind == ENTRY_RMDIR)
        put(past, entry->path, kind == ENTRY_CREATE ? PAST_ABSENT : PAST_DIRECTORY, LENGTH_WHOLE);
    else if (kind == ENTRY_MOVE)
        undo_move(past, entry->path, entry->other);
    else if (kind == ENTRY_WHOLE && *entry->other)
        put(past, entry->path, entry->other, LENGTH_WHOLE);
    else if ((version = get(past, entry->path)) && version->length != LENGTH_PATCHED)
        version->length =
            kind == ENTRY_WHOLE || kind == ENTRY_PATCH ? LENGTH_PATCHED : entry->head.number;
}

/* Copies the first bytes of a file that has grown. Returns false if the file itself has to do. */
static bool copy_beginning(const struct version *version, char *copy)
{
    static unsigned long serial;
    struct stat status;
    if (version->length < 0 || version->length > KEPT_MOST_COPIED || *version->place != '/' ||
        stat(version->place, &status) != 0 || status.st_size <= version->length ||
        !path_format(copy, "%s/past/%d.%lu", files.own, files.rank, ++serial) ||
        !path_make_parents(copy))
        return false;
    int fd = open(version->place, O_RDONLY | O_CLOEXEC);
    bool is_done = fd >= 0 && kept_copy(fd, 0, version->length, copy);
    if (fd >= 0)
        close(fd);
    return is_done;
}

static void list_versions(const struct past *past, int64_t waypoint, struct bytes *view)
{
    char copy[PATH_MAX];
    for (const struct row *row = NULL; (row = table_next(&past->versions, row));) {
        const struct version *version = row->value;
        if (!path_below(row->path, files.run))
            entry_encode(view, entry_head(ENTRY_PAST, waypoint), row->path,
                         copy_beginning(version, copy) ? copy : version->place);
    }
}

/* A temporary file has another name in each start, or may be gone with its host. */
static bool counts(const struct entry *entry)
{
    return (entry_changes_file(entry->head.kind) || entry->head.kind == ENTRY_SIZE) &&
           entry->head.step >= 0 && entry->head.rank >= 0 && entry->head.rank < files.ranks &&
           !files_is_scripts_temporary(entry->path);
}

static bool is_after(const struct entry_head *entry, const struct entry_head *waypoint)
{
    return waypoint->kind == ENTRY_WAYPOINT &&
           (entry->start != waypoint->start ? entry->start > waypoint->start
                                            : entry->time_ns > waypoint->time_ns);
}

/* Gives each waypoint a row, with a struct entry_head for each rank. */
static bool gather_waypoints(const struct entries *records, struct table *waypoints)
{
    char name[32];
    for (size_t i = 0; i < records->count; i++) {
        const struct entry_head *head = &records->at[i].head;
        if (head->kind != ENTRY_WAYPOINT || head->rank < 0 || head->rank >= files.ranks)
            continue;
        snprintf(name, sizeof name, "/%" PRId64, head->number);
        struct entry_head *heads = table_make(waypoints, name, (size_t)files.ranks * sizeof *head);
        if (!heads)
            return false;
        heads[head->rank] = *head;
    }
    return true;
}

static bool list_changed(const char *path, struct table *seen, struct bytes *view)
{
    if (table_find_above(seen, path) || path_below(path, files.run))
        return true;
    entry_encode(view, entry_head(ENTRY_CHANGED, 0), path, "");
    return table_add(seen, path) != NULL;
}

bool past_list(const struct entries *history, const size_t *live, size_t count,
               const struct entries *records, struct bytes *view)
{
    struct table waypoints = {0}, seen = {0};
    bool has_memory = gather_waypoints(records, &waypoints);
    for (size_t i = count; has_memory && waypoints.count > 0 && i > 0; i--) {
        const struct entry *entry = &history->at[live[i - 1]];
        if (counts(entry))
            has_memory =
                list_changed(entry->path, &seen, view) &&
                (entry->head.kind != ENTRY_MOVE || list_changed(entry->other, &seen, view));
    }
    for (const struct row *row = NULL; has_memory && (row = table_next(&waypoints, row));) {
        const struct entry_head *heads = row->value;
        struct past past = {.has_failed = false};
        for (size_t i = 0; i < count; i++) {
            const struct entry *entry = &history->at[live[i]];
            if (counts(entry) && is_after(&entry->head, &heads[entry->head.rank]))
                undo(&past, entry);
        }
        list_versions(&past, atoll(row->path + 1), view);
        has_memory = !past.has_failed;
        table_clear(&past.versions);
    }
    table_clear(&waypoints);
    table_clear(&seen);
    return has_memory;
}
