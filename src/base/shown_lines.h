/* shown_lines.h - finds the lines of a rank that a log already has. */
#ifndef BASE_SHOWN_LINES_H
#define BASE_SHOWN_LINES_H

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { SHOWN_TAIL_BYTES = 1 << 20 }; /* Only this much of a log's end is compared. */

/* These two return a new text, or NULL. */
static inline char *shown_read(int fd, off_t from, off_t to)
{
    from = from > 0 ? from : 0;
    char *text = to >= from ? calloc(1, (size_t)(to - from) + 1) : NULL;
    if (text && pread(fd, text, (size_t)(to - from), from) < 0)
        *text = '\0';
    return text;
}

static inline char *shown_read_tail(const char *path, off_t bytes)
{
    int log = open(path, O_RDONLY | O_CLOEXEC);
    if (log < 0)
        return NULL;
    off_t size = lseek(log, 0, SEEK_END);
    char *text = shown_read(log, size - bytes, size);
    close(log);
    return text;
}

/* Returns the length of the first lines of `lines` that the log has in that order. Other ranks'
 * lines and srun's labels may stand between them. */
static inline size_t shown_length(const char *lines, const char *log)
{
    const char *line = lines, *log_end = log + strlen(log);
    for (const char *end;
         (end = strchr(line, '\n')) &&
         (log = memmem(log, (size_t)(log_end - log), line, (size_t)(++end - line)));
         line = end)
        log += end - line;
    return (size_t)(line - lines);
}

#endif
