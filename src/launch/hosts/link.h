/* link.h - one agent, and the channel to the keeper that it has started. */
#ifndef LAUNCH_LINK_H
#define LAUNCH_LINK_H

#include "base/process/child.h"
#include "host/keeper/channel.h"
#include "launch/hosts/places.h"

/* The agent of a batch system asks whether the job still has the host if this variable is set. */
#define LINK_CHECKS_JOB "ONWARD_CHECKS_JOB"

/* The user's options for the job steps of the keepers. */
#define LINK_STEP_OPTIONS "ONWARD_SRUN_OPTIONS"

/* This variable is set if the ranks run in a job step of the user's, and not below the keepers. It
 * has these words if that step says how many tasks it has, and if onward's MPI uses only TCP. */
#define LINK_BESIDE_STEP "ONWARD_BESIDE_STEP"
#define LINK_COUNTS_TASKS "counted"
#define LINK_ONLY_TCP "tcp"

struct link {
    struct child agent;        /* pid 0: this machine has had no process for it yet */
    struct channel channel;    /* the agent's standard input and output */
    struct channel complaints; /* the agent's standard error */
    char last_line[96];        /* the newest line of either that was no message */
    char token[24];            /* unique to this keeper */
    json_t *unsent;            /* the order that waits for the agent to start */
    json_t *repeatable;        /* the unanswered order, if a new keeper could take it; or NULL */
    int repeats;               /* keepers that were killed over that order */
    json_int_t serial;         /* of the newest sweep or parting */
    int64_t incarnation;       /* marks the keeper, for later ones to find it */
    uint32_t programs;         /* the resident programs that ran at the newest sweep */
    bool may_detach, is_detaching; /* before and after the first answer from a joined job */
    bool checks_job, is_parting, has_spoken, has_failed, has_charter, has_board;
};

/* Returns a link whose agent has not started yet, or NULL if out of memory. */
struct link *link_create(int64_t incarnation, bool checks_job);
void link_destroy(struct link *link, bool kills_agent);

/* Starts the agent. Returns false, and sets the place's reason, if another try would fail too. */
bool link_start(struct link *link, const struct places *places, struct place *place,
                double detect_s);

/* Sends the message, and releases it. Until the agent has started, only the newest is kept. */
void link_send(struct link *link, json_t *message);

/* Sets the place's reason from the last words of a link that has closed. */
void link_explain(struct link *link, struct place *place);
/* Returns whether the agent has reached the host, and found no keeper to execute. */
bool link_lacks_keeper(const struct link *link);

/* After link_explain: returns whether the keeper or its agent was killed, rather than refused. */
bool link_was_killed(struct link *link);

/* Writes NAME=VALUE for the variable that marks the keeper and its programs (host/leftovers.h). */
void link_mark(const struct link *link, const struct place *place, char *text, size_t text_bytes);

#endif
