/* requeue_budget.h - decides whether a task is worth another allocation of its job. */
#ifndef CORE_REQUEUE_BUDGET_H
#define CORE_REQUEUE_BUDGET_H

#include <stdbool.h>

/* A program may restart from files that onward does not know, and so gets many more allocations. */
enum { REQUEUE_MOST_IDLE = 3, REQUEUE_MOST_UNSEEN = 20 };

enum allocation_gain {
    GAIN_SAVED,  /* The task has a new checkpoint or restart file. */
    GAIN_UNSEEN, /* The task has none, but its program has written files. */
    GAIN_NONE
};

/* Both count allocations in a row. Starts as all zero. */
struct requeue_budget {
    int idle;   /* with GAIN_NONE */
    int unseen; /* without GAIN_SAVED */
};

/* Counts an allocation, and returns whether another may follow. `replaced` counts the unfinished
 * tasks in a row that this line has left behind, because its words keep changing. */
static inline bool requeue_budget_allows(struct requeue_budget *budget, enum allocation_gain gain,
                                         int replaced, bool is_first)
{
    budget->idle = gain == GAIN_NONE ? budget->idle + 1 : 0;
    budget->unseen = gain == GAIN_SAVED ? 0 : budget->unseen + 1;
    return budget->idle < REQUEUE_MOST_IDLE && budget->unseen < REQUEUE_MOST_UNSEEN &&
           !(is_first && replaced + 1 >= REQUEUE_MOST_IDLE);
}

#endif
