/* inheritance.h - what a launcher leaves to its successor, in lease/supervisor.json: the hosts and
 * their standing, the wanted members, the counts of starts and restarts, and a pending stop. */
#ifndef LAUNCH_INHERITANCE_H
#define LAUNCH_INHERITANCE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"

struct supervision;

/* Writes the file if its content has changed. After a failure the next call tries again. */
void inheritance_store(struct supervision *s);

/* Lets a successor's supervisor go on from the file. Does nothing in any other launcher. */
int inheritance_take(struct supervision *s, struct error *error);

/* Call this when a host answers or fails. It settles ELECTION_LEAD_IF_CRASHED. */
void inheritance_see_host(struct supervision *s, uint32_t host, bool answers);

#endif
