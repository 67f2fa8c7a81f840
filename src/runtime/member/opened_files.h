/* opened_files.h - finds the files that the program reads, for a task without a name. A later
 * command continues such a task only if those files are unchanged (store/inputs/read_files.h).
 *
 * A program reads its input before onward_open, and a plain mpirun preloads nothing. So libonward
 * itself wraps open and fopen, and remembers each file until the run directory is known. Only files
 * that are older than the task count. The wrappers do not see what a child process reads. */
#ifndef RUNTIME_OPENED_FILES_H
#define RUNTIME_OPENED_FILES_H

#include <stdbool.h>

struct onward;

/* While this is set, the calling thread opens files for onward, and not for the program. */
void opened_files_ignore(bool ignores);
/* Call this before each step. It notes the new files in the run directory. */
void opened_files_note(const struct onward *ow);

#endif
