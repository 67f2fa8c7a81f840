/* prepared.c - see prepared.h. */
#include "preload/files/prepared.h"

#include "base/guess.h"
#include "base/path_traits.h"

#include <string.h>

enum { CLOCK_SLACK_S = 5 };

void prepared_read(const char *path)
{
    static struct table seen;
    struct stat status;
    if (seen.count >= TABLE_MOST_READ) /* A second entry for a path does no harm. */
        table_clear(&seen);
    if (!table_find(&seen, path) && stat(path, &status) == 0 && S_ISREG(status.st_mode) &&
        status.st_ctime + CLOCK_SLACK_S >= files.task_begin_s && table_add(&seen, path))
        journal_add_amendable(ENTRY_READ, path, "", 0, &(struct journal_place){0});
}

static bool add_with_parents(struct table *table, const char *path)
{
    char above[PATH_MAX];
    for (bool has_more = path_join(above, path, ""); has_more && !table_find(table, above);
         has_more = path_go_up(above))
        if (!table_add(table, above))
            return false;
    return true;
}

static bool add_created(struct prepared *prepared, const char *path)
{
    if (path_is(path, PATH_DATABASE)) /* A database changes without entries. */
        return add_with_parents(&prepared->touched, path);
    return table_add(&prepared->created, path) &&
           (!path_is(path, PATH_CACHE) || path_is(path, PATH_CHECKPOINT) ||
            !guess(GUESS_CACHE_NAME, path) || add_with_parents(&prepared->wanted, path));
}

bool prepared_add(struct prepared *prepared, const struct entry *entry)
{
    enum entry_kind kind = entry->head.kind;
    if (kind == ENTRY_HOME || kind == ENTRY_INPUT || path_below(entry->path, files.run))
        return true;
    if (kind == ENTRY_READ)
        return add_with_parents(&prepared->wanted, entry->path);
    if (kind == ENTRY_OUTPUT || entry->head.step >= 0)
        return add_with_parents(&prepared->touched, entry->path) &&
               (kind != ENTRY_MOVE || add_with_parents(&prepared->touched, entry->other));
    if (kind == ENTRY_MOVE || kind == ENTRY_RMDIR)
        table_remove(&prepared->created, table_find(&prepared->created, entry->path));
    if (kind == ENTRY_MOVE && !path_below(entry->other, files.run))
        return add_created(prepared, entry->other);
    return kind != ENTRY_CREATE || add_created(prepared, entry->path);
}

bool prepared_is_gone(const struct prepared *prepared, const char *path)
{
    return table_find(&prepared->created, path) && !table_find(&prepared->touched, path) &&
           !path_exists(path);
}

/* Returns the highest directory above the path that the setup has created, or the path itself. */
static const char *find_top(const struct prepared *prepared, const char *path)
{
    char above[PATH_MAX];
    const char *top = NULL;
    for (bool has_more = path_join(above, path, ""); has_more; has_more = path_go_up(above)) {
        const struct row *row = table_find(&prepared->created, above);
        top = row ? row->path : top;
    }
    return top;
}

/* A setup that finds its output folder takes another one, or refuses to begin. */
static bool is_output_folder(const char *path, const char *top)
{
    const char *rest = path_below(top, files.first_directory);
    bool is_cache = path_is(path, PATH_CACHE) && !path_is(path_name(path), PATH_OUTPUT);
    return !is_cache && path_is(rest && *rest ? rest + 1 : path_name(top), PATH_OUTPUT) &&
           path_is_directory(path) && guess(GUESS_OUTPUT_NAME, path);
}

void prepared_list(const struct prepared *prepared, struct bytes *view)
{
    for (const struct row *row = NULL; (row = table_next(&prepared->wanted, row));) {
        const char *top = find_top(prepared, row->path);
        if (top && !table_find(&prepared->touched, row->path) && !is_output_folder(row->path, top))
            entry_encode(view, entry_head(ENTRY_PREPARED, 0), row->path, "");
    }
}

void prepared_free(struct prepared *prepared)
{
    table_clear(&prepared->created);
    table_clear(&prepared->wanted);
    table_clear(&prepared->touched);
}
