/* same_inputs.h - a launcher's part in "a task is its inputs" (store/inputs/inputs.h). */
#ifndef LAUNCH_SAME_INPUTS_H
#define LAUNCH_SAME_INPUTS_H

#include <limits.h>

#include "launch/job/launch_request.h"
#include "store/inputs/inputs.h"

/* Starts as all zero. */
struct same_inputs {
    struct inputs *inputs;
    char run[PATH_MAX];        /* "" until it is known */
    bool keeps_first_versions; /* No person has begun this start. */
    enum inputs_rule rule;
    bool has_same_words, is_passed_over,
        is_requeued; /* as in job_line.h; the caller may set them */
    bool refuses_made_inputs;
    bool runs_again; /* the task is complete, but has to write its outputs again */
    const struct rundir *rundir;
    struct launch_hooks hooks; /* the verb's own */
};

/* Collects the inputs of the record. With --if-changed afresh, removes a stored task of other
 * inputs, and turns a resume (*again) into a first start. */
int same_inputs_collect(struct same_inputs *same, const struct launch_options *options,
                        const char *base, struct task_record *record, bool *again,
                        struct error *error);

/* Looks at the files once more. */
void same_inputs_renew(struct same_inputs *same, const struct launch_options *options,
                       const struct task_record *record, bool again);

/* Collects them for a launcher that takes a running task over, and warns of changes. */
void same_inputs_recall(struct same_inputs *same, const struct launch_options *options,
                        const struct task_record *record, const struct rundir *rundir);

/* Refuses a task of other inputs. Takes the record's number of steps from the task, if the record
 * has none. */
int same_inputs_admit(struct same_inputs *same, const struct rundir *rundir,
                      struct task_record *record, bool again, struct error *error);

/* Compares the files of a line with those of a task whose words it matches. Edits of Python files
 * do not count, nor those that first versions hide. */
void same_inputs_judge_line(const struct launch_options *options, const struct task_record *record,
                            const struct rundir *rundir, struct inputs_verdict *verdict);

/* Returns whether the stored task has these inputs, and says nothing. */
bool same_inputs_hold(struct same_inputs *same, const struct rundir *rundir);

/* Stores the inputs in the claimed task, and hooks into its supervision to notice its outputs. */
int same_inputs_keep(struct same_inputs *same, const struct rundir *rundir,
                     const struct task_record *record, struct launch_hooks *hooks,
                     struct error *error);

/* Call it before the run directory is closed. */
void same_inputs_close(struct same_inputs *same);

#endif
