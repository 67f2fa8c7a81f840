/* host_watch.c - compares the file's modification time, size and inode. This detects both
 * overwriting and replacement by rename. */
#include "launch/hosts/host_watch.h"

#include <string.h>

static const double look_s = 2;

static void look_at(const char *path, struct stat *status)
{
    if (stat(path, status) != 0)
        memset(status, 0, sizeof *status);
}

static bool is_same(const struct stat *a, const struct stat *b)
{
    return a->st_size == b->st_size && a->st_ino == b->st_ino &&
           a->st_mtim.tv_sec == b->st_mtim.tv_sec && a->st_mtim.tv_nsec == b->st_mtim.tv_nsec;
}

void host_watch_start(struct host_watch *watch)
{
    if (watch->path)
        look_at(watch->path, &watch->seen);
}

enum host_watch_result host_watch_look(struct host_watch *watch, double now_s, struct hosts *hosts,
                                       struct error *error)
{
    struct stat now;
    if (!watch->path || now_s < watch->next_s)
        return HOST_WATCH_SAME;
    watch->next_s = now_s + look_s;
    look_at(watch->path, &now);
    if (is_same(&now, &watch->seen))
        return HOST_WATCH_SAME;
    watch->seen = now;
    *hosts = (struct hosts){.list = NULL};
    return hosts_read_file(watch->path, hosts, error) == ONWARD_OK ? HOST_WATCH_CHANGED
                                                                   : HOST_WATCH_BAD;
}
