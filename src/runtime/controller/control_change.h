/* control_change.h - makes a requested change of the lineup begin between two steps. */
#ifndef RUNTIME_CONTROL_CHANGE_H
#define RUNTIME_CONTROL_CHANGE_H

#include <stdbool.h>
#include <stdint.h>

struct message;
struct onward;

/* control_change.c alone knows the fields. */
struct planned_change {
    int64_t epoch;           /* the epoch that the change ends */
    int64_t limit_ns;        /* when to interrupt the step; 0: no deadline is pending */
    int64_t copy_step;       /* the step that workers must copy before the change; -1: none */
    int64_t ordered_at_step; /* the newest reported step when that order was sent */
    uint32_t copy_count;     /* workers that have answered the order to copy */
    uint32_t copy_tries;
};

/* Makes a change begin between two steps. After reform_limit_s, the change interrupts the step. */
void control_plan_change(struct onward *ow);
void control_take_copied(struct onward *ow, const struct message *message);
void control_take_last_step(struct onward *ow, int64_t step);
/* Returns whether a planned change has not begun yet. */
bool control_awaits_change(const struct onward *ow);
void control_forget_change(struct onward *ow);
void control_change_overdue(struct onward *ow);

#endif
