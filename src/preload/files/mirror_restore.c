/* mirror_restore.c - see mirror_restore.h. */
#include "preload/files/mirror_restore.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/guess.h"
#include "preload/files/doubts.h"
#include "preload/files/job.h"
#include "preload/files/mirror.h"
#include "preload/files/writers.h"

enum { HEADER_SLACK_BYTES = 64 }; /* The script's first line of a log may have a date or a host. */

enum verdict { IS_SAME, STAYS_CHANGED, COMES_BACK, GOES_AGAIN };

/* An output's three files. A missing one has the mode 0. */
struct versions {
    const char *path;
    const struct output *output;
    char link_path[PATH_MAX], copy_path[PATH_MAX];
    struct stat now, link, copy;
    int64_t size, modified_ns; /* as the line has left the file */
};

static void look_at(const char *path, struct stat *status)
{
    if (lstat(path, status) != 0)
        *status = (struct stat){.st_mode = 0};
}

static void find_versions(struct versions *file, const char *path, const struct output *output)
{
    file->path = path;
    file->output = output;
    file->link = file->copy = (struct stat){.st_mode = 0};
    look_at(path, &file->now);
    if (*output->link != '-' && job_path(file->link_path, "%s", output->link))
        look_at(file->link_path, &file->link);
    if (*output->copy != '-' && job_path(file->copy_path, "%s", output->copy))
        look_at(file->copy_path, &file->copy);
    bool is_stamped = S_ISREG(file->copy.st_mode);
    file->size = is_stamped ? file->copy.st_size : output->size;
    file->modified_ns = is_stamped ? time_ns(file->copy.st_mtim) : output->modified_ns;
}

/* ---- who has changed a file ---- */

/* With `as_whole`, a change within the file's own directory is not evidence enough. */
static bool has_script_changed_folder(const char *path, uint64_t host, bool as_whole)
{
    char above[PATH_MAX];
    struct stat status;
    struct timespec birth;
    path_join(above, path, "");
    for (int depth = 0; path_go_up(above); depth++)
        if (stat(above, &status) == 0)
            return job_is_by_script(
                as_whole && depth == 0 && file_read_birth(above, &birth) ? birth : status.st_ctim,
                host);
    return true;
}

static bool has_script_removed(const struct versions *file)
{
    char links[PATH_MAX];
    const struct output *output = file->output;
    if (file->link.st_mode)
        return job_is_by_script(file->link.st_ctim, 0) ||
               (file->link.st_nlink > 1 && has_script_changed_folder(file->path, 0, true));
    /* A sweep has removed the link, so the file had gone while the line ran. */
    if (*output->link != '-' && path_join(links, file->link_path, "") && path_go_up(links) &&
        access(links, F_OK) == 0 && job_path(links, "discarded") && !path_exists(links))
        return false;
    return has_script_changed_folder(file->path, output->host, files.job.ended_ns < 0);
}

/* The program may have written after its last note, or a person between two allocations. */
static bool is_rightly_newer(const struct versions *file, const struct stat *status)
{
    return status->st_ino == file->output->inode && time_ns(status->st_mtim) > file->modified_ns &&
           !job_is_by_script(status->st_mtim, file->output->host);
}

/* Other jobs write while the script runs, too. The script has made a file before the line in the
 * first allocation, or else it does not make that file now. Only ranks take note of that. */
static bool is_by_another_job(const struct versions *file)
{
    const struct output *output = file->output;
    int64_t size = file->now.st_size, given = mirror_given_size(output);
    if (output->host || !S_ISREG(file->now.st_mode))
        return false;
    bool is_as_given = given >= 0 && size <= given + HEADER_SLACK_BYTES;
    if (output->flags & OUTPUT_APPENDED) /* Another task's rollback takes its lines out. */
        return file->now.st_ino == output->inode && !is_as_given;
    if (output->flags & OUTPUT_LOG)
        return false;
    if (output->flags & OUTPUT_TABLE) /* Another job's row may change the size by a few bytes. */
        return !mirror_has_given_bytes(output, file->path, size);
    if (output->rank == LAUNCHER_RANK || size > MIRROR_SMALL_BYTES)
        return given < 0 && size > file->size;
    return !is_as_given || (size > file->size && file->size > given);
}

