/* refill.h - sets the delay before a planned restart replaces missing members.
 *
 * The first delay is 10 s if at least a quarter of the members are missing. Fewer missing members
 * mean a longer delay, because a restart interrupts all workers. Each such restart doubles the base
 * delay, up to 640 s. The delay is reset once an incarnation has run ten times as long. */
#ifndef CORE_REFILL_H
#define CORE_REFILL_H

#include <stdbool.h>
#include <stdint.h>

/* A zeroed struct means that no member is missing. */
struct refill {
    double since_s;     /* when members were first found missing, or 0 */
    bool is_asked;      /* An operator is waiting for the members, so no delay applies. */
    uint32_t doublings; /* how often the base delay has been doubled */
};

/* Returns the base delay. ran_s is how long the incarnation has run. */
double refill_wait_s(struct refill *refill, double ran_s);
/* Lengthens the base delay wait_s if fewer than a quarter of the requested members are missing. */
double refill_wait_for_s(double wait_s, uint32_t missing, uint32_t asked);
/* Call this at each restart. fills says that the restart was planned and replaces missing members.
 * Such a restart doubles the delay, unless an operator asked for it. */
void refill_begin(struct refill *refill, bool fills);

#endif
