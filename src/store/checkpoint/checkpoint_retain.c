/* checkpoint_retain.c - removes old checkpoints and the leftovers of unfinished ones. */
#include <errno.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/checkpoint/checkpoint.h"
#include "store/checkpoint/checkpoint_internal.h"
#include "store/checkpoint/checkpoint_list.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"

/* The pieces of a folder that stay: those that a master names, and those of later incarnations. */
struct needed {
    const struct checkpoint_shard *shards; /* NULL: there is no master */
    uint32_t count;
    int64_t incarnation;
};

static bool is_needless(void *context, const struct saved_file *file)
{
    const struct needed *needed = context;
    for (uint32_t i = 0; i < needed->count; i++)
        if (strcmp(needed->shards[i].file, file->name) == 0)
            return false;
    return file->id.incarnation <= needed->incarnation;
}

/* Without a master, the empty folder is removed too. */
static int prune_folder(const char *run, int64_t step, struct needed needed, struct error *error)
{
    char path[PATH_MAX];
    const struct saved_place folder = {.directory = path};
    int code = checkpoint_shards_path(path, run, step, error);
    if (code == ONWARD_OK)
        code = saved_prune(&folder, SAVED_PIECE, is_needless, &needed, error);
    if (code == ONWARD_OK && !needed.shards && rmdir(path) != 0 && errno != ENOENT &&
        errno != ENOTEMPTY)
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "%s: cannot remove", path);
    return code;
}

static int sync_checkpoints(const char *run, struct error *error)
{
    char path[PATH_MAX];
    int code = checkpoint_directory(path, run, error);
    return code != ONWARD_OK ? code : file_sync_directory(path, error);
}

int checkpoint_check_removal(const char *run, int64_t step, struct error *error)
{
    char path[PATH_MAX];
    struct stat status;
    int code = checkpoint_master_path(path, run, step, error);
    if (code == ONWARD_OK && lstat(path, &status) == 0 && S_ISDIR(status.st_mode))
        code = error_set(error, ONWARD_ERR_INPUT,
                         "%s: is a directory, expected the master of a checkpoint", path);
    if (code == ONWARD_OK)
        code = checkpoint_shards_path(path, run, step, error);
    if (code == ONWARD_OK && lstat(path, &status) == 0 && !S_ISDIR(status.st_mode))
        code = error_set(error, ONWARD_ERR_INPUT, "%s: expected the directory of its shards", path);
    return code;
}

/* The master's removal is synced first, so that a crash never leaves a master without shards. */
int checkpoint_remove(const char *run, int64_t step, struct error *error)
{
    char path[PATH_MAX];
    int code = checkpoint_check_removal(run, step, error);
    if (code == ONWARD_OK)
        code = checkpoint_master_path(path, run, step, error);
    if (code != ONWARD_OK)
        return code;
    if (unlink(path) != 0)
        return error_set_errno(error, errno == ENOENT ? ONWARD_ERR_NOT_FOUND : ONWARD_ERR_IO, errno,
                               "%s: cannot remove", path);
    code = sync_checkpoints(run, error);
    if (code == ONWARD_OK)
        code = checkpoint_clear_mark(run, step, error);
    return code != ONWARD_OK ? code
                             : prune_folder(run, step, (struct needed){NULL, 0, INT64_MAX}, error);
}

static int move_into(const char *folder, const char *path, struct error *error)
{
    char target[PATH_MAX];
    int code = file_join(target, sizeof target, folder, strrchr(path, '/') + 1, error);
    if (code == ONWARD_OK && rename(path, target) != 0 && errno != ENOENT)
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "%s: cannot move to %s", path, folder);
    return code;
}

static int set_aside(const char *run, int64_t step, const char *folder, struct error *error)
{
    int (*const finders[])(char *, const char *, int64_t, struct error *) = {
        checkpoint_master_path, checkpoint_mark_path, checkpoint_shards_path};
    char path[PATH_MAX], target[PATH_MAX];
    int code = file_join(target, sizeof target, run, folder, error);
    if (code == ONWARD_OK && mkdir(target, 0755) != 0 && errno != EEXIST)
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "%s: cannot create", target);
    for (size_t i = 0; i < sizeof finders / sizeof *finders && code == ONWARD_OK; i++)
        if ((code = finders[i](path, run, step, error)) == ONWARD_OK)
            code = move_into(target, path, error);
    return code == ONWARD_OK ? sync_checkpoints(run, error) : code;
}

