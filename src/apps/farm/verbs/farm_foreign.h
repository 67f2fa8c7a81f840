/* farm_foreign.h - options that people know from GNU parallel and xargs, and that onward farm
 * spells differently or lacks. */
#ifndef FARM_FARM_FOREIGN_H
#define FARM_FARM_FOREIGN_H

#include <argp.h>

/* Rewrites the options before the command to the spelling of `argp`, and returns the new argc. An
 * option without an exact counterpart ends the process with status 2 and advice. */
int farm_foreign_translate(const struct argp *argp, int argc, char **argv);

#endif
