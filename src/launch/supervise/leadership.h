/* leadership.h - the launcher's side of the lease (core/supervisor/election.h). */
#ifndef LAUNCH_LEADERSHIP_H
#define LAUNCH_LEADERSHIP_H

#include <jansson.h>

#include "base/error.h"
#include "base/process/child.h"
#include "core/supervisor/election.h"

struct supervision;

struct leadership {
    struct lease lease;   /* term 0: this launcher has none */
    struct child renewer; /* `renewer.input` is a socket that takes each new state. */
    double look_s, census_s;
    bool has_left; /* Another launcher leads, or will: this one must change nothing more. */
    bool has_told_split;
    json_t *inherited, *stored; /* see inheritance.h */
    uint32_t suspect; /* If this host answers, the launcher before was killed. From 1; 0: none */
};

/* Takes the next term, or the term that a keeper has won for this launcher. */
int leadership_open(struct supervision *s, struct error *error);
void leadership_close(struct supervision *s);

/* Call this in each turn. It publishes the launcher's state, and counts the orphans. */
void leadership_look(struct supervision *s);

/* Reads the lease, and returns false if a successor has the next term. */
bool leadership_holds(struct supervision *s);

/* Leaves the task to a successor, because the launcher's own host goes back to the batch system.
 * Returns false if no keeper could take over. */
bool leadership_resign(struct supervision *s);

/* Tells the keepers that do not know yet how to start a successor. Call it at each start. */
void leadership_send_charters(struct supervision *s);

#endif
