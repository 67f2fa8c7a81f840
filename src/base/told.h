/* told.h - keeps a program and its launcher from both reporting the same error. */
#ifndef BASE_TOLD_H
#define BASE_TOLD_H

#include <stdbool.h>
#include <stdlib.h>

#include "onward.h"

/* Returns whether the launcher reports this error, so that the program need not. For these codes
 * the controller has given the launcher the reason. */
static inline bool end_is_told(int code)
{
    return getenv("ONWARD_INCARNATION") &&
           (code == ONWARD_ERR_STOPPED || code == ONWARD_ERR_GAVE_UP ||
            code == ONWARD_ERR_TOO_FEW || code == ONWARD_ERR_INPUT);
}

#endif
