/* line.c - see line.h. */
#include "preload/files/line.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "preload/files/job.h"
#include "preload/files/kept.h"
#include "preload/files/locks.h"
#include "preload/files/made_inputs.h"
#include "preload/files/mirror.h"
#include "preload/files/mirror_links.h"
#include "preload/files/mirror_restore.h"
#include "preload/files/rollback.h"

enum { MOST_VISITED = 50000, SEARCHED_DEPTH = 2 };

struct line {
    const struct line_call *call;
    struct mirror_index index;
    bool has_unseen; /* A container has shown an output under another path. */
    unsigned flags;  /* for all outputs */
    char letter;     /* of the path that is visited */
    int visits;
};

/* ---- which entries ---- */

static bool is_on_node(const void *call, const struct entry *entry)
{
    int node = ((const struct line_call *)call)->node;
    return entry->head.host ? job_node_of(entry->head.rank) == node : node == 0;
}

static bool is_to_restore(const void *call, const struct entry *entry, int64_t newest_start)
{
    (void)newest_start;
    return is_on_node(call, entry);
}

static bool is_here(const void *call, const struct entry *entry, int64_t newest_start)
{
    (void)call;
    return !entry->head.host || (entry_is_reachable(entry) && (entry->head.start == newest_start ||
                                                               entry->head.rank == LAUNCHER_RANK));
}

/* The launcher's entries come behind those of the newest start. */
static int load(struct line *line, bool (*takes)(const void *, const struct entry *, int64_t))
{
    int code = mirror_index_load(&line->index, (struct index_choice){NULL, takes, line->call});
    files.start = line->index.newest_start;
    return code;
}

/* ---- the beginning ---- */

static int check_inputs(const struct line *line)
{
    struct entries history = {0};
    int code = line->index.has_ranks ? rollback_read_history(&history) : ONWARD_OK;
    if (code == ONWARD_OK)
        code = made_inputs_check(&history, is_on_node, line->call);
    entries_free(&history);
    return code;
}

/* A line without a state that writes to the nodes' own disks has staged data there. */
static int check(struct line *line)
{
    job_describe(line->call);
    int code = load(line, is_to_restore);
    if (code == ONWARD_OK && (code = check_inputs(line)) == ONWARD_ERR_INPUT) {
        struct error changed = files.error;
        return error_set(&files.error, code, "%.300s has other contents", changed.text);
    }
    bool may_repeat = code == ONWARD_OK && !line->index.has_ranks && !line->call->has_own_restart;
    for (const struct row *row = NULL;
         may_repeat && (row = table_next(&line->index.outputs, row));) {
        const struct output *output = row->value;
        if (!(output->flags & OUTPUT_UNSURE) &&
            (output->host || mirror_restore_lacks(row->path, output)))
            return error_set(&files.error, ONWARD_ERR_INPUT, "its output %.300s is not kept",
                             row->path);
    }
    return code;
}

static int restore(struct line *line)
{
    struct table *outputs = &line->index.outputs;
    struct entries history = {0};
    bool is_complete = line->call->is_complete;
    int code = load(line, is_to_restore);
    for (struct row *row = table_next(outputs, NULL), *next; row && !is_complete; row = next) {
        next = table_next(outputs, row);
        const struct output *output = row->value;
        /* The commands beside a training make their folders again, and may fail if these exist. */
        if (output->rank != LAUNCHER_RANK || line->call->begins_anew ||
            (line->index.has_ranks && S_ISDIR(output->mode)))
            table_remove(outputs, row);
    }
    if (code == ONWARD_OK && is_complete && line->index.has_ranks)
        code = rollback_read_history(&history);
    locks_take(&history);
    if (code == ONWARD_OK)
        code = mirror_restore(outputs, !is_complete && line->index.has_ranks);
    if (code == ONWARD_OK)
        mirror_update();
    locks_release();
    if (code == ONWARD_OK && is_complete &&
        (code = made_inputs_check(&history, is_on_node, line->call)) == ONWARD_ERR_INPUT)
        code = made_inputs_refuse();
    entries_free(&history);
    return code;
}

static int begin(struct line *line)
{
    static const char *const folders[] = {"", JOB_FILES_COPIES, JOB_FILES_LINKS};
    char path[PATH_MAX];
    files_make_folder();
    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++)
        if (!job_path(path, "%s", folders[i]) || (mkdir(path, 0700) != 0 && errno != EEXIST))
            return error_set_errno(&files.error, ONWARD_ERR_IO, errno, "%.500s", path);
    job_describe(line->call);
    int code = restore(line);
    if (code == ONWARD_OK && !job_publish())
        return error_set_errno(&files.error, ONWARD_ERR_IO, errno, "writing to %.500s", files.run);
    return code;
}

/* ---- the end ---- */

