/* layout.c - see layout.h. */
#include "launch/job_step/layout.h"

static uint32_t find_position(const struct layout *layout, uint32_t host)
{
    uint32_t position = 0;
    while (position < layout->node_count && layout->nodes[position] != host)
        position++;
    return position;
}

void layout_take_nodes(struct layout *layout, const bool *has_tasks, uint32_t host_count)
{
    layout->node_count = 0;
    for (uint32_t host = 0; host < host_count; host++)
        if (has_tasks[host])
            layout->nodes[layout->node_count++] = host;
}

bool layout_choose_nodes(struct layout *layout, const bool *is_usable, uint32_t host_count)
{
    bool is_chosen[HOSTS_MAX] = {false};
    uint32_t missing = layout->node_count;
    for (const uint32_t *node = layout->nodes; node < layout->nodes + layout->node_count; node++)
        if (*node < host_count && is_usable[*node] && !is_chosen[*node]) {
            is_chosen[*node] = true;
            missing--;
        }
    for (uint32_t host = 0; missing > 0 && host < host_count; host++)
        if (is_usable[host] && !is_chosen[host]) {
            is_chosen[host] = true;
            missing--;
        }
    if (missing == 0)
        layout_take_nodes(layout, is_chosen, host_count);
    return missing == 0;
}

/* A chain of parents is at most as long as there are ranks, unless a record is damaged. */
static uint32_t find_host(const struct layout *layout, const uint32_t *hosts, uint32_t rank)
{
    for (uint32_t turn = 0; turn < layout->rank_count && hosts[rank] == LAYOUT_NONE &&
                            layout->ranks[rank].parent < layout->rank_count;
         turn++)
        rank = layout->ranks[rank].parent;
    return hosts[rank];
}

void layout_take_hosts(struct layout *layout, const uint32_t *hosts)
{
    for (uint32_t rank = 0; rank < layout->rank_count; rank++) {
        uint32_t host = find_host(layout, hosts, rank), position = find_position(layout, host);
        if (host >= HOSTS_MAX || position == HOSTS_MAX)
            continue;
        if (position == layout->node_count)
            layout->nodes[layout->node_count++] = host;
        layout->ranks[rank].position = position;
    }
}

uint32_t layout_place_ranks(const struct layout *layout, const bool *is_usable, uint32_t host_count,
                            bool is_crowded, uint32_t *hosts)
{
    uint32_t usable[HOSTS_MAX] = {0}, count = 0;
    for (uint32_t host = 0; host < host_count; host++)
        if (is_usable[host])
            usable[count++] = host;
    uint32_t ranks = layout->rank_count && count ? layout->rank_count : count;
    for (uint32_t rank = 0; rank < ranks; rank++)
        hosts[rank] = layout->rank_count && !is_crowded
                          ? layout->nodes[layout->ranks[rank].position]
                          : usable[(uint64_t)rank * count / ranks];
    return ranks;
}

uint32_t layout_seat_members(const uint32_t *hosts, uint32_t rank_count, uint32_t most_ranks,
                             uint32_t *members, uint32_t *seats)
{
    uint32_t ranks_of_host[HOSTS_MAX] = {0}, newest_of_host[HOSTS_MAX] = {0}, count = 0;
    for (uint32_t rank = 0; rank < rank_count; rank++) {
        uint32_t host = hosts[rank];
        if (ranks_of_host[host]++ % most_ranks == 0) {
            newest_of_host[host] = count;
            seats[count++] = host;
        }
        members[rank] = newest_of_host[host];
    }
    return count;
}
