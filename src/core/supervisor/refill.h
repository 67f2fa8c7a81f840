/* refill.h - sets the delay before a planned restart replaces missing members.
 *
 * The first delay is 10 s. Each such restart doubles it, up to 640 s. The delay is reset once an
 * incarnation has run ten times as long. */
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
/* A restart stops all workers for their setup. It pays once the missing members have cost as much,
 * and if they would cost more than that in the time that is left. left_s is 0 or less if unknown.
 * A task then loses at most twice as much as with the best choice in hindsight. */
bool refill_pays(double setup_s, double missing_share, double waited_s, double left_s);
/* Call this at each restart. fills says that the restart was planned and replaces missing members.
 * Such a restart doubles the delay, unless an operator asked for it. */
void refill_begin(struct refill *refill, bool fills);

#endif
