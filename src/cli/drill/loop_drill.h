/* loop_drill.h - onward drill run: shows whether a Python program that re-ranks outlives losses. */
#ifndef CLI_DRILL_LOOP_DRILL_H
#define CLI_DRILL_LOOP_DRILL_H

#include <stdint.h>

/* `words` are the arguments of `onward run`, and end with NULL. `directory` is that of --dir, or
 * NULL. With `steps` 0 the drill chooses the length. Returns the exit status. */
int loop_drill_run(char *const *words, const char *directory, int64_t steps);

#endif
