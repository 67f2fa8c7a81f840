/* checkpoint_last.h - whether a program can train on from the checkpoint with which it has ended.
 *
 * A Python loop says that in the checkpoint's text (python/onward/_steps/ending.py). The member of
 * an unchanged script says it in RUN/export-only.json. */
#ifndef STORE_CHECKPOINT_LAST_H
#define STORE_CHECKPOINT_LAST_H

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"

struct checkpoint_last {
    char obstacle[256]; /* "": the program can train on, or has no such checkpoint */
    bool is_of_script;
    int64_t step, earlier_step; /* of that checkpoint, and of the one before it or -1 */
};

/* A checkpoint that cannot be read has no obstacle: the restore reports its damage. */
void checkpoint_last_judge(const char *run, struct checkpoint_last *last);

/* Call this before the checkpoint of a script's last step is written. */
int checkpoint_last_note_export(const char *run, int64_t incarnation, int64_t step,
                                struct error *error);

#endif
