/* writers.c - see writers.h. */
#include "preload/files/writers.h"

#include <stdio.h>
#include <string.h>

#include "preload/files/doubts.h"
#include "preload/files/stamps.h"
#include "preload/files/undo.h"

/* The history of one path. An index is stored plus one, so that 0 is none. */
struct file {
    const struct entry *left; /* the newest ENTRY_LEFT, unless the file has changed since */
    int64_t start;
    int holders;
    size_t doubt;    /* an ENTRY_FOUND that differs, unless another holder has caused that */
    size_t foreign;  /* the newest entry before which somebody else has written */
    size_t appended; /* the newest ENTRY_APPEND */
    const struct entry *first_found, *first_left; /* of the first hold behind the note */
    bool is_doubt_within_start, builds_on_it, is_shared;
    bool is_newly_foreign; /* No entry tells of that write yet. */
    bool is_source;        /* It was renamed to a file that stays. */
    bool is_checked;       /* right before the first change by this rollback */
};

static struct table adopted, left_open;

/* Hosts' clocks may put the entries of two ranks in the wrong order. So the bytes that another rank
 * has left under a file's name count as the task's own. */
static bool name_version(char *key, const char *path, const char *stamp)
{
    return path_format(key, "/%.*s %s", stamp_content_length(stamp), stamp, path_name(path));
}

static bool is_foreign(const struct table *versions, const struct entry *left, const char *stamp)
{
    char key[PATH_MAX];
    if (!left || !*stamp || !stamp_differs(left->other, stamp))
        return false;
    const struct row *row = name_version(key, left->path, stamp) ? table_find(versions, key) : NULL;
    const struct entry *same = row ? *(const struct entry *const *)row->value : NULL;
    return !same || same->head.rank == left->head.rank || stamp_differs(same->other, stamp);
}

static void settle_doubt(struct file *file)
{
    if (file->doubt) {
        file->foreign = file->doubt;
        file->is_shared |= file->is_doubt_within_start && file->builds_on_it;
    }
    file->doubt = 0;
}

static void read_stamp(struct writers *writers, struct file *file, const struct entry *entry)
{
    size_t place = (size_t)(entry - writers->history->at) + 1;
    if (place > writers->note_index && entry->head.step != STEP_ROLLBACK && !file->first_left)
        *(entry->head.kind == ENTRY_LEFT ? &file->first_left : &file->first_found) = entry;
    if (entry->head.kind == ENTRY_LEFT) {
        file->holders -= file->holders > 0;
        file->builds_on_it = entry->head.number;
        file->left = *entry->other && file->holders == 0 ? entry : NULL;
        settle_doubt(file);
        return;
    }
    if (!strcmp(entry->other, STAMP_FOREIGN))
        file->foreign = place;
    else
        file->doubt = is_foreign(&writers->versions, file->left, entry->other) ? place : 0;
    file->is_doubt_within_start = file->left && file->left->head.start == entry->head.start;
    file->holders++;
    file->left = NULL;
}

static bool read_path(struct writers *writers, const char *path, const struct entry *entry)
{
    if (path_below(path, files.run))
        return true;
    struct file *file = table_make(&writers->files, path, sizeof *file);
    if (!file)
        return false;
    if (file->start != entry->head.start) {
        settle_doubt(file);
        file->holders = 0;
        file->start = entry->head.start;
    }
    if (entry->head.kind == ENTRY_FOUND || entry->head.kind == ENTRY_LEFT)
        read_stamp(writers, file, entry);
    else
        file->left = NULL;
    if (entry->head.kind == ENTRY_APPEND) {
        file->appended = (size_t)(entry - writers->history->at) + 1;
        file->builds_on_it = true;
    }
    return true;
}