static unsigned choose_flags(const struct line *line, bool is_on_own_disk)
{
    bool is_unsure = line->letter == WRITTEN_AMONG || line->letter == WRITTEN_PERHAPS;
    unsigned flags = line->flags | MIRROR_CREATED | MIRROR_REWRITTEN |
                     (is_unsure ? OUTPUT_UNSURE : 0) |
                     (line->letter == WRITTEN_PERHAPS ? OUTPUT_UNKEPT : 0) |
                     (line->letter == WRITTEN_APPENDED ? OUTPUT_APPENDED : 0);
    if (!is_on_own_disk || line->call->has_own_restart)
        return flags;
    return flags | (line->index.has_ranks ? MIRROR_SETUP : OUTPUT_UNKEPT);
}

/* The commands beside a training run again in each start, and write to the node's disk again. */
static bool add_written(void *context, const char *path, const struct stat *status, int depth)
{
    struct line *line = context;
    bool is_search = line->letter == WRITTEN_AMONG || line->letter == WRITTEN_PERHAPS;
    if (!files_follow(path) || (is_search && depth > 0 && *path_name(path) == '.') ||
        (is_search && line->visits++ > MOST_VISITED))
        return false;
    uint64_t host = entry_host(path);
    /* A link that another line adds changes only the time of the inode. */
    int64_t changed_ns = job_time_ns(is_search ? status->st_mtim : status->st_ctim, host);
    bool is_changed = changed_ns >= files.job.line_ns || line->letter == WRITTEN_TREE;
    bool is_on_jobs_disk = is_changed && mirror_is_on_jobs_disk(path);
    bool is_wanted = !is_on_jobs_disk || line->call->is_complete ||
                     (line->call->has_own_restart && line->call->action == LINE_END);
    if (is_changed && is_wanted && !table_find(&line->index.outputs, path) &&
        !(is_search && S_ISDIR(status->st_mode)) && table_add(&line->index.outputs, path))
        mirror_add(path, choose_flags(line, is_on_jobs_disk));
    return line->letter == WRITTEN_TREE ||
           (is_search && (depth < SEARCHED_DEPTH || changed_ns >= files.job.begin_ns));
}

/* The last name stays as it is, since it may be a symbolic link that the line has made. */
static void add_path(struct line *line, char letter, const char *given)
{
    char parent[PATH_MAX], real[PATH_MAX], path[PATH_MAX];
    line->letter = letter;
    if (*path_name(given) && path_join(parent, given, "") && path_go_up(parent) &&
        realpath(parent, real) && path_format(path, "%s/%s", real, path_name(given)) &&
        path_read_link(path, real))
        path_walk(path, add_written, line);
    if (realpath(given, path))
        path_walk(path, add_written, line);
}

static void add_lists(struct line *line, const char *letters)
{
    char path[PATH_MAX];
    struct bytes list = {0};
    DIR *folder = job_path(path, ".") ? opendir(path) : NULL;
    for (const struct dirent *file; folder && (file = readdir(folder));) {
        if (!begins_with(file->d_name, JOB_FILES_WRITTEN) || !job_path(path, "%s", file->d_name) ||
            !bytes_read(&list, path))
            continue;
        for (const char *at = list.data; at < list.data + list.size; at += strlen(at) + 1)
            if (*at && strchr(letters, *at))
                add_path(line, *at, at + 1);
    }
    if (folder)
        closedir(folder);
    free(list.data);
}

/* The ranks of an unfinished task put their files back, and may not have done so yet. */
static void add_listed(struct line *line, const char *path, const struct output *output)
{
    char copy[PATH_MAX];
    struct stat now, copied;
    const struct line_call *call = line->call;
    bool exists = lstat(path, &now) == 0;
    bool has_copy =
        *output->copy != '-' && job_path(copy, "%s", output->copy) && lstat(copy, &copied) == 0;
    bool is_same = exists && has_copy && have_same_stamp(&now, &copied);
    bool is_intact = exists && files.job.ended_ns < 0 && now.st_ino == output->inode &&
                     now.st_size >= (has_copy ? copied.st_size : output->size);
    line->has_unseen |= !exists && output->rank != LAUNCHER_RANK && *output->link == '-';
    if (exists && !call->is_complete && *output->link != '-' && now.st_nlink > 1 &&
        now.st_ino == output->inode && now.st_size == output->size &&
        time_ns(now.st_mtim) == output->modified_ns)
        return; /* A stop has little time, and most outputs are as they were kept. */
    if (call->action == LINE_LINK ? is_same
        : call->action == LINE_KEEP
            ? !output->host
            : call->is_complete || output->rank == LAUNCHER_RANK || is_intact)
        mirror_adopt(path, output, line->flags | (is_same ? 0 : MIRROR_REWRITTEN));
}

