/* run_file.c - see run_file.h. */
#include "run_file.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "file.h"

json_t *run_file_load(const char *run, const char *name)
{
    char path[PATH_MAX];
    int code = file_join(path, sizeof path, run, name, NULL);
    return code == ONWARD_OK ? json_load_file(path, 0, NULL) : NULL;
}

int run_file_save(const char *run, const char *name, json_t *root, struct error *error)
{
    char path[PATH_MAX], *text = root ? json_dumps(root, JSON_COMPACT) : NULL;
    int code = file_join(path, sizeof path, run, name, error);
    if (code == ONWARD_OK)
        code = text ? file_replace(path, text, strlen(text), error)
                    : error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", path);
    free(text);
    json_decref(root);
    return code;
}
