/* rehearsal.h - onward doctor --gpus and drill --rehearse, which python/onward/rehearsal carries
 * out. */
#ifndef CLI_DOCTOR_REHEARSAL_H
#define CLI_DOCTOR_REHEARSAL_H

#include "base/process/captured_command.h"

enum { REHEARSAL_MAX_ARGUMENTS = 4 };

/* Replaces this process by python3 with that module. Unused arguments are NULL. Returns an exit
 * status if that fails. */
int rehearsal_run(const char *verb, const char *const arguments[REHEARSAL_MAX_ARGUMENTS]);

/* Runs the module as a child, and captures what it prints. */
int rehearsal_capture(const char *verb, const char *const arguments[REHEARSAL_MAX_ARGUMENTS],
                      struct captured_result *result, struct error *error);

#endif
