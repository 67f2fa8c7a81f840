/* rollback.c - see rollback.h. */
#include "preload/files/rollback.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "preload/files/appends.h"
#include "preload/files/await.h"
#include "preload/files/doubts.h"
#include "preload/files/files.h"
#include "preload/files/first_versions.h"
#include "preload/files/job.h"
#include "preload/files/locks.h"
#include "preload/files/made_inputs.h"
#include "preload/files/mirror.h"
#include "preload/files/mirror_restore.h"
#include "preload/files/past.h"
#include "preload/files/prepared.h"
#include "preload/files/undo.h"
#include "preload/files/writers.h"

/* A note's place in the task's history. The task's beginning lies before all entries. */
struct moment {
    int64_t start, step;
};

static const struct moment beginning = {-1, 0};

struct rollback {
    struct moment note;
    struct entries history, records;
    struct table opaque, lost, ranges;
    struct writers writers;
    int *leaders; /* for each rank; NULL unless the note was made in a batch job */
};

static bool is_before(struct moment a, struct moment b)
{
    return a.start != b.start ? a.start < b.start : a.step < b.step;
}

static struct moment moment_of(const struct entry *entry)
{
    return (struct moment){entry->head.start, entry->head.step};
}

static bool leads_rank(const void *context, int rank)
{
    const struct rollback *rollback = context;
    return rollback->leaders && rank >= 0 && rank < files.ranks &&
           rollback->leaders[rank] == files.rank;
}

static bool needs_rank(const void *rollback, int rank)
{
    return files.rank <= 0 || rank == 0 || leads_rank(rollback, rank);
}

/* Returns whether the mirror brings the entry's file along to its rank's new host. */
static bool moves_with_rank(const struct rollback *rollback, const struct entry *entry)
{
    return rollback->leaders && entry->head.host && !files_is_scripts_temporary(entry->path);
}

/* Returns whether this rank puts the entry's file back. */
static bool is_own(const void *rollback, const struct entry *entry)
{
    return moves_with_rank(rollback, entry) ? leads_rank(rollback, entry->head.rank)
                                            : files.rank == 0 && entry_is_reachable(entry);
}

/* A candidate has written its entries before it knew its rank. */
static int read_journal(struct entries *history, const char *path, int rank)
{
    size_t first = history->count;
    int code = entries_read(history, path);
    for (size_t i = first; i < history->count; i++)
        history->at[i].head.rank = rank;
    return code;
}

static int read_start(const char *start, struct rollback *rollback)
{
    char path[PATH_MAX];
    DIR *directory = opendir(start);
    if (!directory)
        return error_set_errno(&files.error, ONWARD_ERR_IO, errno, "reading %.500s", start);
    int code = ONWARD_OK;
    for (struct dirent *entry; code == ONWARD_OK && (entry = readdir(directory));) {
        if (!path_format(path, "%s/%s", start, entry->d_name))
            continue;
        int rank;
        if (sscanf(entry->d_name, "journal.%d.", &rank) == 1)
            code = needs_rank(rollback, rank) ? read_journal(&rollback->history, path, rank) : code;
        else if (files.rank == 0 && strcmp(entry->d_name, "cut") != 0 && *entry->d_name != '.')
            path_remove_tree(path); /* Only that start had a use for it. */
    }
    closedir(directory);
    return code;
}

/* Counts the earlier starts, and reads their journals unless `rollback` is NULL. */
static int read_starts(struct rollback *rollback, int *count)
{
    char all[PATH_MAX], path[PATH_MAX];
    DIR *directory = path_join(all, files.run, "/files") ? opendir(all) : NULL;
    int code = directory || errno == ENOENT
                   ? ONWARD_OK
                   : error_set_errno(&files.error, ONWARD_ERR_IO, errno, "reading %.500s", all);
    *count = 0;
    for (struct dirent *entry; directory && code == ONWARD_OK && (entry = readdir(directory));) {
        char *end;
        if ((strtoll(entry->d_name, &end, 10) >= files.start && files.rank >= 0) || *end)
            continue;
        ++*count;
        if (rollback && path_format(path, "%s/%s", all, entry->d_name))
            code = read_start(path, rollback);
    }
    if (directory)
        closedir(directory);
    if (rollback)
        entries_sort(&rollback->history);
    return code;
}