static bool read_entry(struct writers *writers, const struct entry *entry)
{
    enum entry_kind kind = entry->head.kind;
    if (kind == ENTRY_MOVE && entry->head.number == MOVES_DIRECTORY) {
        table_rename(&writers->files, entry->other, NULL);
        table_rename(&writers->files, entry->path, entry->other);
        return true;
    }
    return (!entry_changes_file(kind) && kind != ENTRY_FOUND && kind != ENTRY_LEFT) ||
           (read_path(writers, entry->path, entry) &&
            (kind != ENTRY_MOVE || read_path(writers, entry->other, entry)));
}

static bool add_version(struct table *versions, const struct entry *entry)
{
    char key[PATH_MAX];
    if (entry->head.kind != ENTRY_LEFT || !name_version(key, entry->path, entry->other))
        return true;
    const struct entry **newest = table_make(versions, key, sizeof *newest);
    if (newest)
        *newest = entry;
    return newest != NULL;
}

static bool has_bytes(const char *path)
{
    struct stat status;
    return lstat(path, &status) == 0 && status.st_size > 0;
}

static void mark_foreign(struct file *file)
{
    file->foreign = SIZE_MAX;
    file->is_newly_foreign = true;
}

/* Reading all outputs of a long task would be slow, so an unchanged time is proof enough for a file
 * that the rollback is not going to touch. */
static void check_now(struct writers *writers, const char *path, struct file *file, bool is_quick)
{
    char stamp[STAMP_BYTES];
    const struct entry *left = file->left;
    if (!left || file->is_newly_foreign || !entry_is_reachable(left) ||
        table_find(&adopted, path) || (is_quick && stamp_has_time_of(left->other, path)))
        return;
    stamp_take(path, stamp);
    if (!is_foreign(&writers->versions, left, stamp) || is_database_at(path))
        return;
    mark_foreign(file);
    if (!file->builds_on_it && !file->is_shared && has_bytes(path) &&
        strcmp(left->other, STAMP_MISSING) != 0 && !files_is_scripts_temporary(path))
        writers->newer_output = path;
}

bool writers_find(struct writers *writers,
                  bool (*is_own)(const void *context, const struct entry *entry),
                  const void *context)
{
    const struct entries *history = writers->history;
    size_t first = 0;
    bool has_memory = true;
    for (size_t i = 0; has_memory && i < history->count; i++) {
        if (i < writers->note_index && history->at[i].head.kind == ENTRY_BASE)
            first = i;
        has_memory = add_version(&writers->versions, &history->at[i]);
    }
    for (size_t i = first; has_memory && i < history->count; i++)
        has_memory = !is_own(context, &history->at[i]) || read_entry(writers, &history->at[i]);
    for (struct row *row = NULL; has_memory && (row = table_next(&writers->files, row));) {
        settle_doubt(row->value);
        check_now(writers, row->path, row->value, true);
    }
    return has_memory;
}

bool writers_check_open(struct writers *writers, const struct entry *position, bool has_only_grown)
{
    char stamp[STAMP_BYTES];
    const char *path = position->path;
    struct file *file = table_make(&writers->files, path, sizeof *file);
    if (!file)
        return false;
    if (has_only_grown && !file->is_newly_foreign && *position->other && has_bytes(path) &&
        !table_find(&adopted, path)) {
        stamp_take_end(path, position->head.number, stamp);
        if (*stamp && strcmp(stamp, position->other) != 0) {
            mark_foreign(file);
            writers->newer_output = path;
        }
    }
    return !file->is_newly_foreign || table_add(&left_open, path);
}

/* Returns whether somebody else has written the path behind the entry at `index`. */
static bool is_taken(struct writers *writers, const char *path, size_t index)
{
    const struct row *row = table_find(&writers->files, path);
    struct file *file = row ? row->value : NULL;
    if (!file)
        return false;
    if (!file->is_checked) {
        check_now(writers, row->path, file, false);
        if (file->is_shared && (file->left || has_bytes(path)))
            file->foreign = SIZE_MAX;
    }
    file->is_checked = true;
    return index + 1 < file->foreign || (writers->gives_back && index + 1 < file->appended);
}

