/* keeper.h - onward-keeper, the one process that the launcher runs on each host of a task.
 *
 * The keeper starts mpirun's daemons and the resident programs, and adopts all their orphans. It
 * talks to the launcher only through its standard input and output (channel.h). When that
 * connection is gone for good, the keeper kills everything below it. */
#ifndef HOST_KEEPER_H
#define HOST_KEEPER_H

#include <limits.h>

#include "host/keeper/channel.h"
#include "host/leftovers.h"
#include "host/programs/programs.h"

enum { KEEPER_BEATS_PER_DETECTION = 8, KEEPER_DAEMONS = 8 };

struct keeper {
    struct channel channel;
    struct leftover_choice task; /* the task's processes on this host */
    const char *local_directory;
    char run_directory[PATH_MAX];
    double detect_s, beat_s;
    double tidy_s;  /* when to remove the files of the processes that a sweep killed; 0: never */
    bool has_swept; /* Everything of the task on this host is a descendant by now. */
    bool has_parted;
    int daemon_output[2]; /* the pipe that all daemons write to */
    struct {
        pid_t pid; /* 0: the entry is free */
        json_int_t caller;
    } daemons[KEEPER_DAEMONS];
    struct programs *programs; /* NULL until the launcher asks for some */
};

/* Tells the launcher that the keeper is alive, if that is due. */
void keeper_beat(struct keeper *keeper);
void keeper_send_output(void *keeper, int stream, const char *bytes, size_t size);

/* Carries out one order of the launcher. */
void orders_obey(struct keeper *keeper, const json_t *order);
/* Reaps the children that have ended, and reports on them. */
void orders_reap(struct keeper *keeper);
/* Removes the files that dead MPI processes left on this host. */
void orders_tidy(struct keeper *keeper);
/* Kills everything below the keeper. */
void orders_abandon(struct keeper *keeper);

#endif