int rollback_read_history(struct entries *history)
{
    struct rollback rollback = {.leaders = NULL};
    int code = read_starts(&rollback, &(int){0});
    *history = rollback.history;
    return code;
}

static int publish(const char *name, const struct bytes *entries)
{
    int code = entries_publish(name, entries->data, entries->size);
    if (code == ONWARD_OK && files.rank == 0)
        await_announce(name);
    return code;
}

/* Walks back through the history, from the entry before `end`, and returns the index behind the
 * next entry that still has an effect. A finished rollback to `limit` or later cancels itself and
 * all that it has undone. Returns 0 once the walk has reached `limit`. */
static size_t previous(const struct entries *history, size_t end, struct moment limit)
{
    while (end > 0 && !is_before(moment_of(&history->at[end - 1]), limit)) {
        const struct entry *entry = &history->at[end - 1];
        struct moment target = {atoll(entry->other), entry->head.number};
        if (entry->head.kind != ENTRY_ROLLED || is_before(target, limit))
            return end;
        for (end--; end > 0 && !is_before(moment_of(&history->at[end - 1]), target);)
            end--;
    }
    return 0;
}

/* Python names the script's temporary files itself, and only those that a rank misses. The repeated
 * steps mend a file that was only made, replaced or removed. */
static void name_unreachable(const struct rollback *rollback, const struct entry *entry,
                             bool has_grown)
{
    if (!rollback->leaders && !files_is_scripts_temporary(entry->path))
        (has_grown ? doubts_add : files_warn)(
            entry->path, "is not put back: it lies on another host's own disk");
}

static bool undo(struct rollback *rollback, const struct entry *entry)
{
    enum entry_kind kind = entry->head.kind;
    struct table *ranges = &rollback->ranges;
    if (!writers_allow(&rollback->writers, entry))
        return true;
    if (kind == ENTRY_APPEND)
        return appends_collect(ranges, entry);
    if ((kind == ENTRY_LENGTH && *entry->other) || kind > ENTRY_OPAQUE)
        return true;
    /* The ranges of several ranks are cut together, as each cut moves the bytes behind it. */
    for (struct row *row = table_next(ranges, NULL), *next; row; row = next) {
        next = table_next(ranges, row);
        if ((!strcmp(row->path, entry->path) ||
             (kind == ENTRY_MOVE && path_below(row->path, entry->other))) &&
            !appends_cut(ranges, row, &rollback->lost))
            return false;
    }
    return undo_entry(entry, &rollback->lost);
}

static int undo_history(struct rollback *rollback)
{
    const struct entries *history = &rollback->history;
    for (size_t end = history->count; (end = previous(history, end, rollback->note)) > 0; end--) {
        const struct entry *entry = &history->at[end - 1];
        enum entry_kind kind = entry->head.kind;
        if (!is_own(rollback, entry) && entry_changes_file(kind))
            name_unreachable(rollback, entry,
                             kind == ENTRY_LENGTH || kind == ENTRY_APPEND || kind == ENTRY_PATCH);
        if (is_own(rollback, entry) && !table_find(&rollback->opaque, entry->path) &&
            !undo(rollback, entry))
            return error_set_errno(&files.error, ONWARD_ERR_IO, errno,
                                   "putting back %.300s, with its bytes in %.300s", entry->path,
                                   files.own);
    }
    for (struct row *row; (row = table_next(&rollback->ranges, NULL));)
        if (!appends_cut(&rollback->ranges, row, &rollback->lost))
            return error_set_errno(&files.error, ONWARD_ERR_IO, errno, "writing to %.500s",
                                   files.own);
    return ONWARD_OK;
}

/* Returns whether all ranks have only appended to the file of this entry and of those behind it. */
static bool has_only_ranges(const struct entry *entry, const struct entry *end)
{
    for (const struct entry *each = entry; each < end && !strcmp(each->path, entry->path); each++)
        if (each->head.kind == ENTRY_LENGTH && !*each->other)
            return false;
    return true;
}

