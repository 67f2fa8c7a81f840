/* allot.h - chooses the hosts and the number of ranks for the next incarnation, and builds mpirun's
 * command line from them. */
#ifndef LAUNCH_ALLOT_H
#define LAUNCH_ALLOT_H

#include "host/session.h"
#include "launch/hosts/command.h"
#include "launch/hosts/places.h"

struct allotment {
    struct places places;            /* empty if the task runs only on this machine */
    struct command_settings command; /* allot_command() supplies rank_count, core_count and over. */
    uint32_t member_count;           /* workers and spares that were asked for */
    uint32_t spare_count;            /* the spares among member_count */
    uint32_t most_members;           /* the limit of member_count when hosts are added */
    uint32_t min_workers;
    uint32_t core_count; /* of this machine */
    uint32_t rank_count; /* of mpirun, after allot_command() */
    double detect_s;
    char keepalive[COMMAND_PREFIX_BYTES];
    char session[SESSION_PATH_BYTES]; /* mpirun's session directory */
    char **argv;                      /* of mpirun, after allot_command() */
    struct hosts hosts;               /* the hosts in argv */
    struct place_index host_index;    /* of hosts */
};

/* Probes the hosts (places_probe) and returns how many workers and spares fit. Without a host list,
 * all of them fit. */
uint32_t allot_probe(struct allotment *allotment, int64_t incarnation, bool patient);
/* Works like allot_probe(), but relies on the answers to the last probe. */
uint32_t allot_members(struct allotment *allotment);

/* Builds argv for the usable hosts, and exports them as ONWARD_HOSTS. Also exports the hosts' own
 * names as ONWARD_HOST_NAMES, and the drained hosts as ONWARD_DRAINED_HOSTS. */
int allot_command(struct allotment *allotment, int64_t incarnation, struct error *error);

/* Records that the running mpirun has lost this host and continues without it. */
void allot_drop(struct allotment *allotment, struct place *place);

/* Returns whether the current mpirun uses this host. */
bool allot_uses(const struct allotment *allotment, const char *host);

/* Returns whether the current mpirun uses exactly the usable hosts. */
bool allot_fits(const struct allotment *allotment);

/* Returns a JSON array with the names in `hosts` that the latest probe found unusable, or NULL if
 * out of memory. text receives the reasons, separated by "; ". */
struct json_t *allot_lost(const struct allotment *allotment, const struct hosts *hosts, char *text,
                          size_t text_bytes);

void allot_clear(struct allotment *allotment);

#endif
