/* lammps_input.h - reads an input of LAMMPS into the commands that it will execute, in their order.
 *
 * `include`, `if` and `jump` are carried out, so their conditions must not depend on the
 * simulation. */
#ifndef LAUNCH_RECIPE_LAMMPS_INPUT_H
#define LAUNCH_RECIPE_LAMMPS_INPUT_H

#include "launch/recipe/recipe_use.h"

struct lammps_command {
    char *written; /* as in the input, on one line */
    char *text;    /* without its comment, and with the known values of variables */
    char *origin;  /* FILE:LINE */
    json_t *words; /* of that text, without quotes */
    bool is_known; /* No value in it depends on the simulation. */
};

struct lammps_input {
    struct lammps_command *commands;
    size_t count;
};

/* The caller calls lammps_input_clear either way. */
int lammps_input_read(const struct recipe_use *use, struct lammps_input *input,
                      struct error *error);
void lammps_input_clear(struct lammps_input *input);

bool lammps_is(const struct lammps_command *command, const char *name);
/* Sets an error that names the command's line. */
int lammps_fault(const struct lammps_command *command, const char *expected, struct error *error);
/* Finds the file that the command's first argument names. */
bool lammps_find_file(const struct recipe_use *use, const struct lammps_command *command,
                      char path[PATH_MAX]);

#endif
