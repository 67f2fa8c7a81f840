/* mpirun_arguments.h - lets `onward run` take a command line of mpirun among its own options. */
#ifndef LAUNCH_MPIRUN_ARGUMENTS_H
#define LAUNCH_MPIRUN_ARGUMENTS_H

#include <argp.h>

#include "cli/options/launch_options.h"
#include "launch/mpirun/line.h"

/* This argp child parser only shows the usual options of mpirun in the help. */
extern const struct argp mpirun_argp;

/* Gives onward's own options to `argp`, and reads all other words into the empty `line`. Then puts
 * the line's ranks, hosts and agent into `options`, which `argp` must fill. Exits with a usage
 * error if a word is wrong. */
void mpirun_arguments_parse(const struct argp *argp, int argc, char **argv, void *input,
                            struct launch_options *options, struct mpirun_line *line);

#endif
