/* same_data.c - see same_data.h. The file has a line for each split, as md5sum writes them. */
#include "apps/train/base/same_data.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "store/io/file.h"

static const char file_name[] = "data.sum";

int same_data_sum(const struct dataset *dataset, struct data_sums *sums, struct error *error)
{
    int code = reader_sum(dataset->train, sums->train, error);
    return code == ONWARD_OK ? reader_sum(dataset->test, sums->test, error) : code;
}

int same_data_check(const char *run_directory, const struct config *config,
                    const struct data_sums *sums, struct error *error)
{
    char path[PATH_MAX];
    struct data_sums kept;
    int code = file_join(path, sizeof path, run_directory, file_name, error);
    if (code != ONWARD_OK)
        return code;
    FILE *file = fopen(path, "re");
    if (!file) /* the task is new, or an older onward started it */
        return ONWARD_OK;
    int read = fscanf(file, "%32s train %32s test", kept.train, kept.test);
    fclose(file);
    if (read != 2)
        return error_set(error, ONWARD_ERR_CORRUPT, "%s: expected two checksums", path);
    bool is_other = strcmp(kept.train, sums->train) != 0;
    if (!is_other && strcmp(kept.test, sums->test) == 0)
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_INPUT,
                     "%.250s: data.file: split %s of %.200s is not the data that the task began "
                     "with: put that back or begin a new task; without %.200s the task goes on",
                     config->path, is_other ? config->data.train_split : config->data.test_split,
                     config->data.file, path);
}

int same_data_keep(const char *run_directory, const struct dataset *dataset, struct error *error)
{
    char path[PATH_MAX], text[2 * READER_SUM_BYTES + 32];
    struct data_sums sums;
    int code = file_join(path, sizeof path, run_directory, file_name, error);
    if (code != ONWARD_OK || access(path, F_OK) == 0)
        return code;
    code = same_data_sum(dataset, &sums, error);
    if (code != ONWARD_OK)
        return code;
    int length = snprintf(text, sizeof text, "%s  train\n%s  test\n", sums.train, sums.test);
    return file_replace(path, text, (size_t)length, error);
}
