/* mounts.h - lists of a container's mounts, as pyxis and Apptainer write them:
 * SOURCE[:TARGET[:FLAGS]] with commas. */
#ifndef BASE_MOUNTS_H
#define BASE_MOUNTS_H

#include <stdbool.h>
#include <string.h>

/* Returns whether a mount of `list` shows the first `length` bytes of `path` under that same path.
 * Such a folder must not be mounted once more: a file cannot be renamed from one mount to another.
 */
static inline bool mounts_show(const char *list, const char *path, size_t length)
{
    while (list && *list) {
        size_t bytes = strcspn(list, ":,"), all = strcspn(list, ",");
        bool stays = bytes == all || (!strncmp(list + bytes + 1, list, bytes) &&
                                      strcspn(list + bytes + 1, ":,") == bytes);
        bool is_writable = all < 3 || strncmp(list + all - 3, ":ro", 3) != 0;
        bytes -= bytes > 0 && list[bytes - 1] == '/';
        if (stays && is_writable && bytes > 0 && bytes <= length && !strncmp(list, path, bytes) &&
            (bytes == length || path[bytes] == '/'))
            return true;
        list += all + (list[all] == ',');
    }
    return false;
}

#endif
