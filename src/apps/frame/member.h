/* member.h - the common frame of the programs onward-farm and onward-gang. Each process has both a
 * worker's and a controller's state, because any worker may take over as the controller. */
#ifndef APPS_FRAME_MEMBER_H
#define APPS_FRAME_MEMBER_H

#include "onward.h"

/* The context of all functions in the program's struct onward_service. */
struct member {
    void *control, *worker;
    const void *settings;
    struct onward *ow; /* member_take_part sets this before the first call of the service */
};

/* Opens the task, runs as the controller or else calls `work`, and closes the task. Prints any
 * failure that the launcher does not report. Returns enum onward_error. */
int member_take_part(struct member *member, const struct onward_options *options,
                     int (*work)(struct member *member));

#endif
