/* allot.h - builds mpirun's command line for the hosts of the next incarnation. */
#ifndef LAUNCH_ALLOT_H
#define LAUNCH_ALLOT_H

#include "host/session.h"
#include "launch/hosts/mpirun_choice.h"
#include "launch/hosts/places.h"

struct allotment {
    struct places places;
    struct command_settings command; /* allot_command() supplies rank_count, core_count and over. */
    struct mpirun_choice *choice;    /* holds the path of the command's mpirun */
    uint32_t member_count;           /* workers and spares that were asked for */
    uint32_t spare_count;            /* the spares among member_count */
    uint32_t most_members;           /* the limit of member_count when hosts are added */
    uint32_t min_workers;
    bool may_oversubscribe; /* After a loss, hosts get more workers than slots to keep min_workers.
                             */
    uint32_t core_count;    /* of this machine */
    uint32_t rank_count;    /* of mpirun, after allot_command() */
    double detect_s;
    char keepalive[COMMAND_PREFIX_BYTES];
    struct hosts ordered;     /* the hosts of the newest command */
    struct session session;   /* of the newest command */
    char **argv;              /* of mpirun, after allot_command() */
    const char *daemon_agent; /* how mpirun starts its daemons; NULL: by the agent of places */
};

/* Builds argv for the places that have a share. Exports the usable hosts as ONWARD_HOSTS, their own
 * names as ONWARD_HOST_NAMES, and the drained hosts as ONWARD_DRAINED_HOSTS. */
int allot_command(struct allotment *allotment, int64_t incarnation, struct error *error);

/* As command_build, for any mpirun over these of the allotment's hosts. */
int allot_build(const struct allotment *allotment, struct command_settings settings,
                const struct hosts *hosts, int64_t incarnation, char ***argv, struct error *error);

/* Changes from a wheel's mpirun to the site's, because the user's program is to run below it. */
int allot_leave_wheel(struct allotment *allotment, struct error *error);

void allot_clear(struct allotment *allotment);

#endif