static enum verdict judge_changed(const struct versions *file)
{
    const struct output *output = file->output;
    const struct stat *now = &file->now;
    bool is_same_inode = now->st_ino == output->inode;
    if (!job_is_by_script(now->st_ctim, output->host) || is_rightly_newer(file, now))
        return STAYS_CHANGED;
    if (now->st_size == 0 && file->size > 0)
        return COMES_BACK;
    bool has_grown = S_ISREG(file->copy.st_mode)
                         ? mirror_has_grown(file->path, file->copy_path, file->size)
                         : is_same_inode && now->st_size >= file->size;
    bool has_other_writers = output->flags & (OUTPUT_APPENDED | OUTPUT_LOG);
    if ((output->flags & OUTPUT_UNSURE) ||
        (has_grown && (has_other_writers || !file->copy.st_mode || files.job.ended_ns < 0)))
        return STAYS_CHANGED;
    if (!is_by_another_job(file))
        return COMES_BACK;
    if (files.job.ended_ns >= 0)
        files_warn(file->path, "has been rewritten since the command %s it, and stays so",
                   output->flags & OUTPUT_APPENDED ? "appended to" : "wrote");
    return STAYS_CHANGED;
}

static enum verdict judge(const struct versions *file)
{
    const struct output *output = file->output;
    const struct stat *now = &file->now;
    bool is_other_host = output->host && output->host != table_hash(files.host);
    bool may_be_new_disk = is_other_host || (output->host && files.job.ended_ns >= 0);
    if (output->mode == 0)
        return S_ISREG(now->st_mode) && files.job.ended_ns >= 0 &&
                       job_time_ns(now->st_ctim, output->host) >= files.job.begin_ns &&
                       job_time_ns(now->st_ctim, output->host) <= files.job.line_ns
                   ? GOES_AGAIN
                   : IS_SAME;
    if (!now->st_mode)
        return may_be_new_disk || has_script_removed(file) ? COMES_BACK : STAYS_CHANGED;
    if (S_ISDIR(output->mode) || (now->st_size == file->size && !is_other_host &&
                                  time_ns(now->st_mtim) == file->modified_ns))
        return IS_SAME;
    return is_other_host ? COMES_BACK : judge_changed(file);
}

/* Returns the file that has the output's bytes, or NULL. A copy gives the output an inode of its
 * own, where the script has only moved the old one aside. */
static const char *choose_source(const struct versions *file)
{
    if (file->link.st_mode && is_rightly_newer(file, &file->link))
        return file->link_path;
    if (file->copy.st_mode)
        return file->copy_path;
    return file->link.st_mode && file->link.st_size >= file->size ? file->link_path : NULL;
}

bool mirror_restore_lacks(const char *path, const struct output *output)
{
    struct versions file;
    find_versions(&file, path, output);
    return judge(&file) == COMES_BACK && !S_ISDIR(output->mode) && !choose_source(&file);
}

/* ---- putting back ---- */

/* The bytes may be somebody else's after all, so they outlast the job. */
static bool put_aside(const char *path)
{
    char aside[PATH_MAX];
    return job_path(aside, "replaced/%.150s.%lld", path_name(path),
                    (long long)read_clock_ns(CLOCK_REALTIME)) &&
           path_make_parents(aside) && path_move(path, aside);
}

/* A shell may have the file open. */
static bool refill(const char *source, const char *path)
{
    struct stat status;
    int in = open(source, O_RDONLY | O_CLOEXEC);
    int out = in >= 0 && fstat(in, &status) == 0 ? open(path, O_WRONLY | O_TRUNC | O_CLOEXEC) : -1;
    bool is_done = out >= 0 && copy_range(in, 0, out, 0, status.st_size);
    if (is_done) /* Only the owner may set the times. */
        (void)futimens(out, (struct timespec[]){status.st_atim, status.st_mtim});
    if (in >= 0)
        close(in);
    return out >= 0 && close(out) == 0 && is_done;
}

