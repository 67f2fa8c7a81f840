/* internal.h - what the files of the slots share. */
#ifndef CORE_SLOTS_INTERNAL_H
#define CORE_SLOTS_INTERNAL_H

#include "core/slots/slots.h"

enum slot_trigger { FILL, CHECK, LAUNCH, DECLARE, UNLINK, KILL, FINISH, DISMISS, EXIT };

/* ---- slot_states.c ---- */

/* Returns false, and changes nothing, if the trigger means nothing in the slot's state. */
bool slot_fire(struct program_slots *slots, struct program_slot *slot, enum slot_trigger trigger);
/* Whether the slot has a program that can work, or will get one. */
bool slot_is_in_use(const struct program_slots *slots, const struct program_slot *slot);
/* `slot` may be NULL. */
void slots_emit(struct program_slots *slots, enum slots_action_type type,
                const struct program_slot *slot, int64_t relay, int32_t status);

/* ---- slot_pairing.c ---- */

void slot_pairing_record(struct program_slots *slots, const struct slots_event *event);
/* The relays of the newest mpirun that need a program. */
uint32_t slot_pairing_demand(const struct program_slots *slots);
void slot_pairing_review(struct program_slots *slots);
/* Tells the relay of a program that has ended. Returns false if there is none. */
bool slot_pairing_end(struct program_slots *slots, struct program_slot *slot, int32_t status);

#endif
