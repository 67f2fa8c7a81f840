/* seats.c - see seats.h. */
#include "runtime/member/seats.h"

#include <stddef.h>
#include <string.h>

bool seats_are_taken(const struct seats *seats)
{
    return seats->count > 0;
}

/* Seats are normally sorted by member ID. A takeover during a join or a relay's new ID can break
 * that order, so a linear search follows a failed binary search. */
const struct seat *seats_find(const struct seats *seats, uint32_t member)
{
    if (member == 0)
        return NULL;
    for (uint32_t low = 0, high = seats->count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (seats->list[middle].member == member)
            return &seats->list[middle];
        if (seats->list[middle].member < member)
            low = middle + 1;
        else
            high = middle;
    }
    for (uint32_t i = 0; i < seats->count; i++)
        if (seats->list[i].member == member)
            return &seats->list[i];
    return NULL;
}

const struct seat *seats_of_rank(const struct seats *seats, int32_t rank)
{
    for (uint32_t i = 0; i < seats->count; i++)
        if (seats->list[i].rank == rank)
            return &seats->list[i];
    return NULL;
}

uint32_t seats_count_workers(const struct seats *seats, const char *host)
{
    uint32_t workers = 0;
    for (uint32_t i = 0; i < seats->count; i++)
        workers += seats->list[i].rank >= 0 && strcmp(seats->list[i].host, host) == 0;
    return workers;
}

bool seats_is_first_of_host(const struct seats *seats, const char *host, int32_t rank)
{
    for (uint32_t i = 0; i < seats->count; i++)
        if ((uint32_t)seats->list[i].rank < (uint32_t)rank &&
            strcmp(seats->list[i].host, host) == 0)
            return false;
    return true;
}