static int keep(struct line *line)
{
    const struct line_call *call = line->call;
    int code = load(line, is_here);
    bool has_ranks = line->index.has_ranks;
    if (code != ONWARD_OK)
        return code;
    if (call->action == LINE_KEEP && has_ranks)
        return error_set(&files.error, ONWARD_ERR_ORDER, "the ranks keep their own outputs");
    if (call->action == LINE_END && call->is_complete)
        line->flags = MIRROR_UNLINKED | (call->avoids_links ? MIRROR_NEEDS_COPY : 0);
    for (const struct row *row = NULL; (row = table_next(&line->index.outputs, row));)
        if (((const struct output *)row->value)->mode)
            add_listed(line, row->path, row->value);
    if (call->action != LINE_LINK) {
        add_lists(line, (const char[]){WRITTEN_FILE, WRITTEN_APPENDED, WRITTEN_TREE, '\0'});
        add_lists(line, (const char[]){has_ranks ? '\0' : WRITTEN_AMONG, '\0'});
        add_lists(line, (const char[]){has_ranks ? '\0' : WRITTEN_PERHAPS, '\0'});
    }
    if (call->action == LINE_END && call->is_complete && line->has_unseen)
        add_path(line, WRITTEN_PERHAPS, files.first_directory);
    mirror_update();
    if (call->action == LINE_END && (call->is_complete || !has_ranks))
        job_mark_restored();
    if (call->action == LINE_END)
        job_mark_left();
    return ONWARD_OK;
}

/* ---- the rest ---- */

static int list_outputs(struct line *line)
{
    struct entries history = {0};
    int code = load(line, is_here);
    for (const struct row *row = NULL; (row = table_next(&line->index.outputs, row));)
        line->call->tell(line->call->context, row->path);
    if (code == ONWARD_OK && line->call->action == LINE_LIST_MADE && line->index.has_ranks)
        code = rollback_read_history(&history);
    for (const struct entry *each = history.at; each && each < history.at + history.count; each++)
        if (each->head.kind == ENTRY_CREATE || each->head.kind == ENTRY_MOVE)
            line->call->tell(line->call->context,
                             each->head.kind == ENTRY_MOVE ? each->other : each->path);
    entries_free(&history);
    return code;
}

/* No start can go on from an empty file or a log. */
static int list_new(struct line *line)
{
    struct stat status;
    int code = load(line, is_here);
    for (const struct row *row = NULL; (row = table_next(&line->index.outputs, row));) {
        const struct output *output = row->value;
        if (S_ISREG(output->mode) &&
            !(output->flags & (OUTPUT_APPENDED | OUTPUT_LOG | OUTPUT_UNSURE)) &&
            stat(row->path, &status) == 0 && status.st_size > 0 &&
            job_time_ns(status.st_mtim, output->host) >= files.job.line_ns)
            line->call->tell(line->call->context, row->path);
    }
    return code;
}

static int list_nodes(struct line *line)
{
    char path[PATH_MAX], index[PATH_MAX];
    DIR *folder = job_path(path, ".") ? opendir(path) : NULL;
    for (const struct dirent *file; folder && (file = readdir(folder));)
        if (begins_with(file->d_name, "node.") && job_path(path, "%s", file->d_name) &&
            path_read_link(path, index))
            line->call->tell(line->call->context, index);
    if (folder)
        closedir(folder);
    return ONWARD_OK;
}

static int discard(struct line *line)
{
    char path[PATH_MAX];
    (void)line;
    if (job_path(path, "discarded"))
        path_mark_number(path, 1);
    mirror_links_discard();
    if (job_path(path, JOB_FILES_COPIES))
        path_remove_tree(path);
    return ONWARD_OK;
}

int onward_files_line(const struct line_call *call, struct error *error)
{
    static int (*const actions[])(struct line *) = {[LINE_CHECK] = check,
                                                    [LINE_BEGIN] = begin,
                                                    [LINE_ON_NODE] = restore,
                                                    [LINE_KEEP] = keep,
                                                    [LINE_END] = keep,
                                                    [LINE_LINK] = keep,
                                                    [LINE_LIST] = list_outputs,
                                                    [LINE_LIST_NEW] = list_new,
                                                    [LINE_LIST_NODES] = list_nodes,
                                                    [LINE_LIST_MADE] = list_outputs,
                                                    [LINE_DISCARD] = discard};
    struct line line = {.call = call};
    if (files.progress)
        return error_set(error, ONWARD_ERR_ORDER, "expected a launcher that is no part of a rank");
    files_lock();
    files = (struct files_process){.rank = LAUNCHER_RANK, .ranks = 1, .step = STEP_END};
    int code = files_describe_task(call->run_directory);
    if (code == ONWARD_OK)
        job_load();
    if (code == ONWARD_OK && call->action == LINE_FAILED) {
        files.job.is_on = false; /* The mirror stays at the saved state. */
        code = rollback_take_back();
    } else if (code == ONWARD_OK && call->action == LINE_PRUNE)
        kept_prune_complete();
    else if (code == ONWARD_OK && (files.job.is_on || call->action == LINE_BEGIN))
        code = actions[call->action](&line);
    mirror_close();
    table_clear(&line.index.outputs);
    for (const char *warning; (warning = files_next_warning());)
        if (call->tell)
            call->tell(call->context, warning);
    files_forget_warnings();
    *error = files.error;
    files_unlock();
    return code;
}
