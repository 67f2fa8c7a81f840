/* guesses.h - logs the guesses that the task's processes have noted (base/guess.h). */
#ifndef LAUNCH_GUESSES_H
#define LAUNCH_GUESSES_H

#include "store/rundir/rundir.h"

/* Each rank leaves its own note, so a launcher logs only the first subject of each guess. */
void guesses_log(struct rundir *rundir, int64_t step);

#endif
