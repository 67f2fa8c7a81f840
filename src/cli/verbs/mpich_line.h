/* mpich_line.h - `onward mpirun` with a program that has the block, and is built with MPICH. */
#ifndef CLI_MPICH_LINE_H
#define CLI_MPICH_LINE_H

/* Runs the line as `onward mpiexec.hydra` does, and returns the exit status. `program` points into
 * argv. onward's options may stand anywhere before it. */
int mpich_line_run(int argc, char **argv, char *const *program);

#endif
