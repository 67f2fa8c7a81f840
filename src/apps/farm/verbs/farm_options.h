/* farm_options.h - the options and arguments of onward farm. */
#ifndef FARM_FARM_OPTIONS_H
#define FARM_FARM_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "apps/farm/commands/farm_input.h"
#include "apps/farm/commands/farm_template.h"
#include "base/texts.h"
#include "cli/base/options.h"
#include "cli/options/launch_options.h"

struct farm_options {
    struct launch_options launch;
    struct passed_options passed; /* to onward-farm */
    struct farm_input input;
    struct farm_text template;
    struct texts words;                   /* the storage of input.values */
    bool has_arguments;                   /* a FILE or a COMMAND was read */
    char numbers[OPTIONS_MAX_PASSED][24]; /* room for arguments whose unit was converted */
    bool is_rehearsal;                    /* --dry-run */
    struct commands_writer *commands, *tags;
};

/* Ends the process with status 2 if the arguments are wrong. */
void farm_options_parse(struct farm_options *options, int argc, char **argv);
void farm_options_clear(struct farm_options *options);

#endif
