/* drilled.h - the program's part in `onward drill --restore` (base/digests.h). */
#ifndef WORLD_DRILLED_H
#define WORLD_DRILLED_H

#include "runtime/member/handle.h"

/* These return an enum onward_error, with the text in ow->error. */
int drilled_open(struct onward *ow);
int drilled_end_save(struct onward *ow);
int drilled_finalize(struct onward *ow);

/* Returns whether the drill wants this save to leave the block out. Makes the drill's pause. */
bool drilled_skips_block(const struct onward *ow);
void drilled_note_item(const struct onward *ow, const char *name, const void *data, uint64_t size);

#endif