static int by_path_and_longest(const void *left, const void *right)
{
    const struct entry *a = left, *b = right;
    int order = strcmp(a->path, b->path);
    return order ? order : (a->head.number < b->head.number) - (a->head.number > b->head.number);
}

/* A library such as HDF5 completes its file as a stopped program ends, right behind the note. */
static bool was_closed_at_stop(const struct rollback *rollback, const char *path)
{
    const struct entries *history = &rollback->history;
    for (size_t end = history->count; table_find(&rollback->opaque, path) && end > 0; end--) {
        const struct entry *entry = &history->at[end - 1];
        if (!strcmp(entry->path, path))
            return entry->head.kind == ENTRY_LEFT && entry->head.start == rollback->note.start &&
                   entry->head.step == rollback->note.step;
    }
    return false;
}

/* Of several ranks that append to one file, the last to make its note has seen all their lines. */
static int cut_to_records(struct rollback *rollback)
{
    struct entries *records = &rollback->records;
    const char *done = "";
    struct stat status;
    if (records->count > 0)
        qsort(records->at, records->count, sizeof *records->at, by_path_and_longest);
    for (size_t i = 0; i < records->count; i++) {
        const struct entry *entry = &records->at[i];
        if (entry->head.kind == ENTRY_DOUBT && files.rank == 0 &&
            !was_closed_at_stop(rollback, entry->path))
            doubts_add(entry->path, "%s", entry->other);
        if (entry->head.kind == ENTRY_POSITION && !is_own(rollback, entry))
            name_unreachable(rollback, entry, true);
        if (entry->head.kind != ENTRY_LENGTH || !strcmp(entry->path, done) ||
            table_find(&rollback->opaque, entry->path) ||
            (moves_with_rank(rollback, entry) && !is_own(rollback, entry)))
            continue;
        done = entry->path;
        if (!is_own(rollback, entry))
            name_unreachable(rollback, entry, false);
        else if (!*entry->other && !writers_allow(&rollback->writers, entry))
            continue;
        else if (!has_only_ranges(entry, records->at + records->count) &&
                 !undo_growth(entry->path, entry->head.number, &rollback->lost))
            return error_set_errno(&files.error, ONWARD_ERR_IO, errno,
                                   "cutting %.300s, with its bytes in %.300s", entry->path,
                                   files.own);
        else if (!table_find(&rollback->lost, entry->path) &&
                 !files_is_scripts_temporary(entry->path) &&
                 (stat(entry->path, &status) != 0 || status.st_size < entry->head.number))
            doubts_add(entry->path, "has lost some of the %lld bytes that it had at the copy",
                       (long long)entry->head.number);
    }
    return ONWARD_OK;
}

/* The first entry that changes a path tells what the first setup found there. */
static bool add_to_view(const struct entry *entry, const struct prepared *prepared,
                        struct table *seen, struct bytes *view)
{
    struct entry_head head = entry->head;
    bool is_first = !table_find(seen, entry->path);
    if (head.kind == ENTRY_LENGTH || head.kind == ENTRY_HOME || head.kind > ENTRY_OPAQUE ||
        path_below(entry->path, files.run))
        return true;
    if (head.kind == ENTRY_CREATE && is_first &&
        (files.is_script ? !prepared_is_gone(prepared, entry->path) : !is_database_at(entry->path)))
        entry_encode(view, head, entry->path, entry->other);
    head.kind = ENTRY_MOVE;
    if ((entry->head.kind == ENTRY_MOVE || entry->head.kind == ENTRY_WHOLE) && is_first)
        entry_encode(view, head, entry->path, entry->other);
    head.kind = ENTRY_CREATE;
    if (entry->head.kind == ENTRY_MOVE && !path_below(entry->other, files.run)) {
        if (!table_find(seen, entry->other) && !prepared_is_gone(prepared, entry->other))
            entry_encode(view, head, entry->other, "");
        if (!table_add(seen, entry->other))
            return false;
    }
    return table_add(seen, entry->path) != NULL;
}