static bool bring_back(const struct versions *file, const char *source)
{
    const struct output *output = file->output;
    if (S_ISREG(file->now.st_mode) && S_ISREG(output->mode) &&
        (file->now.st_size == 0 || (output->flags & OUTPUT_LOG)))
        return refill(source, file->path);
    /* Another rank's file on this disk is in the mirror too. */
    bool is_stale = output->host && !job_is_by_script(file->now.st_ctim, output->host);
    if (!file->now.st_mode ? !path_make_parents(file->path)
        : is_stale         ? unlink(file->path) != 0
                           : !put_aside(file->path))
        return false;
    if (source == file->link_path && link(source, file->path) == 0)
        return true;
    if (!path_copy(source, file->path))
        return false;
    if (S_ISREG(output->mode)) /* Some file systems have no modes. */
        (void)chmod(file->path, output->mode & 0777);
    return true;
}

static int restore_file(const char *path, const struct output *output, bool is_made_again)
{
    struct versions file;
    find_versions(&file, path, output);
    const char *source = choose_source(&file);
    if (source && files.job.ended_ns >= 0)
        guess(GUESS_CHANGED_BY_SCRIPT, path);
    if (source && !bring_back(&file, source))
        return error_set_errno(&files.error, ONWARD_ERR_IO, errno,
                               "putting back %.300s, with its bytes in %.300s", path, source);
    if (source == file.copy_path && (output->flags & OUTPUT_LOG) && files.is_script &&
        job_may_have_lost_node())
        files_warn(path,
                   "has come back from a copy, and may lack the last lines before the failure");
    if (!files_follow(path))
        files_find_memory_folders();
    if (source) {
        path_date_directory(path);
        writers_adopt(path);
    } else
        (is_made_again || (output->flags & (OUTPUT_UNSURE | OUTPUT_UNKEPT))
             ? files_warn
             : doubts_add)(path, "%s, and has been %s since. onward has no copy of it",
                           output->flags & OUTPUT_UNSURE ? "was written while this command ran"
                                                         : "is an output of this command",
                           file.now.st_mode ? "changed" : "removed");
    mirror_adopt(path, output, source == file.copy_path ? 0 : MIRROR_REWRITTEN);
    return ONWARD_OK;
}

/* A directory with outputs comes back with these, or else a person has removed it with them. */
static void restore_directory(const char *path, const struct output *output, bool has_outputs)
{
    if (!has_outputs && !(output->flags & OUTPUT_UNSURE) &&
        (!path_make_parents(path) || (mkdir(path, 0700) != 0 && errno != EEXIST)))
        files_warn(path, "cannot be made again: %s", strerror(errno));
    (void)chmod(path, output->mode & 07777);
    mirror_adopt(path, output, 0);
}

/* All verdicts come first, because putting a file back changes the times of its directories. */
int mirror_restore(const struct table *outputs, bool are_made_again)
{
    char parent[PATH_MAX];
    struct versions file;
    struct table parents = {0};
    enum verdict *verdicts = calloc(outputs->count + 1, sizeof *verdicts), *verdict = verdicts;
    if (!verdicts)
        return error_set(&files.error, ONWARD_ERR_MEMORY, "no memory for the task's outputs");
    for (const struct row *row = NULL; (row = table_next(outputs, row));) {
        find_versions(&file, row->path, row->value);
        *verdict++ = judge(&file);
        if (file.output->mode && path_join(parent, row->path, "") && path_go_up(parent))
            table_add(&parents, parent);
    }
    int code = ONWARD_OK;
    for (int directories = 0; directories < 2; directories++) {
        verdict = verdicts;
        for (const struct row *row = NULL; !code && (row = table_next(outputs, row)); verdict++) {
            const struct output *output = row->value;
            if (S_ISDIR(output->mode) != directories)
                continue;
            if (*verdict == GOES_AGAIN && !put_aside(row->path))
                files_warn(row->path, "had been removed by this command, and is there again");
            else if (*verdict == COMES_BACK && directories)
                restore_directory(row->path, output, table_find(&parents, row->path));
            else if (*verdict == COMES_BACK)
                code = restore_file(row->path, output, are_made_again);
            else if (output->mode)
                mirror_adopt(row->path, output, *verdict == IS_SAME ? 0 : MIRROR_REWRITTEN);
        }
    }
    table_clear(&parents);
    free(verdicts);
    return code;
}