/* Taking out the task's own lines harms no other writer (appends.h). */
static bool is_about_ranges(const struct entry *entry)
{
    return entry->head.kind == ENTRY_APPEND ||
           (entry->head.kind == ENTRY_LENGTH && *entry->other) ||
           (entry->head.kind == ENTRY_CREATE && entry->head.number == 1);
}

static void name(const struct writers *writers, const char *path, const struct entry *entry)
{
    struct stat status;
    enum entry_kind kind = entry->head.kind;
    const struct file *file = table_find(&writers->files, path)->value;
    bool exists = lstat(path, &status) == 0;
    if (exists && file->first_found && file->first_left && !writers->gives_back &&
        (size_t)(file->first_found - writers->history->at) + 1 < file->foreign)
        doubts_expect_row(path, stamp_size(file->first_left->other) -
                                    stamp_size(file->first_found->other));
    if (!file->is_source && (exists ? kind != ENTRY_LENGTH || status.st_size != entry->head.number
                                    : kind != ENTRY_CREATE))
        files_warn(path, "has been %s by somebody else, so the restore leaves it as it is",
                   exists ? "written" : "removed");
}

bool writers_allow(struct writers *writers, const struct entry *entry)
{
    const struct entries *history = writers->history;
    bool is_recorded = (uintptr_t)entry - (uintptr_t)history->at >= history->count * sizeof *entry;
    /* A record stands before the first entry behind its note. */
    size_t index = is_recorded ? writers->note_index - 1 : (size_t)(entry - history->at);
    bool is_move = entry->head.kind == ENTRY_MOVE;
    if (!entry_changes_file(entry->head.kind))
        return true;
    if (is_move && entry->head.number == MOVES_DIRECTORY) {
        table_rename(&writers->files, entry->other, entry->path);
        table_rename(&writers->touched, entry->other, entry->path);
        return true;
    }
    if (is_move && is_taken(writers, entry->other, index)) {
        name(writers, entry->other, entry);
        /* Others may use the same temporary name for their next version. */
        struct file *source = table_make(&writers->files, entry->path, sizeof *source);
        if (source && source->foreign <= index + 1)
            source->foreign = index + 1;
        if (source)
            source->is_source = true;
        return false;
    }
    if (is_taken(writers, entry->path, index) && !is_about_ranges(entry)) {
        name(writers, entry->path, entry);
        return false;
    }
    /* Without memory a file gets no new stamp, and counts as the task's own. */
    table_add(&writers->touched, entry->path);
    if (is_move)
        table_add(&writers->touched, entry->other);
    return true;
}

static void add_stamps(const char *path, const char *found, const char *left, bool builds_on_it)
{
    if (journal_add_stamp(ENTRY_FOUND, path, found, 0, journal_next_time_ns()))
        journal_add_stamp(ENTRY_LEFT, path, left, builds_on_it, journal_next_time_ns());
}

/* The program's libraries may change an open file before the process holds it again. */
void writers_end(struct writers *writers, const struct entries *records)
{
    char stamp[STAMP_BYTES];
    for (size_t i = 0; i < records->count; i++)
        if (records->at[i].head.kind == ENTRY_POSITION)
            table_remove(&writers->touched, table_find(&writers->touched, records->at[i].path));
    for (const struct row *row = NULL; (row = table_next(&writers->files, row));) {
        const struct file *file = row->value;
        if (!file || path_below(row->path, files.run) ||
            (!file->is_newly_foreign && !table_find(&writers->touched, row->path)))
            continue;
        stamp_take(row->path, stamp);
        add_stamps(row->path, file->is_newly_foreign ? STAMP_FOREIGN : "", stamp,
                   file->builds_on_it);
    }
}

void writers_free(struct writers *writers)
{
    table_clear(&writers->files);
    table_clear(&writers->versions);
    table_clear(&writers->touched);
}

void writers_adopt(const char *path)
{
    if (files.rank >= 0 && table_add(&adopted, path))
        add_stamps(path, "", "", false);
}

bool writers_has_left(const char *path)
{
    return table_find(&left_open, path) != NULL;
}
