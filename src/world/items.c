/* items.c - see items.h. */
#include "world/items.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/digests.h"
#include "runtime/state/own_state.h"
#include "store/io/hash.h"

int items_open(struct items *items, struct onward *ow)
{
    char path[sizeof ow->run.path + 64];
    items->next = own_state_restored(ow, &items->left_bytes);
    if (!getenv(DIGESTS_VARIABLE))
        return ONWARD_OK;
    snprintf(path, sizeof path, DIGESTS_PATH_FORMAT, ow->run.path, (long long)ow->run.incarnation,
             ow->role.rank);
    items->digests = fopen(path, "we");
    return items->digests ? ONWARD_OK
                          : error_set_errno(&ow->error, ONWARD_ERR_IO, errno, "%.500s", path);
}

int items_save(struct items *items, struct onward *ow, const char *name, const void *data,
               uint64_t size)
{
    int code = own_state_add(ow, name, strlen(name) + 1);
    if (code == ONWARD_OK)
        code = own_state_add(ow, &size, sizeof size);
    if (code == ONWARD_OK)
        code = own_state_add(ow, data, size);
    if (code == ONWARD_OK && items->digests)
        fprintf(items->digests, "%" PRId64 " %016" PRIx64 " %.*s\n", ow->complete_step,
                (uint64_t)XXH3_64bits(data, size), (int)strcspn(name, "\n"), name);
    return code;
}

int items_end_save(struct items *items, struct onward *ow)
{
    if (items->digests && (fflush(items->digests) != 0 || ferror(items->digests)))
        return error_set_errno(&ow->error, ONWARD_ERR_IO, errno, "the checksums in %.500s/logs",
                               ow->run.path);
    return own_state_add(ow, "", 1);
}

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

int items_load(struct items *items, struct onward *ow, const char *name, void *data, uint64_t size)
{
    const char *stored = take_name(items);
    uint64_t stored_size = 0;
    if (strcmp(stored, name) != 0)
        return error_set(&ow->error, ONWARD_ERR_INPUT,
                         "the block loads %.80s, expected %.80s as it was saved", name,
                         *stored ? stored : "nothing more");
    if (!take(items, &stored_size, sizeof stored_size) || stored_size != size ||
        !take(items, data, size))
        return error_set(&ow->error, ONWARD_ERR_INPUT,
                         "the block loads %" PRIu64 " bytes of %.80s, expected %" PRIu64
                         " as they were saved: keep a count before its array",
                         size, name, stored_size);
    return ONWARD_OK;
}

int items_end_load(struct items *items, struct onward *ow)
{
    const char *stored = take_name(items);
    items->next = NULL;
    return *stored ? error_set(&ow->error, ONWARD_ERR_INPUT,
                               "the block does not load %.80s, which was saved", stored)
                   : ONWARD_OK;
}
