/* gang_options.h - the command line that the launcher gives to onward-gang and onward-torchrun. */
#ifndef GANG_GANG_OPTIONS_H
#define GANG_GANG_OPTIONS_H

#include "apps/gang/gang.h"

/* Exits with status 2 after a bad option. The settings point into argv, and lack the task. */
struct gang_settings gang_options_parse(int argc, char **argv);

#endif
