/* detach.c - see detach.h. */
#include "preload/files/detach.h"

#include <fcntl.h>
#include <unistd.h>

#include "preload/files/arrive.h"
#include "preload/files/follow.h"
#include "preload/files/kept.h"
#include "preload/files/mappings.h"
#include "preload/files/scratch.h"

/* A descriptor that cannot get a copy writes to nothing. */
static void move_descriptor(int fd)
{
    char path[PATH_MAX], place[PATH_MAX];
    struct stat status;
    FILE *stream = follow_stream(fd);
    int flags = fcntl(fd, F_GETFL);
    bool only_writes = stream || (flags & O_ACCMODE) == O_WRONLY || (flags & O_APPEND);
    if (!follow_path(fd) || !path_join(path, follow_path(fd), "") || fstat(fd, &status) != 0)
        return;
    if (!only_writes && status.st_size > KEPT_MOST_COPIED)
        return; /* call_write makes the copy, if a write ever comes. */
    if (scratch_change(path, only_writes ? O_APPEND : 0, place) &&
        descriptor_reopen(fd, place, 0, lseek(fd, 0, SEEK_CUR))) {
        follow_opened(fd, path, true, false);
        follow_set_stream(fd, stream);
    } else
        (void)descriptor_reopen(fd, "/dev/null", 0, 0);
}

static void move_mapping(struct mapping *mapping)
{
    if (files_follow(mapping->path))
        mapping_protect(mapping, mapping->path);
}

void detach_now(void)
{
    files.phase = FILES_DETACHED;
    path_join(files.scratch, files.own, "/witness");
    for (int fd = 0; fd < follow_descriptor_end(); fd++)
        move_descriptor(fd);
    mappings_visit(move_mapping);
}
