/* checkpoint_verb.h - declarations shared by the files of onward ckpt. */
#ifndef LAUNCH_CHECKPOINT_VERB_H
#define LAUNCH_CHECKPOINT_VERB_H

#include "cli/verbs/task_options.h"
#include "store/rundir/rundir.h"

struct ckpt_input {
    struct task_options task;
    const char *subverb;
    int64_t *steps; /* in the order given, each once */
    size_t step_count;
    const char *output; /* NULL: not given */
    const char *model;  /* NULL: not given */
    bool force;
};

/* Chooses the given step, or else the newest intact checkpoint. Warns of each checkpoint that it
 * skips. */
int ckpt_choose_step(const struct ckpt_input *input, const char *run, int64_t *step,
                     struct error *error);

bool ckpt_is_safetensors(const char *path);

/* Both return the exit status. */
int ckpt_remove(const struct ckpt_input *input, const struct rundir *rundir);
int ckpt_export(const struct ckpt_input *input, const struct rundir *rundir);

#endif
