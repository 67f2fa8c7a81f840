/* restore_drill.h - onward drill --restore: finds a variable that the block of onward_world.h
 * lacks. */
#ifndef CLI_RESTORE_DRILL_H
#define CLI_RESTORE_DRILL_H

#include <stdint.h>

/* `verb` starts a job step, or is NULL for `onward run`. `words` are its arguments, and end with
 * NULL. `directory` is --dir or NULL, and `steps` is --steps or 0. Returns the exit status. */
int restore_drill_run(const char *verb, char *const *words, const char *directory, int64_t steps);

#endif
