/* rank_options.h - the command line that the launcher gives to a member that starts ranks. */
#ifndef FIXED_RANKS_RANK_OPTIONS_H
#define FIXED_RANKS_RANK_OPTIONS_H

#include "fixed_ranks/command/rank_settings.h"

/* Exits with status 2 after a bad option. The settings point into argv, and lack the task. */
struct rank_settings rank_options_parse(int argc, char **argv);

#endif