int checkpoint_undo_after(const char *run, int64_t step, int64_t incarnation, int64_t *newest,
                          struct error *error)
{
    char folder[64];
    struct checkpoint_entry *entries = NULL;
    size_t count = 0, moved = 0;
    snprintf(folder, sizeof folder, "ckpt.undone.%lld", (long long)incarnation);
    int code = checkpoint_list(run, NULL, &entries, &count, error);
    for (; code == ONWARD_OK && moved < count && entries[moved].id.step > step; moved++)
        code = set_aside(run, entries[moved].id.step, folder, error);
    *newest = moved < count ? entries[moved].id.step : -1;
    free(entries);
    return code;
}

/* Removes the shards of a step that no master names. If the master exists but is unreadable, all
 * shards stay. */
static int sweep_step(const char *run, int64_t step, const struct checkpoint_listing *listing,
                      int64_t incarnation, struct error *error)
{
    struct needed needed = {.incarnation = incarnation};
    for (size_t i = 0; i < listing->count; i++) {
        if (listing->entries[i].id.step != step)
            continue;
        if (!listing->shards[i])
            return ONWARD_OK;
        needed = (struct needed){listing->shards[i], listing->entries[i].shard_count, incarnation};
    }
    return prune_folder(run, step, needed, error);
}

struct committed {
    const char *run;
    int64_t step;
};

/* Leftovers in RUN/ckpt are unfinished files of earlier steps, and marks that bar no checkpoint. */
static bool is_left_over(void *context, const struct saved_file *file)
{
    const struct committed *committed = context;
    if (file->is_unfinished)
        return file->id.step < committed->step;
    return file->level == SAVED_MARK && checkpoint_mark_is_void(committed->run, file->id.step);
}

static int sweep(const char *run, const struct checkpoint_id *committed,
                 const struct checkpoint_listing *listing, struct error *error)
{
    char path[PATH_MAX];
    struct saved_list list;
    int code = checkpoint_scan(run, SAVED_FOLDER, &list, error);
    for (size_t i = 0; i < list.count && code == ONWARD_OK; i++)
        if (list.files[i].id.step <= committed->step)
            code = sweep_step(run, list.files[i].id.step, listing, committed->incarnation, error);
    free(list.files);
    if (code == ONWARD_OK)
        code = checkpoint_directory(path, run, error);
    if (code != ONWARD_OK)
        return code;
    return saved_prune(&(struct saved_place){.directory = path}, SAVED_CHECKPOINT | SAVED_MARK,
                       is_left_over, &(struct committed){run, committed->step}, error);
}

int checkpoint_sweep(const char *run, int64_t incarnation, int64_t above, struct error *error)
{
    char master[PATH_MAX];
    struct stat status;
    struct saved_list list;
    int code = checkpoint_scan(run, SAVED_FOLDER, &list, error);
    for (size_t i = 0; i < list.count && list.files[i].id.step > above && code == ONWARD_OK; i++) {
        int64_t step = list.files[i].id.step;
        code = checkpoint_master_path(master, run, step, error);
        if (code == ONWARD_OK && lstat(master, &status) != 0 && errno == ENOENT)
            code = prune_folder(run, step, (struct needed){NULL, 0, incarnation}, error);
    }
    free(list.files);
    return code;
}

bool checkpoint_parse_best(const char *text, struct checkpoint_best *best)
{
    const char *colon = strrchr(text, ':');
    size_t length = colon ? (size_t)(colon - text) : 0;
    if (length == 0 || length >= sizeof best->metric)
        return false;
    *best = (struct checkpoint_best){.highest = strcmp(colon, ":max") == 0};
    memcpy(best->metric, text, length);
    return best->highest || strcmp(colon, ":min") == 0;
}

/* Checkpoints beyond the committed step date from before a rollback. They do not count towards
 * those to keep. */
static bool counts(const struct checkpoint_entry *entry, const struct checkpoint_id *committed)
{
    return entry->usable && entry->id.step <= committed->step;
}

