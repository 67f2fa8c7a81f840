/* srun_line.h - `onward srun' for a program with onward.h. Only mpirun gives such a program fault
 * tolerance, so the line becomes one of `onward run', on the nodes that srun would have chosen. */
#ifndef LAUNCH_SRUN_LINE_H
#define LAUNCH_SRUN_LINE_H

#include <stdbool.h>

/* Both take the arguments of the verb. */
bool srun_line_reranks(int argc, char **argv);
int srun_line_run(int argc, char **argv);

#endif
