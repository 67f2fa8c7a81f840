/* health_check.h - runs the command of --health-check, a site's own test of this host. */
#ifndef HOST_HEALTH_CHECK_H
#define HOST_HEALTH_CHECK_H

#include "base/process/child.h"

#define HEALTH_CHECK_VARIABLE "ONWARD_HEALTH_CHECK"

enum { HEALTH_CHECK_LIMIT_S = 300 };

struct health_check {
    struct child child; /* pid 0: no check runs. */
    int output;
    double until_s;
    char failure[200]; /* of the finished check; "" if the host has passed */
};

/* A NULL environment or directory is that of the caller. */
void health_check_start(struct health_check *check, const char *command, char *const *environment,
                        const char *directory);

/* Never blocks. A check fails at until_s. None of its process group is left afterwards. */
bool health_check_is_over(struct health_check *check);

#endif
