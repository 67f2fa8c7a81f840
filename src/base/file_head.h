/* file_head.h - reads the beginning of a file into the caller's buffer. */
#ifndef BASE_FILE_HEAD_H
#define BASE_FILE_HEAD_H

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <string.h>
#include <unistd.h>

/* Reads up to room - 1 bytes, appends a NUL, and returns the length. A file that cannot be read
 * counts as empty. */
static inline size_t file_head(const char *path, char *text, size_t room)
{
    size_t size = 0;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    while (fd >= 0 && size < room - 1) {
        ssize_t got = read(fd, text + size, room - 1 - size);
        if (got > 0)
            size += (size_t)got;
        else if (got == 0 || errno != EINTR)
            break;
    }
    if (fd >= 0)
        close(fd);
    text[size] = '\0';
    return size;
}

/* Returns whether the file begins with "#!", and has `name` in that line's first 255 bytes. */
static inline bool file_names_interpreter(const char *path, const char *name)
{
    char line[256];
    file_head(path, line, sizeof line);
    line[strcspn(line, "\n")] = '\0';
    return strncmp(line, "#!", 2) == 0 && strstr(line, name);
}

#endif
