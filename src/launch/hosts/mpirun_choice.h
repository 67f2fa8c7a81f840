/* mpirun_choice.h - chooses between the site's mpirun and the one that a wheel brings along.
 *
 * A program has to start under the mpirun of the MPI that it loads. onward's own members of a wheel
 * load the wheel's Open MPI. All other programs load the site's. */
#ifndef LAUNCH_MPIRUN_CHOICE_H
#define LAUNCH_MPIRUN_CHOICE_H

#include <limits.h>

#include "launch/hosts/command.h"

struct mpirun_choice {
    const char *given; /* the site's mpirun as the user has named it, or NULL */
    char path[PATH_MAX], guard[PATH_MAX];
};

enum mpirun_user { MPIRUN_FOR_MEMBERS, MPIRUN_FOR_USERS_PROGRAM };

/* Sets the mpirun, the guard and the dialect of `command`, which then points into `choice`. */
int mpirun_choose(struct mpirun_choice *choice, enum mpirun_user user,
                  struct command_settings *command, struct error *error);

#endif
