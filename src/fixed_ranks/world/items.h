/* items.h - reads the named items of a rank's state, one after the other.
 *
 * An item is its name with a NUL, its size as a uint64_t, and its bytes. An empty name ends the
 * items. */
#ifndef WORLD_ITEMS_H
#define WORLD_ITEMS_H

#include <stdint.h>

#include "base/error.h"

struct items {
    const char *next; /* the bytes that are left; NULL: there is nothing to load */
    uint64_t left_bytes;
};

/* Returns the bytes behind the items that are to be loaded. *size is 0 if there are none. */
const char *items_find_rest(const struct items *items, uint64_t *size);

/* Both return ONWARD_ERR_INPUT if the block differs from the one that saved. */
int items_load(struct items *items, const char *name, void *data, uint64_t size,
               struct error *error);
int items_end_load(struct items *items, struct error *error);

#endif
