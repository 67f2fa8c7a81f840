/* rank_options.h - the command line that the launcher gives to a member that starts ranks. */
#ifndef FIXED_RANKS_RANK_OPTIONS_H
#define FIXED_RANKS_RANK_OPTIONS_H

#include "fixed_ranks/command/rank_settings.h"
#include "onward.h"

/* The settings point into argv and the options. Fails unless the launcher has started this process.
 */
int rank_options_read(int argc, char **argv, const struct onward_options *options,
                      struct rank_settings *settings, struct error *error);

#endif
