/* rank_report.h - how onward-rank tells the launcher that the process of its rank has started and
 * how it ended.
 *
 * onward-rank sends notices (beat.h) to the heartbeat socket. Notices need no file server, and
 * arrive while the other ranks still wait for the dead one. For a program without libonward,
 * onward-rank also appends lines to the task's record in the run directory (ranks.h). If the
 * directory is full, the launcher relies on the notices. */
#ifndef LAUNCH_RANK_REPORT_H
#define LAUNCH_RANK_REPORT_H

#include <limits.h>
#include <sys/types.h>

#include "base/beat_sender.h"

/* The first argument of onward-rank for a program that uses libonward. */
#define RANK_ELASTIC "--elastic"
/* mpirun acts on some of its options even behind the program's name, and rewrites them there. So
 * behind RANK_ELASTIC, this stands before each word that begins with "--" or with itself. */
#define RANK_ESCAPE "\\"

struct rank_report {
    bool may_lack_room; /* A notice informs the launcher, or the job step starts again. */
    /* The datagrams and the file both use this data. Processes forked later share it. */
    struct notice *notice;
    struct beat_sender sender; /* The sender has no addresses if no launcher listens. */
    int file;                  /* -1: there is none */
    char path[PATH_MAX];       /* the path of `file` */
};

/* Reads the environment that onward and mpirun made. */
int rank_report_open(struct rank_report *report, bool writes_file, bool is_of_step,
                     struct error *error);

/* Prints an error and returns false if the file cannot be written and no launcher listens. */
bool rank_report_begun(struct rank_report *report, pid_t pid);
/* Reports the status from waitpid, then closes the report. */
bool rank_report_ended(struct rank_report *report, int status);

#endif
