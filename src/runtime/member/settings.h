/* settings.h - the settings of struct onward_options by name, for onward_set and for the variables
 * in which the launcher hands them down. */
#ifndef RUNTIME_SETTINGS_H
#define RUNTIME_SETTINGS_H

#include "error.h"
#include "onward.h"

/* Sets what the launcher's environment variables say. Returns ONWARD_OK, or ONWARD_ERR_INPUT with a
 * text that names the first variable that cannot be read; that setting keeps its value. The strings
 * are those of the environment. error may be NULL. */
int settings_read_environment(struct onward_options *options, struct error *error);

/* Rejects a number below its setting's minimum, and an invalid metric for keeping checkpoints. */
int settings_check(const struct onward_options *options, struct error *error);

#endif
