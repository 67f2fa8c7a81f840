/* internal.h - the state that the files of pace.h share. */
#ifndef CORE_PACE_INTERNAL_H
#define CORE_PACE_INTERNAL_H

#include "core/pace/pace.h"
#include "core/pace/shares.h"

/* Differences below this factor count as none. */
#define PACE_NOTABLE 1.2

enum { PACE_MAX_REMOVED = 1024 };

/* Windows in a row in which a worker was slower than believed, or faster. */
struct streak {
    int direction;
    uint32_t windows;
    double ratio_sum;
    int64_t length_ns;
};

/* The known speed of a member, whatever its rank. */
struct belief {
    uint32_t member;
    double slowness;
    int64_t slow_ns; /* grows while the worker is slow, and shrinks otherwise */
    bool is_named, was_named;
};

struct pace_worker {
    struct belief belief;
    struct pace_sample window; /* the samples of the open window */
    double each_ns, rest_ns;   /* in the newest window: for one subtask, and for other work */
    double least_rest_ns;      /* of the two newest windows, since single steps may do much more */
    double level;              /* a moving average of the measured slowness */
    double weight;             /* of its subtasks, as a swap has shown; else 1 */
    double proposed;           /* the slowness that is being considered */
    struct streak streak;
    uint32_t partner; /* of a suspect in a swap; else its own rank */
    bool is_swapped;
    double swap_ratio_sum;
    uint32_t due; /* a bit for each enum pace_action_type */
    bool is_replaced;
};

struct swap {
    bool is_running;
    uint32_t windows, counted; /* the first windows do not count */
    int64_t length_ns;
    int64_t ended_ns;       /* when the newest swap ended */
    uint32_t windows_since; /* and the windows since then */
};

struct removal {
    uint32_t members[PACE_MAX_REMOVED], count;
    uint32_t return_count; /* the last so many of them are ordered back */
    uint32_t times;        /* removals so far; each doubles the pauses */
    int64_t removed_ns, not_before_ns;
    double step_ns, expected_step_ns; /* at the newest removal */
    bool is_checked, was_useless;
};

struct pace {
    struct pace_policy policy;
    uint32_t count, remedies; /* of the lineup; of both user and program */
    struct pace_worker *workers;
    struct lineup_range *shares, *ranges; /* outside of a swap; of the newest deal */
    struct lineup_range *considered;      /* this and the next two are scratch */
    struct share_cost *costs;
    double *values;
    uint32_t deal, ready_count; /* workers with a sample in the open window */
    uint32_t due_rank;          /* no worker before this one has an action that is due */
    bool is_deal_due;

    int64_t now_ns, window_ns; /* the length of all windows, and of the newest */
    uint32_t windows;          /* of this lineup */
    double each_ns, rest_ns;   /* of the median worker */
    double waiting_ns;         /* the time of a step beyond the own work of the last worker */
    double last_waiting_ns;
    double step_ns;    /* a moving average of the measured time of a step */
    uint32_t patience; /* multiplies the windows that a decision needs; doubles with each one */
    uint32_t calm_windows;
    struct swap swap;
    struct removal removal;
};

/* pace.c */
void pace_make_due(struct pace *pace, uint32_t rank, enum pace_action_type type);
void pace_give_deal(struct pace *pace);
double pace_median(double *values, uint32_t count); /* the lower one; sorts the values */
/* Returns the worker's costs if it had this slowness. */
struct share_cost pace_cost_of(const struct pace *pace, uint32_t rank, double slowness);
/* Returns the time of a step for `count` workers of pace->costs, with the best shares that the
 * remedies allow. These workers are in pace->considered afterwards. */
double pace_best_step_ns(const struct pace *pace, uint32_t count);

/* beliefs.c */
void beliefs_take_window(struct pace *pace);
/* Deals the subtasks by the believed speeds, if that is worth it. */
void beliefs_deal(struct pace *pace);

/* removal.c */
void removal_take_window(struct pace *pace, const struct pace_room *room);
bool removal_next_return(struct pace *pace, struct pace_action *action);

#endif