static int publish_view(const struct rollback *rollback, const char *name)
{
    const struct entries *history = &rollback->history;
    struct table seen = {0};
    struct prepared prepared = {0};
    struct bytes view = {0};
    size_t end = history->count, count = 0, own_count = 0;
    size_t *live = malloc((history->count + 1) * sizeof *live);
    while (end > 0 && !is_before(moment_of(&history->at[end - 1]), rollback->note))
        end--;
    for (; live && (end = previous(history, end, beginning)) > 0 &&
           history->at[end - 1].head.kind != ENTRY_BASE;
         end--)
        live[count++] = end - 1;
    entries_begin(&view);
    bool has_memory = live != NULL;
    for (size_t i = count; files.is_script && has_memory && i > 0; i--)
        has_memory = prepared_add(&prepared, &history->at[live[i - 1]]);
    for (size_t i = 0; i < count; i++)
        if (is_own(rollback, &history->at[live[i]]))
            live[own_count++] = live[i];
    for (size_t i = own_count; has_memory && i > 0; i--)
        has_memory = add_to_view(&history->at[live[i - 1]], &prepared, &seen, &view);
    has_memory = has_memory && past_list(history, live, own_count, &rollback->records, &view);
    if (!(files.options & ONWARD_FILES_HIDE_PREPARED))
        prepared_list(&prepared, &view);
    prepared_free(&prepared);
    int code = has_memory && !view.has_failed
                   ? publish(name, &view)
                   : error_set(&files.error, ONWARD_ERR_MEMORY, "no memory for the task's files");
    table_clear(&seen);
    free(view.data);
    free(live);
    return code;
}

static int gather_records(struct rollback *rollback)
{
    char name[32];
    int code = ONWARD_OK;
    for (int rank = 0; code == ONWARD_OK && rank < files.ranks; rank++) {
        snprintf(name, sizeof name, "records/%d", rank);
        if (needs_rank(rollback, rank))
            code = await_file(name, &rollback->records, "each rank to begin");
    }
    for (size_t i = 0; code == ONWARD_OK && i < rollback->records.count; i++) {
        const struct entry *entry = &rollback->records.at[i];
        if (entry->head.kind == ENTRY_HOME && entry->head.rank == 0)
            rollback->note = moment_of(entry);
        if (entry->head.kind == ENTRY_OPAQUE && !table_add(&rollback->opaque, entry->path))
            code = error_set(&files.error, ONWARD_ERR_MEMORY, "no memory for the task's files");
    }
    return code;
}

/* ---- other writers ---- */

/* Ranks that write one file at their own positions change the bytes that the others have noted. */
static bool list_unsure(const struct rollback *rollback, struct table *unsure)
{
    const struct entries *history = &rollback->history;
    struct table open = {0};
    bool has_memory = true;
    for (size_t end = history->count; (end = previous(history, end, rollback->note)) > 0; end--) {
        const struct entry *entry = &history->at[end - 1];
        enum entry_kind kind = entry->head.kind;
        if (entry_changes_file(kind) && kind != ENTRY_LENGTH)
            has_memory &= table_add(unsure, entry->path) != NULL;
    }
    for (size_t i = 0; i < rollback->records.count; i++) {
        const struct entry *entry = &rollback->records.at[i];
        if (entry->head.kind == ENTRY_POSITION)
            has_memory &=
                table_add(table_find(&open, entry->path) ? unsure : &open, entry->path) != NULL;
    }
    table_clear(&open);
    return has_memory;
}

static int find_writers(struct rollback *rollback)
{
    struct writers *writers = &rollback->writers;
    const struct entries *history = writers->history = &rollback->history;
    struct table unsure = {0};
    while (writers->note_index < history->count &&
           is_before(moment_of(&history->at[writers->note_index]), rollback->note))
        writers->note_index++;
    bool has_memory = writers_find(writers, is_own, rollback) && list_unsure(rollback, &unsure);
    for (size_t i = 0; has_memory && i < rollback->records.count; i++) {
        const struct entry *entry = &rollback->records.at[i];
        if (entry->head.kind == ENTRY_POSITION && is_own(rollback, entry))
            has_memory =
                writers_check_open(writers, entry, !table_find_above(&unsure, entry->path));
    }
    table_clear(&unsure);
    return has_memory
               ? ONWARD_OK
               : error_set(&files.error, ONWARD_ERR_MEMORY, "no memory for the task's files");
}

