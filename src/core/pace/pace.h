/* pace.h - finds slow workers, and decides what is done about them (doc/developers/slow.md).
 *
 * This is a state machine without I/O and without a clock. The controller tells it each lineup, and
 * the times that the workers have measured. After each call it takes the actions that are due.
 *
 * A window is a stretch of steps for which all workers have reported. A worker's slowness is its
 * time for a subtask, divided by that of the median worker. A deal gives each worker its range of
 * subtasks; deal 0 is lineup_split. A swap is a short deal in which a suspect has the range of
 * another worker. It shows whether the delay stays with the worker or with the subtasks. */
#ifndef CORE_PACE_H
#define CORE_PACE_H

#include <stdbool.h>
#include <stdint.h>

#include "core/lineup.h"

/* The most that may be done about a slow worker. */
enum pace_remedy {
    REMEDY_NONE = 0,
    REMEDY_NAME = 1,
    REMEDY_DEAL = 2,  /* subtasks may be moved */
    REMEDY_REMOVE = 4 /* the worker may be taken out of the lineup */
};

struct pace_policy {
    uint32_t subtask_count;
    uint32_t remedies; /* enum pace_remedy, combined: what the user allows */
    int64_t name_ns;   /* a worker is named after it has been slow for so long */
};

/* One worker's measurements of whole steps, since its sample before. */
struct pace_sample {
    uint32_t deal;     /* under which these steps ran */
    uint32_t remedies; /* what the program allows */
    uint32_t step_count;
    int64_t wall_ns;    /* all time, with the waits */
    int64_t subtask_ns; /* own work on the subtasks */
    int64_t rest_ns;    /* other own work, such as an optimizer's */
};

/* How the lineup could do without a worker. */
struct pace_room {
    uint32_t spare_count; /* spares that would take a worker's place */
    uint32_t min_workers;
};

enum pace_action_type {
    PACE_DEAL = 1,  /* the workers are to take pace_ranges */
    PACE_HEAVY,     /* `range` takes `factor` times as long as others, on any worker */
    PACE_SLOW,      /* the worker is named */
    PACE_RECOVERED, /* a named worker is no longer slow */
    PACE_REMOVE,    /* take the worker out of the lineup */
    PACE_RETURN     /* let a removed worker work again */
};

struct pace_action {
    enum pace_action_type type;
    uint32_t member;
    uint32_t rank;             /* not for DEAL and RETURN */
    struct lineup_range range; /* the worker's subtasks, outside of a swap */
    double factor;
    bool is_swap;     /* DEAL */
    bool is_again;    /* SLOW: the worker was named before */
    bool is_replaced; /* REMOVE: a spare takes its place */
    bool was_useless; /* RETURN: the steps did not get shorter without it */
    /* REMOVE: the time of a step with the worker, and without. RETURN: before, and now. */
    double step_ns, other_step_ns;
};

/* The cost of the slow workers, as the time of a step. */
struct pace_cost {
    double step_ns;         /* with the present shares */
    double equal_step_ns;   /* with equal shares */
    double healthy_step_ns; /* if no worker were slow */
};

struct pace;

struct pace *pace_create(const struct pace_policy *policy); /* NULL: memory is short */
void pace_destroy(struct pace *pace);

/* A new lineup has begun, with deal 0: members[rank] for 1 to subtask_count ranks. What is known of
 * a member stays. Returns false if memory is short; samples are then ignored. */
bool pace_take_lineup(struct pace *pace, const uint32_t *members, uint32_t count);
/* Ignores a sample that is invalid, or from an earlier deal. */
void pace_take_sample(struct pace *pace, uint32_t rank, const struct pace_sample *sample,
                      const struct pace_room *room);
/* Orders all removed workers back at once, because too few others are left. */
void pace_recall(struct pace *pace);
/* Leaves the removed workers to the operator: they are not ordered back. */
void pace_forget_removed(struct pace *pace);

/* Takes the next action that is due. Returns false if there is none. */
bool pace_next_action(struct pace *pace, struct pace_action *action);

uint32_t pace_worker_count(const struct pace *pace);
uint32_t pace_removed_count(const struct pace *pace);
uint32_t pace_deal(const struct pace *pace);
const struct lineup_range *pace_ranges(const struct pace *pace); /* of that deal, by rank */
/* Returns whether the worker is named, and describes it as PACE_SLOW does. */
bool pace_is_named(const struct pace *pace, uint32_t rank, struct pace_action *worker);
/* Returns whether a swap has shown the slowness. Otherwise the worker may just have more work. */
bool pace_is_proven(const struct pace *pace);
struct pace_cost pace_cost(const struct pace *pace);

#endif
