/* own_output.c - see own_output.h. */
#include "launch/recipe/own_output.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "launch/outputs/transcript.h"
#include "launch/recipe/output_cut.h"
#include "store/io/file.h"

static const struct pulse no_pulse = {.beat = NULL};
static bool is_emptied; /* by the shell, as far as the descriptor tells */

/* Beside the copy, a link names the file. */
struct copy_paths {
    char file[PATH_MAX], copy[PATH_MAX + 16], link[PATH_MAX + 16];
    struct stat status; /* of the file */
    bool is_file, is_linked;
};

void own_output_note(void)
{
    is_emptied = !(fcntl(STDOUT_FILENO, F_GETFL) & O_APPEND);
}

static void find_paths(const char *folder, struct copy_paths *paths)
{
    char named[PATH_MAX] = "";
    memset(paths, 0, sizeof *paths);
    snprintf(paths->copy, sizeof paths->copy, "%s/output", folder);
    snprintf(paths->link, sizeof paths->link, "%s/output.of", folder);
    paths->is_file = fstat(STDOUT_FILENO, &paths->status) == 0 && S_ISREG(paths->status.st_mode) &&
                     readlink("/proc/self/fd/1", paths->file, sizeof paths->file - 1) > 0;
    paths->is_linked = paths->is_file && readlink(paths->link, named, sizeof named - 1) > 0 &&
                       !strcmp(named, paths->file);
}

void own_output_forget(const char *folder)
{
    struct copy_paths paths;
    find_paths(folder, &paths);
    unlink(paths.link);
    unlink(paths.copy);
}

int own_output_keep(const char *folder, struct error *error)
{
    char temporary[PATH_MAX + 80];
    struct copy_paths paths;
    int from, to;
    find_paths(folder, &paths);
    int code = paths.is_linked ? file_open(paths.file, &from, error) : ONWARD_OK;
    if (code != ONWARD_OK || !paths.is_linked)
        return code;
    code = file_temporary(paths.copy, temporary, sizeof temporary, &to, error);
    if (code == ONWARD_OK) {
        if (!kept_files_pour(from, to, no_pulse))
            code = error_set_errno(error, ONWARD_ERR_IO, errno, "copying %.500s", paths.file);
        code = file_finish(code, to, temporary, paths.copy, NULL, error);
    }
    close(from);
    return code;
}

int own_output_restore(const char *folder, bool *is_ours, struct error *error)
{
    struct copy_paths paths;
    struct stat other;
    int from;
    find_paths(folder, &paths);
    if (is_emptied || lstat(paths.link, &other) == 0)
        transcript_leave_file();
    find_paths(folder, &paths);
    *is_ours = paths.is_file && is_emptied && paths.status.st_size == 0 &&
               (fstat(STDERR_FILENO, &other) != 0 || other.st_ino != paths.status.st_ino);
    if (!paths.is_file || !is_emptied)
        return ONWARD_OK;
    if (!paths.is_linked) {
        own_output_forget(folder);
        return symlink(paths.file, paths.link) == 0
                   ? ONWARD_OK
                   : error_set_errno(error, ONWARD_ERR_IO, errno, "%.500s", paths.link);
    }
    if (stat(paths.copy, &other) != 0 || paths.status.st_size >= other.st_size)
        return ONWARD_OK;
    int code = file_open(paths.copy, &from, error);
    if (code != ONWARD_OK)
        return code;
    if (!kept_files_pour(from, STDOUT_FILENO, no_pulse))
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "writing %.500s", paths.file);
    close(from);
    return code;
}

int64_t own_output_bytes(void)
{
    struct stat status;
    return fstat(STDOUT_FILENO, &status) == 0 ? status.st_size : 0;
}

int own_output_cut(int64_t size, const char *folder, struct error *error)
{
    if (size >= own_output_bytes())
        return ONWARD_OK;
    int code = output_cut_keep("/proc/self/fd/1", size, folder, no_pulse, error);
    if (code == ONWARD_OK &&
        (ftruncate(STDOUT_FILENO, size) != 0 || lseek(STDOUT_FILENO, size, SEEK_SET) != size))
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "cutting the standard output");
    return code;
}
