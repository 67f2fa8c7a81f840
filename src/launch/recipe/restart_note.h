/* restart_note.h - the launcher's side of a code whose files follow its restart
 * (base/recipe_notes.h). */
#ifndef LAUNCH_RECIPE_RESTART_NOTE_H
#define LAUNCH_RECIPE_RESTART_NOTE_H

#include "launch/recipe/restart_set.h"

/* Returns whether the recipe wants the files of this line followed. */
bool restart_note_is_wanted(const struct recipe_use *use);
/* Fails with ONWARD_ERR_INPUT if the program cannot load onward's libraries. */
int restart_note_check_program(const struct recipe_use *use, struct error *error);

/* Call this before each start. */
int restart_note_plan(const struct recipe_use *use, struct error *error);
/* Returns whether the first rank of the newest start has found that plan. */
bool restart_note_is_followed(const struct recipe_use *use);
/* Finds the restart of the newest note. The note's number stands for its time. */
int restart_note_find(const struct recipe_use *use, struct restart_set *found, struct error *error);

#endif
