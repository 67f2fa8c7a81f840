/* fence.h - a last check, right before a rename or removal, that this process may still write.
 *
 * Writing a file can take arbitrarily long, for example on a hanging file server. Meanwhile a newer
 * incarnation may have claimed the task. */
#ifndef STORE_FENCE_H
#define STORE_FENCE_H

#include "base/error.h"

/* If `check` returns an error, the fenced operation is skipped and returns that error. */
struct fence {
    int (*check)(const void *context, struct error *error);
    const void *context;
};

/* A NULL fence allows everything. */
static inline int fence_check(const struct fence *fence, struct error *error)
{
    return fence ? fence->check(fence->context, error) : ONWARD_OK;
}

#endif
