/* host_order.c - see host_order.h. */
#include "launch/hosts/host_order.h"

#include <string.h>

/* Returns `end` if the host is not in the range. */
static uint32_t find(const struct hosts *hosts, uint32_t first, uint32_t end, const char *name)
{
    while (first < end && strcmp(hosts->list[first].name, name) != 0)
        first++;
    return first;
}

static void move_forward(struct hosts *hosts, uint32_t from, uint32_t to)
{
    struct host moved = hosts->list[from];
    memmove(hosts->list + to + 1, hosts->list + to, (from - to) * sizeof moved);
    hosts->list[to] = moved;
}

void host_order_keep_ranks(struct hosts *hosts, const struct hosts *before, uint32_t rank_count)
{
    uint32_t used = 0, survivors = 0; /* hosts that had ranks, and those of them that are left */
    for (uint32_t ranks = 0; used < before->count && ranks < rank_count; used++) {
        uint32_t at = find(hosts, survivors, hosts->count, before->list[used].name);
        if (at < hosts->count)
            move_forward(hosts, at, survivors++);
        ranks += before->list[used].slots;
    }
    uint32_t placed = 0, first_free = survivors;
    int64_t gap = 0; /* how many ranks too early the next survivor would begin */
    for (uint32_t i = 0; i < used && placed < first_free; i++) {
        if (strcmp(hosts->list[placed].name, before->list[i].name) == 0) {
            for (uint32_t at = first_free; gap > 0 && at < hosts->count; at++) {
                if (hosts->list[at].slots > gap)
                    continue;
                gap -= hosts->list[at].slots;
                move_forward(hosts, at, placed++);
                first_free++;
            }
            gap -= hosts->list[placed++].slots;
        }
        gap += before->list[i].slots;
    }
}
