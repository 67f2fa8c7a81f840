/* files.c - see files.h. */
#include "preload/files/files.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/guess.h"
#include "preload/files/alias.h"
#include "preload/files/arrive.h"
#include "preload/files/call.h"
#include "preload/files/children.h"
#include "preload/files/detach.h"
#include "preload/files/doubts.h"
#include "preload/files/first_inputs.h"
#include "preload/files/follow.h"
#include "preload/files/job.h"
#include "preload/files/kept.h"
#include "preload/files/mappings.h"
#include "preload/files/mirror.h"
#include "preload/files/rollback.h"
#include "preload/files/sandbox.h"
#include "preload/files/scratch.h"
#include "preload/files/step_logs.h"
#include "preload/files/written.h"

static struct bytes newest_record;
static struct bytes kept_waypoints; /* for the next record */

static int restore(const void *bytes, size_t size)
{
    struct entries record = {0}, view = {0};
    int code = bytes ? entries_parse(&record, bytes, size, "the record of the files") : ONWARD_OK;
    if (code == ONWARD_OK && bytes && record.count == 0)
        code = error_set(&files.error, ONWARD_ERR_CORRUPT,
                         "the record of the files: expected what onward_files_note gave");
    files.step = STEP_ROLLBACK;
    if (code == ONWARD_OK)
        code = rollback_run(bytes, size, &view);
    files.step = STEP_SETUP;
    files.phase = FILES_FIRST_SETUP;
    if (code == ONWARD_OK && record.count > 0) {
        files.step = record.at[0].head.step;
        files.task_begin_s = record.at[0].head.number;
        files.phase = FILES_REPEATED_SETUP;
        if (!path_join(files.scratch, files.own, "/scratch") || !scratch_begin(&view))
            code = error_set_errno(&files.error, ONWARD_ERR_MEMORY, errno, "%.500s", files.own);
        alias_begin(&view);
        arrive_begin(&record);
    }
    entries_free(&record);
    entries_free(&view);
    return code;
}

static int share_progress(void)
{
    struct stat status;
    for (int i = 0; i < 2; i++)
        files.inherited[i] = fstat(STDOUT_FILENO + i, &status) == 0 ? status.st_ino : 0;
    if (!call_follow_forks() || !family_begin())
        return error_set(&files.error, ONWARD_ERR_MEMORY, "no memory to follow the files");
    return ONWARD_OK;
}

static int begin(const char *run_directory, int rank, int ranks, int64_t start, const void *record,
                 size_t size)
{
    if (files.progress)
        return error_set(&files.error, ONWARD_ERR_ORDER, "onward_files_begin: expected one call");
    if (!run_directory || rank < 0 || rank >= ranks || start < 0)
        return error_set(&files.error, ONWARD_ERR_ARGUMENT,
                         "onward_files_begin: rank %d of %d in start %lld: expected a run "
                         "directory, a rank below the count, and no negative number",
                         rank, ranks, (long long)start);
    files.rank = rank;
    files.ranks = ranks;
    files.start = start;
    int code = files_describe_task(run_directory);
    if (code == ONWARD_OK)
        code = sandbox_begin();
    if (code != ONWARD_OK)
        return code;
    files_make_folder();
    job_load();
    files.job.rank_ns = read_clock_ns(CLOCK_REALTIME);
    if ((code = restore(record, size)) != ONWARD_OK)
        return code;
    if (rank == 0 && first_versions_has_mark(files.run, FIRST_VERSIONS_BEGUN))
        first_versions_mark(files.run, FIRST_VERSIONS_CHECKED);
    files_find_memory_folders(); /* The restore may have made one. */
    if (files.job.is_on && !record)
        mirror_index_add_base();
    step_logs_begin(record != NULL);
    code = share_progress();
    if (code == ONWARD_OK && (files.options & ONWARD_FILES_FIRST_VERSIONS))
        first_inputs_begin(true);
    return code;
}

int onward_files_begin(const char *run_directory, int rank, int ranks, int64_t start,
                       const void *record, size_t size)
{
    files_lock();
    files.options = ONWARD_FILES_FIRST_VERSIONS;
    int code = begin(run_directory, rank, ranks, start, record, size);
    files_unlock();
    return code;
}

int onward_files_begin_script(const char *run_directory, int rank, int ranks, int64_t start,
                              const void *record, size_t size, unsigned options)
{
    files_lock();
    files.is_script = true;
    files.options = options;
    int code = begin(run_directory, rank, ranks, start, record, size);
    files_unlock();
    return code;
}

