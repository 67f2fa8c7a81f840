/* lammps_variables.h - the values of LAMMPS's variables, as far as the input alone gives them.
 *
 * `variables` has an array for each name: its style, and then its present and later values. A value
 * that depends on the simulation is *unknown*. Nothing here does I/O. */
#ifndef LAUNCH_RECIPE_LAMMPS_VARIABLES_H
#define LAUNCH_RECIPE_LAMMPS_VARIABLES_H

#include <jansson.h>
#include <stdbool.h>

/* Returns the word of that index, or "". */
const char *lammps_word(const json_t *words, size_t index);
/* Returns the length of the quoted text that begins here, with its quotes, or 0. */
size_t lammps_measure_quoted(const char *text);

/* Takes the words of a command `variable`. */
void lammps_variables_define(json_t *variables, const json_t *words);
/* Moves a variable to its next value. Returns false, and removes it, if it has none. */
bool lammps_variables_advance(json_t *variables, const char *name);

/* Replaces each known $ outside of quotes, and clears *is_known for any other. The caller frees the
 * text. NULL: no memory. */
char *lammps_variables_substitute(const json_t *variables, const char *text, bool *is_known);
/* Returns the value of the condition of an `if`, or NAN if it is unknown. */
double lammps_variables_decide(const json_t *variables, const char *condition);

#endif
