/* checkpoint_list.c - which checkpoints a run directory has: listing, and finding the newest whole
 * one. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/checkpoint/checkpoint.h"
#include "store/checkpoint/checkpoint_internal.h"
#include "store/checkpoint/checkpoint_list.h"
#include "store/checkpoint/checkpoint_master.h"
#include "store/io/file.h"
#include "store/io/h5.h"

int checkpoint_scan(const char *run, unsigned levels, struct saved_list *list, struct error *error)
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

int checkpoint_listing_make(const char *run, const char *task, struct checkpoint_listing *known,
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
