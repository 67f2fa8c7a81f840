/* outputs.h - lets the program's files follow its state (files/files.h).
 *
 * A rank's state has its items, then the pointers of its open MPI files, and then the record of its
 * files. An earlier release has stored nothing behind the items. Functions return an enum
 * onward_error, with the text in ow->error. */
#ifndef WORLD_OUTPUTS_H
#define WORLD_OUTPUTS_H

#include "world/items.h"

/* Call this before MPI starts, so that inherited descriptors are told from the program's. */
void outputs_note_inherited(void);
/* Call this after items_open. */
int outputs_open(struct onward *ow, const struct items *items);
/* Lets a repeated setup see the task's files. */
void outputs_show(void);
/* Call this when the program first reaches its block. */
int outputs_end_setup(struct onward *ow);
/* Call this after items_end_save. */
int outputs_save(struct onward *ow);
/* Passes the warnings about files on to the user. */
void outputs_warn(struct onward *ow);

#endif
