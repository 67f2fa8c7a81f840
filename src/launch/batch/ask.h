/* ask.h - queries a batch system through its commands and environment variables. */
#ifndef LAUNCH_ASK_H
#define LAUNCH_ASK_H

#include <stdbool.h>

#include "base/process/captured_command.h"

enum { ASK_NOT_EXECUTED = 127 };

/* Runs command for at most limit_s. Returns false if it gives no answer, with the reason in
 * result->error_line. */
bool batch_ask(char *const *command, double limit_s, struct captured_result *result);

/* Returns an environment variable, or NULL if it is unset or empty. */
const char *batch_variable(const char *name);

#endif
