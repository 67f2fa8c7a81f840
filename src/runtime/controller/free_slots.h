/* free_slots.h - the slots into which the controller may spawn. */
#ifndef RUNTIME_FREE_SLOTS_H
#define RUNTIME_FREE_SLOTS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"

struct controller_event;
struct onward;

/* Counts the workers and spares that are present. */
int64_t control_present_count(const struct onward *ow);
/* Returns whether a listed host has a free slot, or no hosts are listed. */
bool control_has_free_slot(const struct onward *ow);
/* Chooses the hosts of up to `wanted` newcomers. *hosts gets NAME:COUNT,... or "" for any host, and
 * the caller frees it. Returns ONWARD_ERR_LIMIT if no slot is free. */
int control_choose_slots(const struct onward *ow, uint32_t wanted, char **hosts, uint32_t *count,
                         struct error *error);
/* Returns how many workers could be spawned after this drain request. That is 0 without a list of
 * hosts, since no free slot is known then. */
uint32_t control_slots_after_drain(const struct onward *ow, const struct controller_event *request);

#endif
