/* checkpoint_retain.c - removes old checkpoints and the leftovers of unfinished ones. */
#include <errno.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/match.h"
#include "base/private_mode.h"
#include "store/checkpoint/checkpoint.h"
#include "store/checkpoint/checkpoint_internal.h"
#include "store/checkpoint/checkpoint_master.h"
#include "store/copies/saved.h"
#include "store/io/file.h"
#include "store/io/h5.h"
#include "store/rundir/run_file.h"

/* ---- listing ----
 * Lists the checkpoints and leftovers of a run directory, and finds the newest whole checkpoint. */

/* Three parallel arrays, with one element per checkpoint. */
struct checkpoint_listing {
    struct checkpoint_entry *entries;
    struct checkpoint_shard **shards; /* NULL for an unreadable master */
    struct stat *masters;             /* taken before the read, to detect a replaced master */
    size_t count;
};

/* Lists files of RUN/ckpt, as saved_list does. The list is empty after an error. */
static int checkpoint_scan(const char *run, unsigned levels, struct saved_list *list,
                           struct error *error)
{
    char path[PATH_MAX];
    *list = (struct saved_list){0};
    int code = checkpoint_directory(path, run, error);
    if (code == ONWARD_OK)
        code = saved_list(&(struct saved_place){.directory = path}, levels, list, error);
    if (code != ONWARD_OK) {
        free(list->files);
        *list = (struct saved_list){0};
    }
    return code;
}

/* Returns whether every shard exists with the right size. Sets *unsure if a shard is
 * inaccessible. */
static bool sizes_fit(const char *run, const struct checkpoint_entry *entry,
                      const struct checkpoint_shard *shards, bool *unsure)
{
    for (uint32_t i = 0; i < entry->shard_count; i++) {
        char path[PATH_MAX];
        struct stat status;
        if (checkpoint_shard_path(path, run, entry->id.step, shards[i].file, NULL) != ONWARD_OK)
            return false;
        bool is_there = stat(path, &status) == 0;
        *unsure = !is_there && errno != ENOENT && errno != ENOTDIR;
        if (!is_there || (uint64_t)status.st_size != shards[i].bytes)
            return false;
    }
    return true;
}

static void take_master(struct checkpoint_entry *entry, struct checkpoint_shard **shards,
                        struct checkpoint_master *master)
{
    *entry = (struct checkpoint_entry){.readable = true, .id = master->id};
    memcpy(entry->time, master->time, sizeof entry->time);
    entry->metric = master->metric;
    entry->shard_count = master->shard_count;
    for (uint32_t i = 0; i < master->shard_count; i++)
        entry->bytes += master->shards[i].bytes;
    *shards = master->shards;
    master->shards = NULL;
}

