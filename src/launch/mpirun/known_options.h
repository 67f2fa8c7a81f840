/* known_options.h - the options of mpirun, and what onward does with each. */
#ifndef LAUNCH_KNOWN_OPTIONS_H
#define LAUNCH_KNOWN_OPTIONS_H

enum option_use {
    /* These four belong to one program. */
    USE_RANKS,
    USE_VARIABLE,
    USE_DIRECTORY,
    USE_HOSTS,
    /* The others belong to the whole job. */
    USE_HOST_FILE,
    USE_APP_FILE,
    USE_INPUT,
    USE_PLACEMENT,
    USE_PARAMETER,
    USE_PASSED,   /* mpirun gets the option as it is. */
    USE_NEEDLESS, /* onward does this anyway. */
    USE_REFUSED
};

struct known_option {
    const char *names; /* with blanks between them, and without dashes; mpirun gets the first */
    int value_count;
    enum option_use use;
    const char *why; /* the reason for USE_REFUSED */
};

/* Finds the option of a word such as -np, --map-by or --map-by=core. mpirun takes one dash for two.
 * Returns NULL if there is none. */
const struct known_option *known_option(const char *word);

#endif
