/* leadership.h - the launcher's side of the lease (core/supervisor/election.h), and what it
 * leaves to its successor in lease/supervisor.json: the hosts and their standing, the wanted
 * members, the counts of starts and restarts, and a pending stop. */
#ifndef LAUNCH_LEADERSHIP_H
#define LAUNCH_LEADERSHIP_H

#include "base/process/child.h"
#include "launch/task/task.h"

struct leadership {
    struct task *task;
    struct lease lease;   /* term 0: this launcher has none */
    struct child renewer; /* `renewer.input` is a socket that takes each new state. */
    double look_s, census_s;
    bool has_left; /* Another launcher leads, or will: this one must change nothing more. */
    bool has_told_split;
    json_t *inherited, *stored; /* lease/supervisor.json, as read and as last written */
    const char *host_file;      /* that of the settings, or the inherited one; NULL: none */
    uint32_t suspect; /* If this host answers, the launcher before was killed. From 1; 0: none */
};

/* Takes the next term, or the term that a keeper has won for this launcher. */
int leadership_open(struct leadership *leadership, struct error *error);
void leadership_close(struct leadership *leadership);

/* Call this in each turn. It publishes the launcher's state, and counts the orphans. */
void leadership_look(struct leadership *leadership);

/* Reads the lease, and returns false if a successor has the next term. */
bool leadership_holds(struct leadership *leadership);

/* Leaves the task to a successor, because the launcher's own host goes back to the batch system.
 * Returns false if no keeper could take over. */
bool leadership_resign(struct leadership *leadership);

/* Tells the keepers that do not know yet how to start a successor. Call it at each start. */
void leadership_send_charters(struct leadership *leadership);

/* Writes lease/supervisor.json if its content has changed. After a failure the next call tries
 * again. */
void leadership_store(struct leadership *leadership);

/* Lets a successor's supervisor go on from the file, and words the cause of its first start.
 * Does nothing in any other launcher. */
int leadership_inherit(struct leadership *leadership, char *cause, size_t cause_bytes,
                       struct error *error);

/* Call this when a host answers or fails. It settles ELECTION_LEAD_IF_CRASHED. */
void leadership_see_host(struct leadership *leadership, uint32_t host, bool answers);

#endif
