/* items.h - the named items of a rank's state (own_state.h), one after the other.
 *
 * An item is its name with a NUL, its size as a uint64_t, and its bytes. An empty name ends the
 * items. Functions return an enum onward_error, with the text in ow->error. */
#ifndef WORLD_ITEMS_H
#define WORLD_ITEMS_H

#include "runtime/member/handle.h"

struct items {
    const char *next; /* while loading: the bytes that are left */
    uint64_t left_bytes;
};

/* Call this once the worker has its role. items->next stays NULL if there is nothing to load. */
int items_open(struct items *items, struct onward *ow);

int items_save(struct onward *ow, const char *name, const void *data, uint64_t size);
int items_end_save(struct onward *ow);

/* Returns the bytes behind the items that are to be loaded. *size is 0 if there are none. */
const char *items_find_rest(const struct items *items, uint64_t *size);

/* Both return ONWARD_ERR_INPUT if the block differs from the one that saved. */
int items_load(struct items *items, struct onward *ow, const char *name, void *data, uint64_t size);
int items_end_load(struct items *items, struct onward *ow);

#endif
