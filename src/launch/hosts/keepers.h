/* keepers.h - the launcher's links to the keepers of its hosts (host/keeper/keeper.h).
 *
 * A link is the agent that reaches one host, such as ssh, with the keeper at its other end. No call
 * blocks unless it says so. A host is named by its index in struct places. */
#ifndef LAUNCH_KEEPERS_H
#define LAUNCH_KEEPERS_H

#include <poll.h>

#include "launch/hosts/link.h"
#include "launch/hosts/places.h"

/* The calls by which keepers_wait reports. All but `answered` and `failed` may be NULL. */
struct keepers_listener {
    void *context;
    void (*heard)(void *context, uint32_t host);
    /* The keeper has carried out the newest sweep or parting. */
    void (*answered)(void *context, uint32_t host);
    /* The link has closed, or the host is unfit. The place has the reason. */
    void (*failed)(void *context, uint32_t host);
    /* Any other message: output, a warning, or the count of the programs. */
    void (*message)(void *context, uint32_t host, const json_t *message);
    /* Returns false if the launcher cannot use the run directory either. */
    bool (*blames_directory)(void *context);
    /* The connection between that start of mpirun and its daemon on the host has broken. */
    void (*lost_daemon)(void *context, uint32_t host, int64_t start);
};

/* An agent of mpirun that waits for the exit status of a daemon (host/keeper/daemon_agent.h). */
struct daemon_caller {
    int fd;
    uint32_t host; /* HOSTS_MAX until its request has been read */
    json_int_t number;
    bool is_of_step; /* Its mpirun starts a job step, which outlives a sweep. */
};

struct keepers {
    struct places *places;
    struct keepers_listener listener;
    double detect_s, beat_s;
    struct link **links; /* HOSTS_MAX entries; NULL: the host has no link */
    struct pollfd *polled;
    size_t polled_room;
    bool has_new_names;
    int socket; /* where mpirun's agents call; -1: closed */
    char daemon_agent[PLACES_REASON_BYTES + 4096];
    struct daemon_caller *callers;
    uint32_t caller_count;
    json_int_t calls;
    int32_t killed_pid; /* the process of the newest answer to keepers_kill */
    bool is_killed;
};

int keepers_open(struct keepers *keepers, struct places *places,
                 const struct keepers_listener *listener, double detect_s, struct error *error);
/* Closes all links, and gives their agents a second to exit. Safe on a zeroed struct. */
void keepers_close(struct keepers *keepers);

/* Closes all links, and leaves the keepers running for another launcher. */
void keepers_leave(struct keepers *keepers);

/* Lets mpirun start its daemons through the keepers, with the agent in keepers->daemon_agent. */
int keepers_serve_daemons(struct keepers *keepers, struct error *error);
/* Lets the agents that wait for their daemons outlast these. */
void keepers_detach_agents(struct keepers *keepers);

struct keepers_sweep {
    int64_t before;
    bool spares_standby;
    bool checks_job;          /* The agent first asks the batch system about the host. */
    const char *health_check; /* a command that the keeper runs before it answers, or NULL */
};

/* Each of these two starts a keeper unless the host has one. keepers_sweep kills the processes of
 * the incarnations below `before`, and all other descendants of the keeper except its programs and
 * the standby mpirun. */
void keepers_sweep(struct keepers *keepers, uint32_t host, struct keepers_sweep sweep);
/* The keeper kills all its descendants and exits. It also kills the task's other processes, those
 * of all incarnations if `before` is 0. */
void keepers_part(struct keepers *keepers, uint32_t host, int64_t before, bool removes_copies);
/* Closes the link. Unless the keeper has parted in order, its agent is killed. */
void keepers_drop(struct keepers *keepers, uint32_t host, bool has_parted);

/* Waits at most limit_ms for news from a keeper or on one of the `others`, and reports the news. */
void keepers_wait(struct keepers *keepers, const struct pollfd *others, uint32_t other_count,
                  int limit_ms);

/* Kills one process of the task, and waits up to 5 s. Returns false unless the keeper confirms. */
bool keepers_kill(struct keepers *keepers, uint32_t host, int32_t pid);

/* Sends an order to a keeper, and releases it. Returns false unless that keeper has spoken, and is
 * still linked. */
bool keepers_tell(struct keepers *keepers, uint32_t host, json_t *order);
/* The same for each keeper. */
void keepers_tell_all(struct keepers *keepers, json_t *order);

/* A call of a process, which its keeper has passed on (base/keeper_call.h). */
struct keepers_call {
    uint32_t host;
    json_int_t number; /* 0: no call */
};
/* Each answers a call. The first releases the value, which may be NULL. */
void keepers_reply(struct keepers *keepers, struct keepers_call call, json_t *value);
void keepers_refuse(struct keepers *keepers, struct keepers_call call, const char *error);

/* Blocks until a keeper on each host has answered a sweep, or has parted and removed the task's
 * copies, for at most limit_s. Then place->usable tells which did. No keeper remains. */
int keepers_visit(struct places *places, bool parts, double limit_s, struct error *error);

#endif
