/* step_repeat.c - see step_repeat.h. */
#include "launch/job_step/step_repeat.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/doubt.h"
#include "base/job_step.h"
#include "base/match.h"
#include "store/io/file.h"

#define DOUBT_NAME DOUBT_FOLDER "/begun_anew"

struct traces {
    bool may_train;
    char appended[PATH_MAX]; /* one such file, or "" */
};

static const char *name_own(char path[PATH_MAX], const struct job_step *step, const char *name)
{
    snprintf(path, PATH_MAX, "%s/%s", rundir_path(step->task->settings->rundir), name);
    return path;
}

/* A file that is older than its mark has got no row. The top of a requeued job script may have made
 * the file anew. */
static bool has_rows(const struct job_step *step, int folder, const char *name)
{
    const struct supervise_settings *settings = step->task->settings;
    struct stat mark, file;
    return fstatat(folder, name, &mark, AT_SYMLINK_NOFOLLOW) == 0 &&
           fstatat(folder, name, &file, 0) == 0 && S_ISREG(file.st_mode) && file.st_size > 0 &&
           file.st_mtime >= mark.st_mtime &&
           !(settings->job.is_requeued && (double)mark.st_mtime < settings->job.begin_s &&
             (double)file.st_mtim.tv_sec + 1e-9 * (double)file.st_mtim.tv_nsec >=
                 settings->job.begin_s);
}

static struct traces read_traces(const struct job_step *step)
{
    char path[PATH_MAX], name[64];
    struct traces traces = {.may_train = false};
    snprintf(name, sizeof name, JOB_STEP_FOLDER "/%lld", (long long)step->record.number);
    DIR *folder = opendir(name_own(path, step, name));
    for (const struct dirent *mark; folder && (mark = readdir(folder));) {
        traces.may_train |= !strcmp(mark->d_name, JOB_STEP_MAY_TRAIN);
        if (!*traces.appended && begins_with(mark->d_name, JOB_STEP_APPENDED) &&
            has_rows(step, dirfd(folder), mark->d_name) &&
            readlinkat(dirfd(folder), mark->d_name, traces.appended, PATH_MAX - 1) < 0)
            strcpy(traces.appended, "a file");
    }
    if (folder)
        closedir(folder);
    return traces;
}

static bool is_accepted(const struct job_step *step)
{
    return step->task->settings->job.repeats_blindly || doubt_is_accepted();
}

/* Under mpirun the same holds as for a plain program (launch/plain). */
bool step_repeat_is_barred(const struct job_step *step)
{
    return step->settings->mpirun && !is_accepted(step) && !read_traces(step).may_train;
}

int step_repeat_allow(const struct job_step *step, struct error *error)
{
    char path[PATH_MAX], text[ERROR_TEXT_BYTES];
    bool has_run = step->start_count > 0 || step->task->settings->succession.won.term > 0;
    if (has_run && step_repeat_is_barred(step))
        return error_set(
            error, ONWARD_ERR_IO,
            "the program was interrupted before onward had saved anything of it, and is not "
            "started again on top of its outputs, unless --restart-file names the files from which "
            "it goes on");
    struct traces traces = read_traces(step);
    if (!*traces.appended || is_accepted(step))
        return ONWARD_OK;
    if (!traces.may_train)
        return error_set(error, ONWARD_ERR_IO,
                         "the program was interrupted before onward had saved anything of it, and "
                         "another start would append the same rows to %.300s again. If the program "
                         "goes on from its own files, set " DOUBT_ACCEPTANCE,
                         traces.appended);
    int length = snprintf(text, sizeof text,
                          "the program began again without a saved state, so %.300s may have its "
                          "first rows twice\n",
                          traces.appended);
    int code = file_make_directories(name_own(path, step, DOUBT_FOLDER), error);
    return code == ONWARD_OK
               ? file_replace(name_own(path, step, DOUBT_NAME), text, (size_t)length, error)
               : code;
}

void step_repeat_forget_rows(const struct job_step *step)
{
    DIR *folder = opendir(step->start.folder);
    for (const struct dirent *mark; folder && (mark = readdir(folder));)
        if (begins_with(mark->d_name, JOB_STEP_APPENDED))
            unlinkat(dirfd(folder), mark->d_name, 0);
    if (folder)
        closedir(folder);
}

void step_repeat_drop_doubt(const struct job_step *step)
{
    char path[PATH_MAX];
    unlink(name_own(path, step, DOUBT_NAME));
}
