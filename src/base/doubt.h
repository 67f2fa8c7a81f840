/* doubt.h - what onward does if it knows that a result may be wrong (doc/developers/check.md). */
#ifndef BASE_DOUBT_H
#define BASE_DOUBT_H

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

/* With this in the environment, the user accepts an inexact restore or result. */
#define DOUBT_ACCEPTANCE "ONWARD_UNCHECKED=1"
/* A task that has this file in its run directory does not end with status 0. The file has one line,
 * by the first process that has found a doubt after it was too late to refuse. */
#define DOUBT_FILE "doubt.txt"
/* The same holds for each file in this folder. Such a doubt may be taken back. */
#define DOUBT_FOLDER "doubts"

static inline bool doubt_is_accepted(void)
{
    const char *given = getenv("ONWARD_UNCHECKED");
    return given && !strcmp(given, "1");
}

#endif
