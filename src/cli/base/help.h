/* help.h - the text of `onward VERB --help'. */
#ifndef LAUNCH_HELP_H
#define LAUNCH_HELP_H

#include <argp.h>

/* Shows the help for `name`, such as "onward run", and returns the exit status. Text that does not
 * fit the terminal goes through $PAGER, or through less if that is installed. */
int help_show(const struct argp *argp, const char *name);

#endif
