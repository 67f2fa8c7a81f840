/* served.c - see served.h. */
#include "runtime/member/served.h"

uint32_t served_total(const struct served_ranks *served, uint32_t worker_count)
{
    return served->rank_count > 0 && worker_count > 0 ? served->rank_count : worker_count;
}

int32_t served_worker(const struct served_ranks *served, int64_t rank)
{
    if (served->rank_count == 0)
        return (int32_t)rank;
    return rank >= 0 && rank < served->rank_count ? (int32_t)served->workers[rank] : -1;
}

int32_t served_next(const struct served_ranks *served, int32_t worker, int32_t after)
{
    if (served->rank_count == 0)
        return worker > after ? worker : -1;
    for (uint32_t rank = (uint32_t)(after + 1); rank < served->rank_count; rank++)
        if (served->workers[rank] == (uint32_t)worker)
            return (int32_t)rank;
    return -1;
}

uint32_t served_count(const struct served_ranks *served, int32_t worker)
{
    uint32_t count = 0;
    for (int32_t rank = -1; (rank = served_next(served, worker, rank)) >= 0;)
        count++;
    return count;
}
