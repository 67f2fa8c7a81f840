/* drilled.h - the program's part in its drill (base/digests.h). */
#ifndef WORLD_DRILLED_H
#define WORLD_DRILLED_H

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"

/* `run` has to stay valid. Outside of a drill no function does anything. */
int drilled_open(const char *run, int rank, struct error *error);
int drilled_end_save(int64_t step, struct error *error);
int drilled_finalize(struct error *error);

/* Returns whether the drill wants this save to leave the block out. Makes the drill's pause. */
bool drilled_skips_block(int64_t step);
void drilled_note_item(int64_t step, const char *name, const void *data, uint64_t size);

#endif
