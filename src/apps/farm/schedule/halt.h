/* halt.h - when a farm ends before all of its commands have run, in the words of GNU parallel:
 *
 *     soon,fail=3    now,success=1    soon,done=10%    never
 *
 * "soon" lets running commands finish; "now" ends them. A percentage refers to all commands. */
#ifndef CORE_HALT_H
#define CORE_HALT_H

#include <stdbool.h>
#include <stdint.h>

enum halt_cause { HALT_NEVER, HALT_FAIL, HALT_SUCCESS, HALT_DONE };

struct halt {
    enum halt_cause cause;
    bool now;
    bool is_percent;
    double count;
};

/* Returns false if text is not a valid halt condition. */
bool halt_read(const char *text, struct halt *halt);

/* `done` counts the commands that succeeded, and `total` counts all commands. */
bool halt_is_due(const struct halt *halt, uint32_t done, uint32_t failed, uint32_t total);

#endif
