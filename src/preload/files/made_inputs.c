/* made_inputs.c - see made_inputs.h. An entry's number is the time of the inode. The entry's text
 * has the most bytes that were read, the checksums, and `kept_word` if the setup has read a file
 * with a first version. */
#include "preload/files/made_inputs.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/guess.h"
#include "base/match.h"
#include "base/path_traits.h"
#include "preload/files/family.h"
#include "preload/files/first_versions.h"
#include "preload/files/job.h"
#include "preload/files/table.h"

/* These bound the cost for one rank and its loading processes, in each start. */
enum {
    MOST_LOOKS = 50000,
    MOST_INPUTS = 2000,
    FIRST_RANK_BYTES = 1 << 30,
    OTHER_RANK_BYTES = 64 << 20,
    SAMPLED_BYTES = 1 << 20 /* of a file beyond those bytes */
};

static const char kept_word[] = " kept";

static bool is_made_by_script(const struct stat *status)
{
    const struct files_job *job = &files.job;
    int64_t changed_ns = time_ns(status->st_ctim);
    return S_ISREG(status->st_mode) &&
           changed_ns >= job->script_ns + (job->skew_ns < 0 ? job->skew_ns : 0) &&
           changed_ns <= job->rank_ns + (job->skew_ns > 0 ? job->skew_ns : 0);
}

/* A Python file has a first version, or is a mended one. */
bool made_inputs_may_be(int directory, const char *path)
{
    struct stat status;
    int reason = errno;
    files_suspended++;
    bool may_be = files.job.is_on && files.progress->input_looks < MOST_LOOKS &&
                  files.progress->input_count < MOST_INPUTS &&
                  !path_is(path, PATH_INSTALLED | PATH_PYTHON) && !begins_with(path, "/proc/") &&
                  ++files.progress->input_looks && fstatat(directory, path, &status, 0) == 0 &&
                  is_made_by_script(&status);
    files_suspended--;
    errno = reason;
    return may_be;
}

static void add_entry(const char *path, const struct stat *status, int64_t most_bytes, bool is_kept)
{
    char text[64];
    uint64_t sums[2];
    if (!first_versions_sum(path, status->st_size, most_bytes, job_nodes(), sums))
        return;
    snprintf(text, sizeof text, "%" PRId64 " %" PRIx64 " %" PRIx64 "%s", most_bytes, sums[0],
             sums[1], is_kept ? kept_word : "");
    journal_add_amendable(ENTRY_INPUT, path, text, time_ns(status->st_ctim),
                          &(struct journal_place){0});
}

void made_inputs_note(const char *path, bool is_kept)
{
    static struct table tables[2];
    struct table *seen = &tables[is_kept];
    struct stat status;
    if (table_find(seen, path) || !table_add(seen, path) || stat(path, &status) != 0)
        return;
    int64_t left = (files.rank ? OTHER_RANK_BYTES : FIRST_RANK_BYTES) - files.progress->input_bytes;
    bool is_whole = status.st_size > SAMPLED_BYTES && status.st_size <= left;
    files.progress->input_count++;
    files.progress->input_bytes += is_whole ? status.st_size : 0;
    add_entry(path, &status, is_whole ? status.st_size : SAMPLED_BYTES, is_kept);
}

/* A missing file is no change: a program that still needs it says so. */
static bool has_changed(const struct entry *entry, bool was_refused)
{
    struct stat status;
    int64_t most_bytes;
    uint64_t was[2], is[2];
    if (stat(entry->path, &status) != 0 || !S_ISREG(status.st_mode) ||
        time_ns(status.st_ctim) == entry->head.number ||
        !(was_refused || job_is_by_script(status.st_ctim, entry->head.host)) ||
        sscanf(entry->other, "%" SCNd64 " %" SCNx64 " %" SCNx64, &most_bytes, &was[0], &was[1]) !=
            3 ||
        !first_versions_sum(entry->path, status.st_size, most_bytes, job_nodes(), is) ||
        was[0] == is[0] || (was[1] == is[1] && guess(GUESS_HOST_LIST, entry->path)))
        return false;
    if (!files.job.takes_new_inputs)
        return true;
    files_warn(entry->path, "has other contents than the command had read, and the task goes on");
    if (files.rank >= 0)
        add_entry(entry->path, &status, most_bytes, false);
    return false;
}

static bool has_first_version(const struct entry *entry)
{
    return files.job.keeps_made_inputs && ends_with(entry->other, kept_word) &&
           first_versions_has_copy(files.run, entry->path);
}

int made_inputs_check(const struct entries *history,
                      bool (*reaches)(const void *context, const struct entry *entry),
                      const void *context)
{
    char mark[PATH_MAX];
    struct table done = {0}; /* A file that the task has changed is an output. */
    size_t first = history->count;
    bool has_memory = true, was_refused = job_path(mark, JOB_FILES_REFUSED) && path_exists(mark);
    const char *changed = NULL;
    for (int64_t base = 0; first > 0 && history->at[first - 1].head.start >= base; first--) {
        const struct entry *entry = &history->at[first - 1];
        base = entry->head.kind == ENTRY_BASE ? entry->head.start : base;
        if (entry_changes_file(entry->head.kind))
            has_memory &= table_add(&done, entry->path) &&
                          (entry->head.kind != ENTRY_MOVE || table_add(&done, entry->other));
    }
    for (size_t i = history->count; has_memory && !changed && i-- > first;) {
        const struct entry *entry = &history->at[i];
        if (entry->head.kind != ENTRY_INPUT || table_find(&done, entry->path) ||
            !reaches(context, entry) || has_first_version(entry))
            continue;
        has_memory = table_add(&done, entry->path) != NULL;
        changed = has_changed(entry, was_refused) ? entry->path : NULL;
    }
    table_clear(&done);
    if (!has_memory)
        return error_set(&files.error, ONWARD_ERR_MEMORY, "no memory for the task's inputs");
    const char *rest = changed ? path_below(changed, files.first_directory) : NULL;
    return changed ? error_set(&files.error, ONWARD_ERR_INPUT, "%.300s", rest ? rest + 1 : changed)
                   : ONWARD_OK;
}

int made_inputs_refuse(void)
{
    char mark[PATH_MAX];
    struct error changed = files.error;
    if (job_path(mark, JOB_FILES_REFUSED))
        path_mark_number(mark, files.start);
    return error_set(
        &files.error, ONWARD_ERR_INPUT,
        "the job script has made %.300s anew, with other contents than the command had "
        "read. The saved state is kept. Let the script make the same file each time, "
        "and submit it again. With `--task %.64s --if-changed go-on' the state goes "
        "on with the new file",
        changed.text, path_name(files.run));
}

void made_inputs_accept(void)
{
    char mark[PATH_MAX];
    if (job_path(mark, JOB_FILES_REFUSED))
        unlink(mark);
}
