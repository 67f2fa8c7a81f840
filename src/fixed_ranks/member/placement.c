/* placement.c - see placement.h. */
#include "fixed_ranks/member/placement.h"

#include <stdio.h>
#include <string.h>

#include "fixed_ranks/command/rank_address.h"
#include "store/rundir/script_record.h"

/* The seats are in the order of mpirun, which fills one host after the other. */
static bool has_whole_nodes(const struct seats *seats, uint32_t per_node)
{
    const char *host = "";
    int32_t next_rank = 0;
    for (const struct seat *seat = seats->list; seat < seats->list + seats->count; seat++) {
        if (seat->rank < 0)
            continue;
        bool begins_node = (uint32_t)seat->rank % per_node == 0;
        if (seat->rank != next_rank++ || begins_node == !strcmp(seat->host, host))
            return false;
        host = seat->host;
    }
    return true;
}

bool placement_find(const struct onward *ow, const struct own_lineup *lineup,
                    const struct rank_settings *settings, struct rank_order *order)
{
    uint32_t rank = (uint32_t)lineup->worker, ranks = (uint32_t)ow->options.fixed_ranks;
    uint32_t per_node = settings->per_worker;
    *order = (struct rank_order){
        .name = {rank, (uint32_t)ow->run.incarnation},
        .world_size = ranks,
        .local_rank = rank % per_node,
        .local_world_size = per_node,
        .group_rank = rank / per_node,
        .group_world_size = ranks / per_node,
        .restarts = (uint32_t)(ow->run.incarnation - 1 - script_record_own_restarts(ow->run.path)),
        .max_restarts = settings->max_restarts};
    rank_find_address(seats_of_rank(lineup->seats, 0)->host, ranks == per_node, order->address);
    if (settings->address)
        snprintf(order->address, sizeof order->address, "%s", settings->address);
    return has_whole_nodes(lineup->seats, per_node);
}
