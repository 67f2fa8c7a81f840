/* seats.h - who the members are; the same table on each of them, from the newest opening. */
#ifndef RUNTIME_SEATS_H
#define RUNTIME_SEATS_H

#include <stdbool.h>
#include <stdint.h>

#include "partner.h"

enum { HOST_BYTES = 64 };

struct seat {
    uint32_t member, pid;
    int32_t rank; /* in the lineup; -1: none */
    bool draining;
    bool reported;  /* since the epoch opened; known to its controller while a restore is counted */
    bool dedicated; /* as the controller */
    bool leaves;    /* the task ends here: its state goes to its host, see slots_leave */
    int64_t epoch;  /* since which it is a member */
    char host[HOST_BYTES];
    struct partner_address partner;
};

/* In the order of ranks in control. */
struct seats {
    struct seat *list;
    uint32_t count;
    uint32_t awaited; /* every worker before this seat has reported */
};

/* NULL: nobody has that member ID, or that rank in the lineup. */
const struct seat *seats_find(const struct seats *seats, uint32_t member);
const struct seat *seats_of_rank(const struct seats *seats, int32_t rank);
uint32_t seats_count_workers(const struct seats *seats, const char *host);
/* Whether no worker of a lower rank is on the host; rank -1, a member outside of the lineup, is
 * higher than all. */
bool seats_is_first_of_host(const struct seats *seats, const char *host, int32_t rank);

#endif