/* An automatic start goes on beside the other writer, as the plain job would have. */
static int refuse_newer_output(const struct rollback *rollback)
{
    const char *path = rollback->writers.newer_output, *rule = getenv("ONWARD_IF_CHANGED");
    if (!path || rollback->records.count == 0 || files.rank != 0 || files.job.takes_new_inputs ||
        (rule && !strcmp(rule, "go-on")) ||
        !first_versions_has_mark(files.run, FIRST_VERSIONS_BEGUN) ||
        first_versions_has_mark(files.run, FIRST_VERSIONS_CHECKED))
        return ONWARD_OK;
    const char *rest = path_below(path, files.first_directory);
    return error_set(&files.error, ONWARD_ERR_INPUT,
                     "somebody else has written %.300s since the task did, and a resume may write "
                     "over it. The saved state is kept. Move the other run's outputs away, or let "
                     "`onward resume --if-changed go-on %.64s' go on with them",
                     rest ? rest + 1 : path, path_name(files.run));
}

/* ---- in a batch job ---- */

static int make_leaders(struct rollback *rollback)
{
    return rollback->leaders || (rollback->leaders = calloc((size_t)files.ranks, sizeof(int)))
               ? ONWARD_OK
               : error_set(&files.error, ONWARD_ERR_MEMORY, "no memory for the task's hosts");
}

/* The records come in the order of their ranks. */
static int find_leaders(struct rollback *rollback)
{
    char name[32];
    struct table hosts = {0};
    int code = ONWARD_OK;
    for (size_t i = 0; files.job.is_on && code == ONWARD_OK && i < rollback->records.count; i++) {
        const struct entry_head *head = &rollback->records.at[i].head;
        if (head->kind != ENTRY_HOST || head->rank < 0 || head->rank >= files.ranks ||
            (code = make_leaders(rollback)) != ONWARD_OK)
            continue;
        snprintf(name, sizeof name, "/%llx", (unsigned long long)head->host);
        bool is_first = !table_find(&hosts, name);
        int *leader = table_make(&hosts, name, sizeof *leader);
        if (leader && is_first)
            *leader = head->rank;
        rollback->leaders[head->rank] = leader ? *leader : head->rank;
    }
    table_clear(&hosts);
    return code;
}

/* Rank 0 calls the leaders only if another host has used its own disk. */
static int call_leaders(const struct rollback *rollback, bool *are_called)
{
    struct bytes list = {0};
    for (size_t i = 0; i < rollback->history.count; i++)
        *are_called |= moves_with_rank(rollback, &rollback->history.at[i]) &&
                       !is_own(rollback, &rollback->history.at[i]);
    for (int rank = 1; rollback->leaders && !*are_called && rank < files.ranks; rank++)
        *are_called = rollback->leaders[rank] == rank && job_node_of(rank) > 0; /* by its log */
    if (!*are_called)
        return ONWARD_OK;
    entries_begin(&list);
    for (struct entry_head head = entry_head(ENTRY_LEADER, 0); head.rank < files.ranks;
         head.rank++) {
        head.number = rollback->leaders[head.rank];
        entry_encode(&list, head, "/", "");
    }
    int code = list.has_failed
                   ? error_set(&files.error, ONWARD_ERR_MEMORY, "no memory for the task's hosts")
                   : publish("view", &list);
    free(list.data);
    return code;
}

static int await_view(int leader, struct entries *view)
{
    char name[32];
    snprintf(name, sizeof name, "view.%d", leader);
    return await_file(name, view, "that rank to put the files back");
}

static bool is_own_output(const void *rollback, const struct entry *entry, int64_t newest_start)
{
    (void)newest_start;
    return entry->head.rank != LAUNCHER_RANK && is_own(rollback, entry);
}