int onward_files_label_candidate(const char *label)
{
    size_t length = strlen(label),
           skipped = length < sizeof files.candidate ? 0 : length - sizeof files.candidate + 1;
    if (files.progress || strpbrk(label, "./"))
        return error_set(&files.error, ONWARD_ERR_ARGUMENT,
                         "onward_files_label_candidate: expected a label without dots and slashes, "
                         "before onward_files_begin");
    strcpy(files.candidate, label + skipped);
    return ONWARD_OK;
}

/* Takes the lock, which the caller releases. */
static int enter(const char *function)
{
    files_lock();
    return files.progress ? ONWARD_OK
                          : error_set(&files.error, ONWARD_ERR_ORDER,
                                      "%s: expected onward_files_begin first", function);
}

int onward_files_become_rank(int rank, int ranks)
{
    int code = enter("onward_files_become_rank");
    if (code == ONWARD_OK) {
        files.progress->rank.rank = files.rank = rank;
        files.progress->rank.ranks = files.ranks = ranks;
        *files.progress->rank.candidate = *files.candidate = '\0';
    }
    files_unlock();
    return code;
}

int onward_files_has_prepared(void)
{
    files_lock();
    int has_prepared = scratch_has_prepared();
    files_unlock();
    return has_prepared;
}

int onward_files_end_setup(void)
{
    int code = enter("onward_files_end_setup");
    if (code == ONWARD_OK && files.is_script && files.phase == FILES_FIRST_SETUP &&
        files.step < 0) {
        files.progress->step = files.step = 0;
        follow_end_setup();
        children_note(NULL);
    }
    if (code == ONWARD_OK && files.phase != FILES_DETACHED)
        family_announce(files.phase = files_are_repeated() ? FILES_REPEATING : FILES_FOLLOWING);
    if (code == ONWARD_OK)
        code = first_inputs_end_setup();
    files_unlock();
    return code;
}

int onward_files_pass_waypoint(struct onward_files_waypoint *waypoint)
{
    int code = enter("onward_files_pass_waypoint");
    if (code == ONWARD_OK && files.phase == FILES_FOLLOWING) {
        *waypoint = (struct onward_files_waypoint){waypoint->number, files.start, files.step,
                                                   journal_next_time_ns()};
        files.progress->waypoint = waypoint->number;
        follow_pass_waypoint();
        kept_pass_waypoint(waypoint->time_ns);
    }
    files_unlock();
    return code;
}

int onward_files_drop_waypoints(const struct onward_files_waypoint *last)
{
    int code = enter("onward_files_drop_waypoints");
    if (code == ONWARD_OK && files.phase == FILES_FOLLOWING)
        kept_drop_waypoints(last->start == files.start ? last->time_ns : 0);
    files_unlock();
    return code;
}

int onward_files_keep_waypoint(const struct onward_files_waypoint *waypoint)
{
    int code = enter("onward_files_keep_waypoint");
    if (code == ONWARD_OK) {
        struct entry_head head = entry_head(ENTRY_WAYPOINT, waypoint->number);
        head.start = waypoint->start;
        head.time_ns = waypoint->time_ns;
        entry_encode(&kept_waypoints, head, files.run, "");
        if (files.rank == 0)
            kept_add_waypoint(waypoint->step, waypoint->time_ns);
    }
    files_unlock();
    return code;
}

int onward_files_repeat_waypoint(int64_t number)
{
    int code = enter("onward_files_repeat_waypoint");
    if (code == ONWARD_OK && files.phase == FILES_REPEATING) {
        files.progress->shows_past = number > 0;
        if (number > 0)
            files.progress->waypoint = number;
        if (!scratch_catch_up())
            code = error_set(&files.error, ONWARD_ERR_MEMORY, "no memory for the task's files");
    }
    files_unlock();
    return code;
}

int onward_files_follows(const char *path)
{
    files_lock();
    int follows = files_follow(path);
    files_unlock();
    return follows;
}

int onward_files_arrive(void)
{
    fflush(NULL);
    int code = enter("onward_files_arrive");
    if (code == ONWARD_OK && files_are_repeated() && files.phase != FILES_DETACHED) {
        /* A stream forgets the position that it has cached only if it is flushed by name. */
        call_flush_streams();
        code = arrive_now();
        if (code == ONWARD_OK && files.rank == 0)
            journal_add(ENTRY_RESTORE, files.run, "", RESTORE_ARRIVED);
        children_announce();
    }
    files_unlock();
    return code;
}

