/* import_target.c - keeps an import from overwriting anything but an earlier import's output. */
#include <errno.h>
#include <sys/stat.h>

#include "apps/train/import/import_internal.h"
#include "store/io/h5.h"

static bool is_same_file(const struct stat *output, const char *input)
{
    struct stat status;
    return input && stat(input, &status) == 0 && status.st_dev == output->st_dev &&
           status.st_ino == output->st_ino;
}

/* A data file has a version and training samples. Results and checkpoints of onward have a version
 * too, but name their task. */
static bool is_data_file(const char *path)
{
    H5_QUIET;
    H5_AUTO hid_t file = h5_open_file(path);
    return file >= 0 && H5Aexists(file, "format_version") > 0 && H5Aexists(file, "task") == 0 &&
           H5Lexists(file, "train", H5P_DEFAULT) > 0 && H5Lexists(file, "train/x", H5P_DEFAULT) > 0;
}

int import_check_target(const struct import_split *splits, uint32_t split_count, const char *output,
                        struct error *error)
{
    struct stat status;
    if (stat(output, &status) != 0)
        return errno == ENOENT || errno == ENOTDIR
                   ? ONWARD_OK
                   : error_set_errno(error, ONWARD_ERR_INPUT, errno, "%s: cannot write", output);
    for (uint32_t i = 0; i < split_count; i++)
        if (is_same_file(&status, splits[i].features) || is_same_file(&status, splits[i].labels))
            return error_set(error, ONWARD_ERR_INPUT,
                             "%s: is an input of this import, expected another file to write, such "
                             "as data.h5, as last argument",
                             output);
    if (!S_ISREG(status.st_mode))
        return error_set(error, ONWARD_ERR_INPUT, "%s: is no plain file, expected one to write",
                         output);
    if (status.st_size > 0 && !is_data_file(output))
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: exists and is not a data file of onward import: remove it first, or "
                         "name another file to write",
                         output);
    return ONWARD_OK;
}
