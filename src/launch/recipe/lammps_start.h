/* lammps_start.h - writes the input for one start of LAMMPS (doc/developers/recipes.md). */
#ifndef LAUNCH_RECIPE_LAMMPS_START_H
#define LAUNCH_RECIPE_LAMMPS_START_H

#include "launch/recipe/restart_set.h"

#define LAMMPS_MAGIC "LammpS RestartT"
#define LAMMPS_SUMMARY "Loop time of "

/* Writes the restart's step, which its label gives. */
void lammps_start_find_step(struct restart_set *restart);
/* Without a restart's path, the input runs from its beginning. The caller frees *text either way.
 */
int lammps_start_write(const struct recipe_use *use, const struct restart_set *restart, char **text,
                       struct error *error);

#endif
