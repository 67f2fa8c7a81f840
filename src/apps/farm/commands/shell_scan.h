/* shell_scan.h - reads a command as a POSIX shell or bash does, to find how each value is quoted.
 */
#ifndef FARM_SHELL_SCAN_H
#define FARM_SHELL_SCAN_H

#include "apps/farm/commands/shell_values.h"

/* Sets the layers of each value, or its unsafe_place. May set lacks_memory. */
void shell_scan(struct shell_command *command);

#endif
