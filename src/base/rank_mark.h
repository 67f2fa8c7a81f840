/* rank_mark.h - the mark of a rank of a job step that trains, in the step's folder.
 *
 * The mark is a symbolic link, which the rank removes when it ends well.
 * python/onward/_runtime/step_ranks.py makes the same marks. */
#ifndef BASE_RANK_MARK_H
#define BASE_RANK_MARK_H

#include <limits.h>
#include <stdbool.h>
#include <string.h>
#include <unistd.h>

/* Writes FOLDER/training.HOST.PID. A signal handler may call this. */
static inline bool rank_mark_path(char path[PATH_MAX], const char *folder, pid_t pid)
{
    char host[HOST_NAME_MAX + 1] = "", digits[16], *first = digits + sizeof digits - 1;
    for (*first = '\0'; pid > 0; pid /= 10)
        *--first = (char)('0' + pid % 10);
    if (gethostname(host, sizeof host - 1) != 0 ||
        strlen(folder) + sizeof "/training.." + sizeof host + sizeof digits > PATH_MAX)
        return false;
    strcat(strcat(strcat(strcat(strcpy(path, folder), "/training."), host), "."), first);
    return true;
}

#endif
