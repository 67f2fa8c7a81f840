/* seats.h - the table of members. Every member has the same table, from the newest opening. */
#ifndef RUNTIME_SEATS_H
#define RUNTIME_SEATS_H

#include <stdbool.h>
#include <stdint.h>

#include "runtime/partner/partner.h"

enum { HOST_BYTES = 64 };

/* How a member has come into the task. */
struct origin {
    bool is_spawned;
    int32_t mpi_rank;    /* see transport_mpi_rank */
    int32_t record_file; /* the member's descriptor of the setup's record, or -1 */
};

struct seat {
    uint32_t member, pid;
    int32_t rank; /* in the lineup; -1: none */
    struct origin origin;
    int32_t program; /* the process that this relay stands in for; 0: none */
    bool is_vacant;  /* the member is a relay without a program */
    bool draining;
    /* The member has sent a report in this epoch. The controller tracks this only after a restore
     * from a checkpoint, see control_end_restore. */
    bool reported;
    bool dedicated; /* the member is a dedicated controller */
    bool leaves;    /* the member saves its state on its host as the task ends (slots_leave) */
    int64_t epoch;  /* the epoch in which the member joined */
    char host[HOST_BYTES];
    struct partner_address partner;
};

/* Seats are ordered by rank in the control communicator. */
struct seats {
    struct seat *list;
    uint32_t count;
    uint32_t awaited; /* every worker before this seat has reported */
};

/* Returns whether the members have completed a change, with or without an epoch as its result. */
bool seats_are_taken(const struct seats *seats);
/* Both lookups return NULL if no seat has that member ID or lineup rank. */
const struct seat *seats_find(const struct seats *seats, uint32_t member);
const struct seat *seats_of_rank(const struct seats *seats, int32_t rank);
uint32_t seats_count_workers(const struct seats *seats, const char *host);
/* Returns whether the host has no worker below this rank. Rank -1 (no role) counts as the
 * highest. */
bool seats_is_first_of_host(const struct seats *seats, const char *host, int32_t rank);

#endif