static int undo_job_script(const struct rollback *rollback)
{
    struct mirror_index index;
    int code =
        mirror_index_load(&index, (struct index_choice){needs_rank, is_own_output, rollback});
    if (code == ONWARD_OK)
        code = mirror_restore(&index.outputs, false);
    table_clear(&index.outputs);
    /* The task has begun outside of a job, or under a release without the mirror. */
    for (size_t i = 0; !index.has_ranks && i < rollback->history.count; i++) {
        const struct entry *entry = &rollback->history.at[i];
        if (!entry_changes_file(entry->head.kind) || !is_own(rollback, entry))
            continue;
        mirror_add(entry->path, MIRROR_CREATED | (entry->head.step < 0 ? MIRROR_SETUP : 0));
        if (entry->head.kind == ENTRY_MOVE)
            mirror_add(entry->other, MIRROR_CREATED | MIRROR_TREE);
    }
    if (code == ONWARD_OK)
        code = made_inputs_check(&rollback->history, is_own, rollback);
    return code == ONWARD_ERR_INPUT ? made_inputs_refuse() : code;
}

/* ---- the work of a leader ---- */

static int undo_all(struct rollback *rollback)
{
    int code = undo_history(rollback);
    if (code == ONWARD_OK)
        code = cut_to_records(rollback);
    writers_end(&rollback->writers, &rollback->records);
    /* A file that stays missing is one that the repeated steps remove or replace. */
    for (struct row *row = NULL; (row = table_next(&rollback->lost, row));)
        if (!path_below(row->path, files.run))
            (path_exists(row->path) && !rollback->writers.gives_back ? doubts_add : files_warn)(
                row->path, "cannot be put back as it was at the copy: %s",
                (const char *)row->value);
    return code;
}

static int put_back(struct rollback *rollback)
{
    bool has_mirror = files.job.is_on && rollback->records.count > 0;
    locks_take(&rollback->history);
    int code = has_mirror ? undo_job_script(rollback) : ONWARD_OK;
    for (size_t i = 0; rollback->records.count == 0 && i < rollback->history.count; i++)
        if (rollback->history.at[i].head.kind == ENTRY_BASE)
            rollback->note = (struct moment){rollback->history.at[i].head.start, STEP_SETUP};
    if (code == ONWARD_OK)
        code = find_writers(rollback);
    if (code == ONWARD_OK)
        code = refuse_newer_output(rollback);
    if (code == ONWARD_OK && files.rank == 0 && rollback->records.count > 0)
        journal_add(ENTRY_RESTORE, files.run, "", RESTORE_BEGUN);
    if (code == ONWARD_OK)
        code = undo_all(rollback);
    if (code == ONWARD_OK && has_mirror)
        mirror_update();
    locks_release();
    return code;
}

static int lead_all(struct rollback *rollback)
{
    char start[32];
    bool are_called = false;
    int code = gather_records(rollback);
    if (code == ONWARD_OK)
        code = find_leaders(rollback);
    if (code == ONWARD_OK)
        code = read_starts(rollback, &(int){0});
    if (code == ONWARD_OK)
        code = call_leaders(rollback, &are_called);
    if (code == ONWARD_OK)
        code = put_back(rollback);
    for (int rank = 1; are_called && code == ONWARD_OK && rank < files.ranks; rank++) {
        struct entries view = {0};
        code = rollback->leaders[rank] == rank ? await_view(rank, &view) : code;
        entries_free(&view);
    }
    snprintf(start, sizeof start, "%lld", (long long)rollback->note.start);
    if (code == ONWARD_OK && !journal_add(ENTRY_ROLLED, files.run, start, rollback->note.step))
        code = error_set_errno(&files.error, ONWARD_ERR_IO, errno, "writing to %.500s", files.own);
    if (code == ONWARD_OK && files.job.is_on) {
        job_mark_restored();
        made_inputs_accept();
    }
    return code == ONWARD_OK ? publish_view(rollback, are_called ? "view.0" : "view") : code;
}

