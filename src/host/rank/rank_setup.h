/* rank_setup.h - gives the program of a rank its standard input and its cores. */
#ifndef HOST_RANK_SETUP_H
#define HOST_RANK_SETUP_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define RANK_OF_STEP "--of-step" /* see rank_main.c */

struct rank_setup {
    const char *input; /* the path of the program's standard input, or NULL */
    bool lacks_cores;  /* The rank waits for the cores of a worker that is lost. */
};

/* Call this in the program's parent, before it starts the program. A spawned process has the rank
 * -1. `daemon` is the process that started the rank. */
void rank_setup_begin(struct rank_setup *setup, int32_t rank, bool is_elastic, pid_t daemon);

/* Puts the programs and libraries that the task began with in the place of changed ones
 * (preload/files/first_versions.h). The words end with NULL. */
void rank_setup_take_first_versions(char **words);

/* Gives a spare the cores that have become free. Call this now and then while the program runs. */
void rank_setup_look(struct rank_setup *setup);

#endif
