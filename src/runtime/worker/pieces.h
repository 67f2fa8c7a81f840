/* pieces.h - takes up a sum of onward_total_piecewise after a loss, by the plan of core/salvage.h.
 *
 * The partial sums outlast the change of the lineup in the sum's own vectors, which the exchange
 * only reads. The program is asked for one missing range after the other, and one exchange follows.
 */
#ifndef RUNTIME_PIECES_H
#define RUNTIME_PIECES_H

#include <stddef.h>

#include "core/roll.h"

struct onward;

/* Only pieces.c uses the fields. */
struct pieces {
    int64_t round;              /* whose partial sums may be kept; 0: none */
    size_t bytes;               /* of its total */
    struct salvage_piece *list; /* the plan; NULL: there is none */
    uint32_t count, next;       /* `next` is the first piece that was not looked at */
    struct lineup_range share;  /* this worker's subtasks in the later rounds */
};

/* Call this when a sum is opened. With may_keep its partial sums outlast a loss. */
void pieces_begin(struct onward *ow, bool may_keep, size_t bytes);
/* Returns what this worker has of the running round, for a total of that size. */
struct salvage_holding pieces_holding(const struct onward *ow, size_t bytes);
/* Makes the plan from a roll call in which the holders have agreed on a total. Returns false if
 * memory is short. */
bool pieces_plan(struct onward *ow, const struct roll_answer *answers);
bool pieces_have_plan(const struct onward *ow);
/* Gives ow->role this worker's next piece, and opens the sum for it. Returns false if the sum has
 * no plan. If no piece is left, the role is empty in the first call, and later calls return false.
 */
bool pieces_go_on(struct onward *ow);
/* Drops the plan, and gives ow->role its usual subtasks. The partial sums stay. */
void pieces_end(struct onward *ow);

#endif
