/* script_drill.h - onward drill torchrun: shows whether a script comes back right. */
#ifndef CLI_DRILL_SCRIPT_DRILL_H
#define CLI_DRILL_SCRIPT_DRILL_H

#include <stdint.h>

enum { SCRIPT_DRILL_LEAST_STEPS = 10 };

/* `words` begin with the verb, such as torchrun. With 0 `steps` the drill chooses their number.
 * Returns the exit status. */
int script_drill_run(char *const *words, const char *directory, int64_t steps);

#endif
