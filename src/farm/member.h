/* member.h - one member of a task whose work is given out in messages, as the programs onward-farm
 * and onward-gang are: a worker, and the controller too where it took over. */
#ifndef FARM_MEMBER_H
#define FARM_MEMBER_H

#include <argp.h>

#include "onward.h"

/* The context of all functions in the program's struct onward_service. */
struct member {
    void *control, *worker; /* of the program */
    const void *settings;
};

/* Opens the task, hands the handle to `open`, controls or, as a worker, works, and closes. A
 * failure that the launcher does not tell is told on standard error under the program's name.
 * Returns enum onward_error. */
struct member_program {
    const char *name;
    const struct onward_service *service; /* its context is filled in */
    void (*open)(struct member *member, struct onward *ow);
    int (*work)(struct member *member, struct onward *ow);
};
int member_take_part(const struct member_program *program, struct member *member,
                     const struct onward_options *options);

/* The value of an option; another than a whole number from low to high ends the program. */
uint32_t member_option_count(struct argp_state *state, const char *text, long low, long high);

#endif
