/* lost_hosts.h - lets the running mpirun go on without the hosts that it loses.
 *
 * mpirun never learns of such a loss (preload/guard/lost_daemons.h), so the launcher does its work:
 * it tells the members who has died, says where they may spawn, and finds the end of the job. */
#ifndef LAUNCH_LOST_HOSTS_H
#define LAUNCH_LOST_HOSTS_H

#include "launch/supervise/monitor.h"

struct lost_hosts {
    struct task *task;
    struct monitor *monitor;
    json_t *members; /* {INCARNATION: {HOST: LINES}}, with the lines of LOST_HOST_KEY */
    json_t *fenced;  /* {HOST: true} for the lost hosts, by their own names */
    uint32_t count;  /* of the hosts that the running mpirun has lost */
    bool has_detached_agents, are_spawns_over;
    struct keepers_call slots_call; /* the controller's question where it may spawn */
    char environment_key[96];       /* of the newest spawn on the board, or "" */
    double empty_s;                 /* since when no rank is left; 0: there is one */
};

/* Call this when an incarnation begins. */
void lost_hosts_begin(struct lost_hosts *lost);
void lost_hosts_close(struct lost_hosts *lost);

/* Takes the call by which a member tells its name in MPI. */
void lost_hosts_take_member(struct lost_hosts *lost, uint32_t host, const json_t *call);
/* Takes the call that precedes a spawn. Returns the path of its host file, or NULL. */
json_t *lost_hosts_take_spawn(struct lost_hosts *lost, const json_t *call);
/* Tells all members that the processes of this host are dead, and fences any that still live. */
void lost_hosts_declare(struct lost_hosts *lost, const struct place *place);

/* Call this in each turn of a running task, once its events have been read. */
void lost_hosts_look(struct lost_hosts *lost, bool spawned_runs);
/* Returns whether mpirun counts as ended, because it waits only for the ranks of lost hosts. */
bool lost_hosts_hold_mpirun(struct lost_hosts *lost);

#endif
