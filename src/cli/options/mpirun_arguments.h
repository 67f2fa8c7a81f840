/* mpirun_arguments.h - reads a command line of mpirun that also has onward's options. */
#ifndef LAUNCH_MPIRUN_ARGUMENTS_H
#define LAUNCH_MPIRUN_ARGUMENTS_H

#include <argp.h>

#include "cli/options/launch_options.h"
#include "launch/mpirun/line.h"

/* This argp child parser only shows the usual options of mpirun in the help. */
extern const struct argp mpirun_argp;

/* Gives onward's own options to `argp`, and reads all other words into the empty `line`. Then puts
 * the line's ranks, hosts and agent into `options`, which `argp` must fill. Exits with a usage
 * error if a word is wrong. argv[0] is the verb. */
void mpirun_arguments_parse(const struct argp *argp, int argc, char **argv, void *input,
                            struct launch_options *options, struct mpirun_line *line);

/* As options_refuse, with the verb of mpirun_arguments_parse before the text. */
void mpirun_refuse(const char *format, ...) __attribute__((noreturn, format(printf, 1, 2)));

#endif