static bool is_same_file(const struct stat *a, const struct stat *b)
{
    return a->st_dev == b->st_dev && a->st_ino == b->st_ino && a->st_size == b->st_size &&
           a->st_ctim.tv_sec == b->st_ctim.tv_sec && a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

/* Takes a master's data from the cache. Returns false if it is not cached or the file was
 * replaced. */
static bool recall(struct checkpoint_listing *known, int64_t step, const struct stat *master,
                   struct checkpoint_entry *entry, struct checkpoint_shard **shards)
{
    for (size_t i = 0; known && i < known->count; i++) {
        const struct checkpoint_entry *old = &known->entries[i];
        if (old->id.step != step || !known->shards[i] || !is_same_file(&known->masters[i], master))
            continue;
        *entry = *old; /* judge_files checks the shards again */
        entry->unsure = false;
        entry->problem[0] = '\0';
        *shards = known->shards[i];
        known->shards[i] = NULL;
        return true;
    }
    return false;
}

/* Fills entry i from the cache or the master. stat comes before the read, so that a master replaced
 * in between fails the next cache look-up. */
static int learn(const char *run, int64_t step, struct checkpoint_listing *known,
                 struct checkpoint_listing *listing, size_t i, struct error *problem)
{
    char path[PATH_MAX];
    struct checkpoint_master master;
    struct checkpoint_entry *entry = &listing->entries[i];
    int code = checkpoint_master_path(path, run, step, problem);
    if (code == ONWARD_OK && stat(path, &listing->masters[i]) == 0 &&
        recall(known, step, &listing->masters[i], entry, &listing->shards[i]))
        return ONWARD_OK;
    if (code == ONWARD_OK)
        code = checkpoint_master_load(run, step, &master, problem);
    if (code != ONWARD_OK)
        return code;
    take_master(entry, &listing->shards[i], &master);
    checkpoint_master_clear(&master);
    return ONWARD_OK;
}

static void judge_files(const char *run, const char *task, struct checkpoint_entry *entry,
                        const struct checkpoint_shard *shards)
{
    entry->foreign = task && strcmp(task, entry->id.task) != 0;
    entry->complete = sizes_fit(run, entry, shards, &entry->unsure);
    if (entry->unsure)
        snprintf(entry->problem, sizeof entry->problem, "a shard cannot be got at");
    else if (!entry->complete)
        snprintf(entry->problem, sizeof entry->problem, "a shard is missing or has another size");
    entry->failed =
        checkpoint_is_marked(run, entry->id.step, entry->problem, sizeof entry->problem);
    if (entry->foreign)
        snprintf(entry->problem, sizeof entry->problem, "is of task %s", entry->id.task);
    entry->usable = entry->complete && !entry->failed && !entry->foreign;
}

static void look_at(const char *run, int64_t step, const char *task,
                    struct checkpoint_listing *known, struct checkpoint_listing *listing, size_t i)
{
    struct checkpoint_entry *entry = &listing->entries[i];
    struct error problem = {0};
    entry->id.step = step;
    int code = learn(run, step, known, listing, i, &problem);
    if (code == ONWARD_OK) {
        judge_files(run, task, entry, listing->shards[i]);
        return;
    }
    entry->unsure = code != ONWARD_ERR_CORRUPT && code != ONWARD_ERR_NOT_FOUND;
    snprintf(entry->problem, sizeof entry->problem, "%.*s", (int)sizeof entry->problem - 1,
             problem.text);
}

static struct checkpoint_listing *new_listing(size_t count)
{
    struct checkpoint_listing *listing = calloc(1, sizeof *listing);
    if (!listing)
        return NULL;
    listing->entries = calloc(count + 1, sizeof *listing->entries);
    listing->shards = calloc(count + 1, sizeof *listing->shards);
    listing->masters = calloc(count + 1, sizeof *listing->masters);
    listing->count = count;
    if (listing->entries && listing->shards && listing->masters)
        return listing;
    listing->count = 0;
    checkpoint_listing_free(listing);
    return NULL;
}

/* Lists a run's checkpoints; the caller frees *listing. Data on unchanged masters is moved out of
 * the earlier listing `known` (may be NULL) instead of being read again. */
static int checkpoint_listing_make(const char *run, const char *task,
                                   struct checkpoint_listing *known,
                                   struct checkpoint_listing **listing, struct error *error)
{
    H5_QUIET;
    struct saved_list list;
    int code = checkpoint_scan(run, SAVED_CHECKPOINT, &list, error);
    if (code != ONWARD_OK)
        return code;
    struct checkpoint_listing *made = new_listing(list.count);
    for (size_t i = 0; made && i < list.count; i++)
        look_at(run, list.files[i].id.step, task, known, made, i);
    free(list.files);
    if (!made)
        return error_set(error, ONWARD_ERR_MEMORY, "out of memory to list checkpoints");
    *listing = made;
    return ONWARD_OK;
}

void checkpoint_listing_free(struct checkpoint_listing *listing)
{
    if (!listing)
        return;
    for (size_t i = 0; i < listing->count; i++)
        free(listing->shards[i]);
    free(listing->shards);
    free(listing->masters);
    free(listing->entries);
    free(listing);
}

/* Returns a listing with room for one more entry. The shard tables move out of `known`. */
static struct checkpoint_listing *grow_listing(struct checkpoint_listing *known)
{
    size_t count = known ? known->count : 0;
    struct checkpoint_listing *grown = new_listing(count + 1);
    if (!grown)
        return NULL;
    for (size_t i = 0; i < count; i++) {
        grown->entries[i] = known->entries[i];
        grown->masters[i] = known->masters[i];
        grown->shards[i] = known->shards[i];
        known->shards[i] = NULL;
    }
    return grown;
}

void checkpoint_listing_add(struct checkpoint_listing **known, const char *run,
                            const struct checkpoint_id *id, const struct checkpoint_metric *metric,
                            const struct checkpoint_shard *shards, uint32_t shard_count)
{
    char path[PATH_MAX];
    struct checkpoint_master master = {.id = *id, .metric = *metric, .shard_count = shard_count};
    struct stat status;
    master.shards = calloc((size_t)shard_count + 1, sizeof *shards);
    if (!master.shards || checkpoint_master_path(path, run, id->step, NULL) != ONWARD_OK ||
        stat(path, &status) != 0) {
        free(master.shards);
        return;
    }
    memcpy(master.shards, shards, shard_count * sizeof *shards);
    struct checkpoint_listing *grown = grow_listing(*known);
    if (grown) {
        size_t last = grown->count - 1;
        grown->masters[last] = status;
        take_master(&grown->entries[last], &grown->shards[last], &master);
        checkpoint_listing_free(*known);
        *known = grown;
    }
    free(master.shards);
}

int checkpoint_list(const char *run, const char *task, struct checkpoint_entry **entries,
                    size_t *count, struct error *error)
{
    struct checkpoint_listing *listing = NULL;
    int code = checkpoint_listing_make(run, task, NULL, &listing, error);
    if (code != ONWARD_OK)
        return code;
    *entries = listing->entries;
    *count = listing->count;
    listing->entries = NULL; /* the caller owns the entries now */
    checkpoint_listing_free(listing);
    return ONWARD_OK;
}

/* Warns about shards without a master, which an unfinished checkpoint left. */
static int warn_unfinished(const char *run, int64_t newest, const struct checkpoint_wanted *wanted,
                           struct error *error)
{
    struct saved_list list;
    int code = checkpoint_scan(run, SAVED_FOLDER, &list, error);
    for (size_t i = 0; i < list.count && list.files[i].id.step > newest; i++) {
        char master[PATH_MAX], text[ERROR_TEXT_BYTES];
        if (checkpoint_master_path(master, run, list.files[i].id.step, NULL) != ONWARD_OK ||
            access(master, F_OK) == 0)
            continue;
        snprintf(text, sizeof text, "%.600s: was never committed, its shards are skipped", master);
        wanted->warn(wanted->context, text);
    }
    free(list.files);
    return code;
}

struct search {
    const char *run;
    const struct checkpoint_wanted *wanted;
    bool marks; /* damage is marked, and the array data is left for the workers to verify */
    struct checkpoint_id newest;
    uint32_t passed_over;
    struct error failure; /* ends the search */
};

/* Returns ONWARD_OK if the checkpoint is usable; a marked one is not read. */
static int check(void *context, const struct saved_file *file, struct error *problem)
{
    struct search *search = context;
    const char *run = search->run;
    int64_t step = file->id.step;
    char path[PATH_MAX], why[ERROR_TEXT_BYTES];
    struct checkpoint_id id;
    if (step >= search->wanted->below)
        return ONWARD_ERR_NOT_FOUND;
    int code = checkpoint_master_path(path, run, step, problem);
    if (code == ONWARD_OK && checkpoint_is_marked(run, step, why, sizeof why))
        return error_set(problem, ONWARD_ERR_CORRUPT,
                         "%.300s: %.500s; `onward ckpt verify' clears that if it is whole", path,
                         why);
    if (code == ONWARD_OK)
        code = checkpoint_look(run, step, search->wanted->task, !search->marks, &id, problem);
    if (code == ONWARD_ERR_CORRUPT &&
        search->marks) /* if that fails, the next start checks again */
        checkpoint_mark_failed(run, step, problem->text, NULL);
    if (code == ONWARD_OK)
        search->newest = id;
    return code;
}

static bool take(void *context, int code, struct error *problem)
{
    struct search *search = context;
    search->passed_over += code != ONWARD_OK;
    if (code == ONWARD_ERR_MEMORY)
        search->failure = *problem;
    else if (code != ONWARD_OK && problem->text[0] && search->wanted->warn)
        search->wanted->warn(search->wanted->context, problem->text);
    return code != ONWARD_OK && code != ONWARD_ERR_MEMORY;
}

static int find(const char *run, const struct checkpoint_wanted *wanted, bool marks,
                struct checkpoint_id *newest, uint32_t *passed_over, struct error *error)
{
    char path[PATH_MAX];
    struct search search = {.run = run, .wanted = wanted, .marks = marks, .newest.step = -1};
    const struct saved_search masters = {SAVED_CHECKPOINT, check, take, &search, wanted->wait};
    int code = checkpoint_directory(path, run, error);
    if (code == ONWARD_OK)
        code = saved_search(&(struct saved_place){.directory = path}, &masters, error);
    if (search.failure.code != ONWARD_OK)
        code = error_set(error, search.failure.code, "%s", search.failure.text);
    if (code == ONWARD_OK && wanted->below == INT64_MAX && wanted->warn)
        code = warn_unfinished(run, search.newest.step, wanted, error);
    *passed_over = search.passed_over;
    if (code == ONWARD_OK)
        *newest = search.newest;
    return code;
}

int checkpoint_newest(const char *run, const char *task, int64_t *step,
                      void (*warn)(void *context, const char *text), void *context,
                      struct error *error)
{
    struct checkpoint_wanted wanted = {task, INT64_MAX, warn, context, NULL};
    struct checkpoint_id newest;
    uint32_t passed_over;
    int code = find(run, &wanted, false, &newest, &passed_over, error);
    if (code == ONWARD_OK)
        *step = newest.step;
    return code;
}

int checkpoint_find(const char *run, const struct checkpoint_wanted *wanted,
                    struct checkpoint_id *newest, uint32_t *passed_over, struct error *error)
{
    return find(run, wanted, true, newest, passed_over, error);
}

/* ---- removing ---- */

/* The pieces of a folder that stay: those that a master names, and those of later incarnations. */
struct needed {
    const struct checkpoint_shard *shards; /* NULL: there is no master */
    uint32_t count;
    int64_t incarnation;
};

static bool is_needless(void *context, const struct saved_file *file)
{
    const struct needed *needed = context;
    if (needed->count > 0 && begins_with(file->name, needed->shards[0].file) &&
        ends_with(file->name, CHECKPOINT_INDEX_ENDING))
        return false;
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
    if (code == ONWARD_OK && mkdir(target, private_mode(target, 0755)) != 0 && errno != EEXIST)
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
                         (keep->nan_step == 0 || entries[i].id.step < keep->nan_step) &&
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
