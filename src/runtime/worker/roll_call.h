/* roll_call.h - the workers tell each other how far their programs are, and bring the laggards up.
 *
 * A roll call is due after each change of the lineup, in onward_once, and in every round for as
 * long as a newcomer waits. Otherwise a round costs nothing beyond its sum. See state/kept.h. */
#ifndef RUNTIME_ROLL_CALL_H
#define RUNTIME_ROLL_CALL_H

#include "core/roll.h"
#include "runtime/state/kept.h"

enum roll_outcome {
    ROLL_AGAIN, /* the holders are not at one point yet, or a member was lost */
    ROLL_AGREED /* all holders have come with this worker's wish */
};

/* Collective over the team. `bytes` is the size of the total for WISH_TOTAL. A holder that was
 * behind has ended its round afterwards. A newcomer may have the state in kept->arrival. */
enum roll_outcome roll_call(struct onward *ow, enum roll_wish wish, size_t bytes);

/* Records the result of the running round, and so ends that round. */
void roll_end_round(struct onward *ow, int64_t result_lineup, size_t result_bytes);

/* Makes the program a holder of the state that has arrived. */
void roll_take_arrival(struct onward *ow);

/* Tells the launcher whether this worker has steps that a kill might lose. */
void roll_mark_holding(struct onward *ow);

/* Call this when an epoch opens. */
void roll_opened(struct onward *ow);

#endif
