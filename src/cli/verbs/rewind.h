/* rewind.h - onward resume --from: makes an older checkpoint the newest state of a task. */
#ifndef CLI_VERBS_REWIND_H
#define CLI_VERBS_REWIND_H

#include <stdint.h>

#include "base/error.h"

/* Changes nothing unless the checkpoint of `step` is whole and the task is not running. Later
 * checkpoints are moved to a folder beside the others, and a line says where. */
int rewind_task(const char *base, const char *task, int64_t step, struct error *error);

#endif
