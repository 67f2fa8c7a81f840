/* layout.h - where the processes of a job step run, and where they can run next.
 *
 * The step has a list of nodes, and each rank has a *position* in that list. The positions stay the
 * same in all starts, while spares take the place of lost nodes. A host is named by its index in
 * struct places. Nothing here does I/O. */
#ifndef LAUNCH_LAYOUT_H
#define LAUNCH_LAYOUT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/job_step.h"
#include "launch/hosts/hosts.h"

enum { LAYOUT_NAME_BYTES = 24, LAYOUT_NONE = HOSTS_MAX + JOB_STEP_MAX_RANKS };

struct layout_rank {
    char name[LAYOUT_NAME_BYTES]; /* by which its process knows itself in each start */
    uint32_t position;
    uint32_t parent; /* the rank that starts this one, or LAYOUT_NONE */
};

struct layout {
    uint32_t node_count, task_count, rank_count; /* 0: not known yet */
    uint32_t nodes[HOSTS_MAX];                   /* LAYOUT_NONE: the job lacks that node */
    struct layout_rank ranks[JOB_STEP_MAX_RANKS];
};

/* Keeps the nodes that are usable, and adds the first spares. The list is then in the job's order,
 * as the site's launcher uses it. Returns false, and changes nothing, if too few are usable. */
bool layout_choose_nodes(struct layout *layout, const bool *is_usable, uint32_t host_count);

/* Takes the nodes from the hosts on which the launcher's tasks were found. */
void layout_take_nodes(struct layout *layout, const bool *has_tasks, uint32_t host_count);

/* Takes the positions from the host of each rank. A rank that another one starts may have
 * LAYOUT_NONE. A host that is none of the nodes becomes one. */
void layout_take_hosts(struct layout *layout, const uint32_t *hosts);

/* Writes the host of each rank, and returns their number. Each usable host counts as one rank until
 * the ranks are known. If `is_crowded`, the ranks' states are shared out among the usable hosts. */
uint32_t layout_place_ranks(const struct layout *layout, const bool *is_usable, uint32_t host_count,
                            bool is_crowded, uint32_t *hosts);

/* Gives each host one member for its ranks, and a further one for each `most_ranks`. Writes the
 * member of each rank and the host of each member, and returns the number of members. They are in
 * the order of their first ranks. */
uint32_t layout_seat_members(const uint32_t *hosts, uint32_t rank_count, uint32_t most_ranks,
                             uint32_t *members, uint32_t *seats);

#endif
