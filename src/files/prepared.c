/* prepared.c - see prepared.h. */
#include "files/prepared.h"

#include <fnmatch.h>
#include <string.h>

enum { CLOCK_SLACK_S = 5 };

static const char of_caches[] =
    "@(*@(cache|token|vocab|prepar|preproc|process|download|extract|feature|embedding|dataset)*|"
    "data|data[._-]*|*[._-]data|*[._-]data.*|*@(done|ready|complete|success)|"
    "*.@(bin|idx|npy|npz|arrow|parquet|pkl|pickle|so))";
static const char of_checkpoints[] =
    "@(*@(ckpt|checkpoint|snapshot|state|model)*|best*|la?(te)st*)";
static const char of_outputs[] = "@(*@(out|run|exp|log|result|checkpoint|ckpt|save|version|trial|"
                                 "work)*|?(*/)[0-9]*|*[_-]+([0-9]))";

static bool is_like(const char *name, const char *pattern)
{
    return fnmatch(pattern, name, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

void prepared_read(const char *path)
{
    static struct table seen;
    struct stat status;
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
    const char *name = path_name(path);
    if (is_like(name, "*.@(db|sqlite?(3))")) /* A database changes without entries. */
        return add_with_parents(&prepared->touched, path);
    return table_add(&prepared->created, path) &&
           (!is_like(name, of_caches) || is_like(name, of_checkpoints) ||
            add_with_parents(&prepared->wanted, path));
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
    struct stat status;
    const char *rest = path_below(top, files.first_directory);
    bool is_cache = is_like(path_name(path), of_caches) && !is_like(path_name(path), of_outputs);
    return !is_cache && is_like(rest && *rest ? rest + 1 : path_name(top), of_outputs) &&
           lstat(path, &status) == 0 && S_ISDIR(status.st_mode);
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
