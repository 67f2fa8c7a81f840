/* items.c - see items.h. */
#include "fixed_ranks/world/items.h"

#include <inttypes.h>
#include <stdbool.h>
#include <string.h>

static bool take(struct items *items, void *data, uint64_t size)
{
    if (size > items->left_bytes)
        return false;
    if (data && size > 0)
        memcpy(data, items->next, size);
    items->next += size;
    items->left_bytes -= size;
    return true;
}

static const char *take_name(struct items *items)
{
    const char *name = items->next;
    return take(items, NULL, strnlen(name, items->left_bytes) + 1) ? name : "";
}

const char *items_find_rest(const struct items *items, uint64_t *size)
{
    struct items rest = *items;
    uint64_t item_bytes;
    *size = 0;
    while (rest.next && *take_name(&rest))
        if (!take(&rest, &item_bytes, sizeof item_bytes) || !take(&rest, NULL, item_bytes))
            return NULL;
    *size = rest.next ? rest.left_bytes : 0;
    return rest.next;
}

int items_load(struct items *items, const char *name, void *data, uint64_t size,
               struct error *error)
{
    const char *stored = take_name(items);
    uint64_t stored_size = 0;
    if (strcmp(stored, name) != 0)
        return error_set(error, ONWARD_ERR_INPUT,
                         "the block loads %.80s, expected %.80s as it was saved", name,
                         *stored ? stored : "nothing more");
    if (!take(items, &stored_size, sizeof stored_size) || stored_size != size ||
        !take(items, data, size))
        return error_set(error, ONWARD_ERR_INPUT,
                         "the block loads %" PRIu64 " bytes of %.80s, expected %" PRIu64
                         " as they were saved: keep a count before its array",
                         size, name, stored_size);
    return ONWARD_OK;
}

int items_end_load(struct items *items, struct error *error)
{
    const char *stored = take_name(items);
    items->next = NULL;
    return *stored ? error_set(error, ONWARD_ERR_INPUT,
                               "the block does not load %.80s, which was saved", stored)
                   : ONWARD_OK;
}