void onward_files_fail_restore(void)
{
    if (enter("onward_files_fail_restore") == ONWARD_OK)
        journal_add(ENTRY_RESTORE, files.run, "", RESTORE_FAILED);
    files_unlock();
}

/* A start without a record has nothing to put back, which holds from its first note on. */
static void update_mirror(void)
{
    if (files.rank == 0 && files.job.ended_ns >= 0)
        job_mark_restored();
    files.job.ended_ns = -1;
    step_logs_note();
    mirror_note(&newest_record);
}

static int note(int64_t step)
{
    if (files_are_repeated() || step < files.step || step < 0)
        return error_set(&files.error, ONWARD_ERR_ORDER,
                         "onward_files_note: step %lld: expected onward_files_arrive first, and "
                         "no step before the last note's",
                         (long long)step);
    files.progress->step = files.step = step;
    entries_begin(&newest_record);
    follow_note(&newest_record);
    children_note(&newest_record);
    if (kept_waypoints.size > 0)
        bytes_append(&newest_record, kept_waypoints.data, kept_waypoints.size);
    newest_record.has_failed |= kept_waypoints.has_failed;
    kept_waypoints.size = 0;
    kept_waypoints.has_failed = false;
    if (files.job.is_on) {
        struct entry_head head = entry_head(ENTRY_HOST, 0);
        head.host = table_hash(files.host);
        entry_encode(&newest_record, head, files.run, "");
        update_mirror();
    }
    kept_note();
    return newest_record.has_failed
               ? error_set(&files.error, ONWARD_ERR_MEMORY, "no memory for the record of the files")
               : ONWARD_OK;
}

int onward_files_note(int64_t step, const void **record, size_t *size)
{
    fflush(NULL);
    int code = enter("onward_files_note");
    if (code == ONWARD_OK)
        code = note(step);
    *record = code == ONWARD_OK ? newest_record.data : NULL;
    *size = code == ONWARD_OK ? newest_record.size : 0;
    files_unlock();
    return code;
}

void onward_files_end(void)
{
    fflush(NULL);
    files_lock();
    if (files.job.is_on && files.phase == FILES_FOLLOWING && !*files.candidate)
        update_mirror();
    if (files.phase == FILES_FOLLOWING && !*files.candidate)
        kept_end();
    files_unlock();
}

int onward_files_detach(void)
{
    fflush(NULL);
    int code = enter("onward_files_detach");
    if (code == ONWARD_OK && !files_are_repeated()) {
        detach_now();
        children_announce();
    }
    files_unlock();
    return code;
}

int onward_files_written(const void **list, size_t *size)
{
    static struct bytes newest;
    fflush(NULL);
    int code = enter("onward_files_written");
    newest.size = 0;
    written_take(&newest);
    *list = newest.data;
    *size = newest.size;
    files_unlock();
    return code;
}

void onward_files_mapped(int fd)
{
    char path[PATH_MAX];
    if (!call_is_watched())
        return;
    call_lock();
    if (files_are_repeated() && follow_path(fd) && path_join(path, follow_path(fd), ""))
        mappings_protect(fd, path);
    follow_mapped(fd);
    files_unlock();
}

void onward_files_vouch(int fd)
{
    files_lock();
    follow_vouch(fd);
    files_unlock();
}

int onward_files_is_plain_output(int fd)
{
    files_lock();
    bool is_plain = follow_is_plain_output(fd);
    files_unlock();
    return is_plain;
}

void onward_files_suspend(void)
{
    files_suspended++;
}

void onward_files_resume(void)
{
    files_suspended -= files_suspended > 0;
}

void onward_files_repeat_steps(int repeats)
{
    if (files.progress)
        files.progress->repeats_steps = repeats;
}

void onward_files_doubt(const char *path, const char *reason, int is_risk)
{
    files_lock();
    if (is_risk)
        doubts_risk(path, reason);
    else
        doubts_add(path, "%s", reason);
    files_unlock();
}

const char *onward_files_warning(void)
{
    files_lock();
    const char *text = files_next_warning();
    files_unlock();
    return text;
}

const char *onward_files_text(void)
{
    return files.error.text;
}