/* Returns the entry with the best metric, or NULL. The newest wins a tie. */
static const struct checkpoint_entry *find_best(const struct checkpoint_entry *entries,
                                                size_t count, const struct checkpoint_id *committed,
                                                const struct checkpoint_best *best)
{
    const struct checkpoint_entry *found = NULL;
    for (size_t i = 0; i < count && best->metric[0]; i++) {
        double value = entries[i].metric.value;
        if (!counts(&entries[i], committed) || !isfinite(value) ||
            strcmp(entries[i].metric.name, best->metric) != 0)
            continue;
        if (!found || (best->highest ? value > found->metric.value : value < found->metric.value))
            found = &entries[i];
    }
    return found;
}

/* `newer` counts only the usable checkpoints newer than `entry`, so that a damaged or foreign one
 * never displaces a good one. */
static bool is_kept(const struct checkpoint_entry *entry, const struct checkpoint_keep *keep,
                    const struct checkpoint_entry *best, uint32_t newer)
{
    if (entry->foreign || entry->unsure || newer == 0 || newer < keep->newest || entry == best)
        return true;
    return entry->usable && keep->every > 0 && entry->id.step % keep->every == 0;
}

/* Returns the step up to which the program has verified its results, or -1 if it verifies none. */
static int64_t read_verified_step(const char *run)
{
    json_t *root = run_file_load(run, "evidence/verified");
    int64_t step = root ? json_integer_value(json_object_get(root, "step")) : -1;
    json_decref(root);
    return step;
}

static int remove_old(const char *run, const struct checkpoint_id *committed,
                      const struct checkpoint_keep *keep, const struct checkpoint_listing *listing,
                      struct error *error)
{
    const struct checkpoint_entry *entries = listing->entries;
    const struct checkpoint_entry *best =
        find_best(entries, listing->count, committed, &keep->best);
    uint32_t newer = 0, finite = 0;
    int64_t verified_step = read_verified_step(run);
    int code = ONWARD_OK;
    for (size_t i = 0; i < listing->count && code == ONWARD_OK; i++) {
        bool is_finite = counts(&entries[i], committed) &&
                         strcmp(entries[i].metric.name, CHECKPOINT_NOT_FINITE) != 0;
        bool is_old = !is_kept(&entries[i], keep, best, newer) && !(is_finite && finite == 0);
        finite += is_finite;
        if (is_finite && entries[i].id.step <= verified_step) { /* A rollback needs this one. */
            is_old = false;
            verified_step = -1;
        }
        if (is_old)
            code = fence_check(keep->fence, error);
        if (is_old && code == ONWARD_OK)
            code = checkpoint_remove(run, entries[i].id.step, error);
        newer += counts(&entries[i], committed);
    }
    return code;
}

int checkpoint_retain(const char *run, const struct checkpoint_id *committed,
                      const struct checkpoint_keep *keep, struct error *error)
{
    struct checkpoint_listing *known = keep->known ? *keep->known : NULL, *listing = NULL;
    int code = checkpoint_listing_make(run, committed->task, known, &listing, error);
    if (code != ONWARD_OK)
        return code;
    checkpoint_listing_free(known);
    if (keep->known)
        *keep->known = listing;
    code = remove_old(run, committed, keep, listing, error);
    if (code == ONWARD_OK)
        code = fence_check(keep->fence, error);
    if (code == ONWARD_OK)
        code = sweep(run, committed, listing, error);
    if (!keep->known)
        checkpoint_listing_free(listing);
    return code;
}

int checkpoint_commit_and_retain(const struct checkpoint_commit *commit, struct error *error,
                                 int *keep_code, struct error *keep_error)
{
    const struct checkpoint_keep *keep = commit->keep;
    *keep_code = ONWARD_OK;
    int code = checkpoint_write_master(commit, keep->fence, error);
    if (code != ONWARD_OK)
        return code;
    if (keep->known)
        checkpoint_listing_add(keep->known, commit->run, commit->id, commit->metric, commit->shards,
                               commit->shard_count);
    if (commit->is_written)
        atomic_store(commit->is_written, true);
    *keep_code = checkpoint_retain(commit->run, commit->id, keep, keep_error);
    return ONWARD_OK;
}