/* `view` has the leaders, and gets the views of the shared disks and of this host's own. */
static int follow_call(struct rollback *rollback, struct entries *view)
{
    char name[32];
    int code = make_leaders(rollback);
    for (size_t i = 1; code == ONWARD_OK && i < view->count && i <= (size_t)files.ranks; i++)
        rollback->leaders[i - 1] = (int)view->at[i].head.number;
    entries_free(view);
    int leader = code == ONWARD_OK ? rollback->leaders[files.rank] : 0;
    snprintf(name, sizeof name, "view.%d", leader);
    if (leader > 0 && leader == files.rank && (code = gather_records(rollback)) == ONWARD_OK &&
        (code = read_starts(rollback, &(int){0})) == ONWARD_OK &&
        (code = put_back(rollback)) == ONWARD_OK)
        code = publish_view(rollback, name);
    if (code == ONWARD_OK)
        code = await_announced("view.0", view);
    return code == ONWARD_OK && leader > 0 ? await_view(leader, view) : code;
}

static void free_rollback(struct rollback *rollback)
{
    entries_free(&rollback->history);
    entries_free(&rollback->records);
    table_clear(&rollback->opaque);
    table_clear(&rollback->lost);
    table_clear(&rollback->ranges);
    writers_free(&rollback->writers);
    free(rollback->leaders);
}

/* Returns the first of the last starts whose restores have all failed, or -1. */
static int64_t find_first_failure(const struct entries *history)
{
    int64_t first = -1;
    for (size_t end = history->count; end > 0;) {
        int64_t start = history->at[end - 1].head.start;
        bool stages[RESTORE_TAKEN_BACK + 1] = {false}, has_worked = false;
        for (; end > 0 && history->at[end - 1].head.start == start; end--) {
            const struct entry_head *head = &history->at[end - 1].head;
            if (head->kind == ENTRY_RESTORE && (uint64_t)head->number <= RESTORE_TAKEN_BACK)
                stages[head->number] = true;
            has_worked |= head->kind == ENTRY_BASE || entry_changes_file(head->kind);
        }
        if (stages[RESTORE_TAKEN_BACK] || (stages[RESTORE_ARRIVED] && !stages[RESTORE_FAILED]) ||
            (!stages[RESTORE_BEGUN] && has_worked))
            break;
        first = stages[RESTORE_BEGUN] ? start : first;
    }
    return first;
}

/* The launcher stands in for rank 0, behind all steps of the last start. So the next rollback
 * undoes this work first. */
int rollback_take_back(void)
{
    struct rollback rollback = {.writers.gives_back = true};
    int code = read_starts(&rollback, &(int){0});
    rollback.note = (struct moment){find_first_failure(&rollback.history), STEP_ROLLBACK};
    if (code == ONWARD_OK && rollback.note.start >= 0) {
        files.rank = 0;
        files.start = rollback.history.at[rollback.history.count - 1].head.start;
        if (!path_format(files.own, "%s/files/%lld", files.run, (long long)files.start) ||
            !journal_add(ENTRY_RESTORE, files.run, "", RESTORE_TAKEN_BACK))
            code = error_set_errno(&files.error, ONWARD_ERR_IO, errno, "%.500s", files.own);
        locks_take(&rollback.history);
        if (code == ONWARD_OK)
            code = find_writers(&rollback);
        if (code == ONWARD_OK)
            code = undo_all(&rollback);
        locks_release();
        journal_close();
    }
    free_rollback(&rollback);
    return code;
}

int rollback_run(const void *record, size_t size, struct entries *view)
{
    char name[32];
    struct rollback rollback = {.note = beginning};
    int count, code = read_starts(NULL, &count);
    if (code != ONWARD_OK || (count == 0 && !record))
        return code;
    if (!record && files.is_script && !(files.options & ONWARD_FILES_GO_BACK)) {
        if (files.rank == 0 || *files.candidate)
            journal_add(ENTRY_BASE, files.run, "", 0);
        return ONWARD_OK;
    }
    snprintf(name, sizeof name, "records/%d", files.rank);
    code = entries_publish(name, record, record ? size : 0);
    if (code == ONWARD_OK && files.rank == 0)
        code = lead_all(&rollback);
    if (code == ONWARD_OK)
        code = await_announced("view", view);
    if (code == ONWARD_OK && view->count > 1 && view->at[1].head.kind == ENTRY_LEADER)
        code = follow_call(&rollback, view);
    free_rollback(&rollback);
    return code;
}
