/* settings.h - the settings of struct onward_options by name, for onward_set and for the variables
 * in which the launcher hands them down. */
#ifndef RUNTIME_SETTINGS_H
#define RUNTIME_SETTINGS_H

#include "base/error.h"
#include "onward.h"

/* Applies the launcher's environment variables to the options. An invalid variable leaves its
 * setting unchanged; the result is then ONWARD_ERR_INPUT, and `error` names the first one. Strings
 * are borrowed from the environment. error may be NULL. */
int settings_read_environment(struct onward_options *options, struct error *error);

/* Rejects a number below its setting's minimum, and an invalid metric for keeping checkpoints. */
int settings_check(const struct onward_options *options, struct error *error);

#endif
