/* placement.h - gives a member torchrun's numbers, from the hosts that the ranks are on. */
#ifndef FIXED_RANKS_PLACEMENT_H
#define FIXED_RANKS_PLACEMENT_H

#include "fixed_ranks/command/rank_settings.h"
#include "runtime/state/own_state.h"

/* Fills in all of the order but the port. Returns false unless each host has exactly the ranks of
 * one node: with more, two ranks would share a GPU. All members get the same result. */
bool placement_find(const struct onward *ow, const struct own_lineup *lineup,
                    const struct rank_settings *settings, struct rank_order *order);

#endif
