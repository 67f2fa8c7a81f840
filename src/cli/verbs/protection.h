/* protection.h - whether a task would go on rightly after a failure, for `onward status'. */
#ifndef CLI_PROTECTION_H
#define CLI_PROTECTION_H

#include "cli/verbs/standing.h"

struct protection {
    bool is_known; /* Another user cannot read the task's record. */
    bool holds;
    bool knows_risk; /* The status's steps at risk are true. */
    char reason[2048];
};

struct protection protection_judge(const struct rundir *rundir, const struct standing *standing);

#endif
