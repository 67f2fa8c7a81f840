/* budget.h - limits how often a task restarts, and sets the pause before each restart.
 *
 * A restart after a failure takes one unit from the budget. An incarnation that made progress earns
 * one unit back per 100 new steps, and one per 60 s that it ran. So a task survives occasional
 * losses over days, but a crash loop ends. The pause grows with the units used: 0, 1, 2, 4 ... 30
 * s. */
#ifndef CORE_BUDGET_H
#define CORE_BUDGET_H

#include <stdbool.h>
#include <stdint.h>

/* A task ends after this many incarnations in a row without progress. */
enum { BUDGET_STUCK_LIMIT = 3 };

struct budget {
    int max, used;
    int stuck;               /* incarnations in a row without progress */
    int64_t best_step;       /* the furthest step that any incarnation completed */
    int64_t best_checkpoint; /* The highest step in a checkpoint. A rise counts as progress. */
};

/* Credits the progress of an incarnation that has ended. step is the step it reached, or negative
 * if it never opened the task. seconds is how long it ran. */
void budget_account(struct budget *budget, int64_t step, int64_t checkpoint_step, double seconds);

bool budget_allows(const struct budget *budget);

/* Returns the pause before the next restart. Call this before budget_take. */
double budget_pause_s(const struct budget *budget);
void budget_take(struct budget *budget);

#endif
