/* own_output.c - see own_output.h. */
#include "launch/recipe/own_output.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "store/io/file.h"

static const char own_link[] = "/proc/self/fd/1";

/* Beside the copy, a link names the file. */
struct copy_paths {
    char file[PATH_MAX], copy[PATH_MAX + 16], link[PATH_MAX + 16];
};

static bool is_redirected(const char *folder, struct copy_paths *paths, struct stat *status)
{
    memset(paths, 0, sizeof *paths);
    snprintf(paths->copy, sizeof paths->copy, "%s/output", folder);
    snprintf(paths->link, sizeof paths->link, "%s/output.of", folder);
    return fstat(STDOUT_FILENO, status) == 0 && S_ISREG(status->st_mode) &&
           !(fcntl(STDOUT_FILENO, F_GETFL) & O_APPEND) &&
           readlink(own_link, paths->file, sizeof paths->file - 1) > 0;
}

void own_output_forget(const char *folder)
{
    struct copy_paths paths;
    is_redirected(folder, &paths, &(struct stat){.st_size = 0});
    unlink(paths.link);
    unlink(paths.copy);
}

int own_output_keep(const char *folder, struct pulse pulse, struct error *error)
{
    char temporary[PATH_MAX + 80];
    struct copy_paths paths;
    struct stat status;
    int from, to;
    if (!is_redirected(folder, &paths, &status))
        return ONWARD_OK;
    int code = file_open(paths.file, &from, error);
    if (code != ONWARD_OK)
        return code;
    code = file_temporary(paths.copy, temporary, sizeof temporary, &to, error);
    if (code == ONWARD_OK) {
        unlink(paths.link);
        if (!kept_files_pour(from, to, pulse) || symlink(paths.file, paths.link) != 0)
            code = error_set_errno(error, ONWARD_ERR_IO, errno, "copying %.500s", paths.file);
        code = file_finish(code, to, temporary, paths.copy, NULL, error);
    }
    close(from);
    return code;
}

int own_output_restore(const char *folder, bool *is_ours, struct error *error)
{
    char named[PATH_MAX] = "";
    struct copy_paths paths;
    struct stat status, other;
    int from;
    bool is_file = is_redirected(folder, &paths, &status);
    *is_ours = is_file && status.st_size == 0 &&
               (fstat(STDERR_FILENO, &other) != 0 || other.st_ino != status.st_ino);
    if (!is_file || readlink(paths.link, named, sizeof named - 1) <= 0 ||
        strcmp(named, paths.file) != 0 || stat(paths.copy, &other) != 0 ||
        status.st_size >= other.st_size)
        return ONWARD_OK;
    int code = file_open(paths.copy, &from, error);
    if (code != ONWARD_OK)
        return code;
    if (!kept_files_pour(from, STDOUT_FILENO, (struct pulse){.beat = NULL}))
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "writing %.500s", paths.file);
    close(from);
    return code;
}

int64_t own_output_bytes(void)
{
    struct stat status;
    return fstat(STDOUT_FILENO, &status) == 0 ? status.st_size : 0;
}

int own_output_cut(int64_t size, struct error *error)
{
    if (size >= own_output_bytes() ||
        (ftruncate(STDOUT_FILENO, size) == 0 && lseek(STDOUT_FILENO, size, SEEK_SET) == size))
        return ONWARD_OK;
    return error_set_errno(error, ONWARD_ERR_IO, errno, "cutting the standard output");
}
