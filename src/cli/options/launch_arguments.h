/* launch_arguments.h - parses the command-line options that run, train and resume share. */
#ifndef LAUNCH_LAUNCH_ARGUMENTS_H
#define LAUNCH_LAUNCH_ARGUMENTS_H

#include <argp.h>

#include "cli/options/launch_options.h"

void launch_options_init(struct launch_options *options);
void launch_options_clear(struct launch_options *options);

/* This argp child parser reads the shared options into a struct launch_options. */
extern const struct argp launch_argp;

/* Takes the value of --hosts, --host or --hostfile, or exits with a usage error. */
void launch_read_hosts(struct launch_options *options, const char *option, const char *text);

/* Returns the command of --agent, or exits with a usage error if it is invalid. */
const char *launch_check_agent(const char *text);

#endif
