/* line_options.h - reads the launcher's options in the user's line, by the launcher's table. */
#ifndef LAUNCH_LINE_OPTIONS_H
#define LAUNCH_LINE_OPTIONS_H

#include "base/texts.h"
#include "launch/job_step/site_launcher.h"

struct line_option {
    enum option_role role;
    uint32_t first, end; /* its words in the line */
    int letters_before;  /* Other options share its word, as the l of -lN2. */
    const char *value;   /* "" if it has none */
};

/* Moves to the next option; begin with a zeroed struct. Returns false at the command, whose index
 * is then in `end`. */
bool line_options_next(const struct site_launcher *launcher, const struct texts *line,
                       struct line_option *option);

/* Returns the value of the last option with that role, or else of its variable, or NULL.
 * `environment` may be NULL. */
const char *line_options_find(const struct site_launcher *launcher, const struct texts *line,
                              const struct texts *environment, enum option_role role);

/* Returns whether onward can choose the nodes of this line. */
bool line_options_allow_spares(const struct site_launcher *launcher, const struct texts *line,
                               const struct texts *environment);

#endif
