/* stream_files.h - finds the files in which an output stream of this process ends. */
#ifndef BASE_STREAM_FILES_H
#define BASE_STREAM_FILES_H

#include <limits.h>
#include <stdbool.h>
#include <sys/types.h>

enum { STREAM_MOST_FILES = 8 };

struct stream_files {
    int count;
    bool has_reader; /* The bytes also reach a terminal, or a pipe that no `tee` reads. */
    struct stream_file {
        char path[PATH_MAX];
        pid_t pid; /* This process or a `tee` has the file open, */
        int fd;    /* with this descriptor. */
        bool appends;
    } at[STREAM_MOST_FILES];
};

/* Follows the descriptor through each `tee` of this user. */
void stream_files_find(int fd, struct stream_files *files);

#endif
