/* restore_drill.h - onward drill --restore: finds a variable that the block of onward_world.h
 * lacks. */
#ifndef CLI_RESTORE_DRILL_H
#define CLI_RESTORE_DRILL_H

/* `words` are arguments of `onward run`, and end with NULL. `directory` is --dir, or NULL. Returns
 * the exit status. */
int restore_drill_run(char *const *words, const char *directory);

#endif
