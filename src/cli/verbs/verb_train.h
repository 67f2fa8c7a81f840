/* verb_train.h - the check that onward train shares with onward resume. */
#ifndef LAUNCH_VERB_TRAIN_H
#define LAUNCH_VERB_TRAIN_H

#include "cli/options/launch_options.h"

/* Runs onward-train to check the config and its data, and sets options->inputs.lines. Returns 0, or
 * prints one error line and returns the exit status. If is_optional, a config or data that cannot
 * be read is no error. */
int train_check(const char *config, bool is_optional, struct launch_options *options);

#endif
