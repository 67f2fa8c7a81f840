/* step_error.h - what a failed onward call inside a step means to a trainer. */
#ifndef TRAIN_STEP_ERROR_H
#define TRAIN_STEP_ERROR_H

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "base/error.h"

/* Passes ONWARD_ERR_LOST through, because onward_next repeats the step. Any other error becomes
 * this worker's failure, with onward's text. Ignoring it would let an unfinished step count. */
static inline int step_error(const struct onward *ow, int code, struct error *error)
{
    return code == ONWARD_ERR_LOST ? code : error_set(error, code, "%s", onward_text(ow));
}

/* Ends the task on errors that any other worker would meet too. An impossible step gives GAVE_UP. A
 * disk without room for the result gives STOPPED, so the task can be resumed. Returns false for any
 * other error. */
static inline bool ends_task(struct onward *ow, int code, const struct error *error)
{
    char text[256];
    if (code == ONWARD_ERR_GAVE_UP) {
        onward_give_up(ow, code, error->text);
        return true;
    }
    if (code != ONWARD_ERR_NO_SPACE)
        return false;
    snprintf(text, sizeof text, "%.180s; make room, then resume the task", error->text);
    onward_give_up(ow, ONWARD_ERR_STOPPED, text);
    return true;
}

/* Strips the directory, which would fill most of the short message that ends a task. */
static inline const char *name_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

#endif
