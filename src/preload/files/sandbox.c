/* sandbox.c - see sandbox.h. */
#include "preload/files/sandbox.h"

#include <errno.h>
#include <stdlib.h>

#include "base/sandbox.h"

int sandbox_begin(void)
{
    const char *given = getenv(SANDBOX_VARIABLE);
    if (given && *given && !realpath(given, files.sandbox))
        return error_set_errno(&files.error, ONWARD_ERR_IO, errno, SANDBOX_VARIABLE "=%.500s",
                               given);
    return ONWARD_OK;
}

bool sandbox_is_on(void)
{
    return *files.sandbox;
}

bool sandbox_map(char *path, bool changes, bool needs_bytes)
{
    char place[PATH_MAX], parent[PATH_MAX];
    struct stat real;
    if (!sandbox_is_on() || path_below(path, files.sandbox) || !files_follow(path))
        return true;
    if (!path_format(place, "%s" SANDBOX_OUTSIDE "%s", files.sandbox, path))
        return false;
    bool is_real = lstat(path, &real) == 0, is_directory = is_real && S_ISDIR(real.st_mode);
    /* Pipes, sockets and the listing of a directory stay the real ones. */
    if (is_real && !S_ISREG(real.st_mode) && !S_ISLNK(real.st_mode) && !(is_directory && changes))
        return true;
    if (is_real && !changes && !path_exists(place))
        return true;
    if (!path_exists(place) && path_join(parent, path, "") &&
        (!path_go_up(parent) || path_exists(parent))) {
        if (!path_make_parents(place) ||
            (is_directory && mkdir(place, 0777) != 0 && errno != EEXIST) ||
            (is_real && !is_directory && needs_bytes && !path_copy(path, place)))
            return false;
    }
    return path_join(path, place, "");
}
