/* roll_call.c - see roll_call.h. */
#include "launch/job_step/roll_call.h"

#include <stdlib.h>
#include <string.h>

static int compare_names(const void *left, const void *right)
{
    return strcmp(*(const char *const *)left, *(const char *const *)right);
}

static void learn_ranks(const struct roll_call *roll, struct layout *layout)
{
    struct named {
        const char *name;
        uint32_t rank;
    };
    static struct named sorted[JOB_STEP_MAX_RANKS];
    layout->rank_count = roll->rank_count;
    for (uint32_t rank = 0; rank < roll->rank_count; rank++)
        sorted[rank] = (struct named){roll->ranks[rank].name, rank};
    qsort(sorted, roll->rank_count, sizeof *sorted, compare_names);
    for (uint32_t rank = 0; rank < roll->rank_count; rank++) {
        const struct rank_report *report = &roll->ranks[rank];
        const char *name = report->parent;
        const struct named *parent =
            *name ? bsearch(&name, sorted, roll->rank_count, sizeof *sorted, compare_names) : NULL;
        layout->ranks[rank].parent = parent ? parent->rank : LAYOUT_NONE;
        memcpy(layout->ranks[rank].name, report->name, sizeof report->name);
    }
}

/* A rank that another one starts cannot report before that one has its answer. */
static bool has_all(struct roll_call *roll, const struct layout *layout)
{
    for (; roll->awaited < roll->rank_count; roll->awaited++)
        if (!roll->has_reported[roll->awaited] &&
            (layout->rank_count == 0 || layout->ranks[roll->awaited].parent == LAYOUT_NONE))
            return false;
    return true;
}

enum report_verdict roll_call_take(struct roll_call *roll, struct layout *layout,
                                   const struct rank_report *report)
{
    uint32_t hosts[JOB_STEP_MAX_RANKS];
    bool is_known = report->rank < layout->rank_count &&
                    !strcmp(layout->ranks[report->rank].name, report->name);
    if (layout->rank_count > 0 && !is_known)
        return roll->is_complete ? REPORT_SECOND : REPORT_UNKNOWN;
    if (report->rank_count > JOB_STEP_MAX_RANKS)
        return REPORT_TOO_MANY;
    if (report->rank >= report->rank_count || roll->has_reported[report->rank] ||
        (roll->rank_count > 0 && roll->rank_count != report->rank_count))
        return REPORT_CONFLICT;
    roll->rank_count = report->rank_count;
    roll->reports++;
    roll->has_reported[report->rank] = true;
    roll->ranks[report->rank] = *report;
    if (roll->is_complete)
        return REPORT_IS_LATE;
    if (!has_all(roll, layout))
        return REPORT_WAITS;
    if (layout->rank_count == 0)
        learn_ranks(roll, layout);
    for (uint32_t rank = 0; rank < roll->rank_count; rank++)
        hosts[rank] = roll->has_reported[rank] ? roll->ranks[rank].host : LAYOUT_NONE;
    layout_take_hosts(layout, hosts);
    roll->is_complete = true;
    return REPORT_IS_LAST;
}
