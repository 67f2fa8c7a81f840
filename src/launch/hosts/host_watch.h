/* host_watch.h - watches the --hostfile for changes while the task runs. */
#ifndef LAUNCH_HOST_WATCH_H
#define LAUNCH_HOST_WATCH_H

#include <stdbool.h>
#include <sys/stat.h>

#include "launch/hosts/hosts.h"

/* To initialise a watch, set path and zero the rest. */
struct host_watch {
    const char *path; /* borrowed; NULL if there is no host file */
    double next_s;    /* when to look again */
    struct stat seen; /* the file's status at the last check */
};

enum host_watch_result { HOST_WATCH_SAME, HOST_WATCH_CHANGED, HOST_WATCH_BAD };

/* Records the current version of the file, so that only later changes are reported. */
void host_watch_start(struct host_watch *watch);

/* Checks the file at most every two seconds. HOST_WATCH_CHANGED stores the new list in hosts, which
 * the caller clears. HOST_WATCH_BAD sets error, and is returned once for each unreadable
 * version. */
enum host_watch_result host_watch_look(struct host_watch *watch, double now_s, struct hosts *hosts,
                                       struct error *error);

#endif
