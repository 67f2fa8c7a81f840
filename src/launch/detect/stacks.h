/* stacks.h - fetches the workers' stacks from their keepers, and groups equal ones.
 *
 * A group is {"workers": [{"rank", "host", "pid"}], "frames": [TEXT]}, innermost frame first. */
#ifndef LAUNCH_STACKS_H
#define LAUNCH_STACKS_H

#include <stdio.h>

#include "launch/detect/beats.h"
#include "launch/hosts/keepers.h"

/* `onward stacks' creates the first file in the run directory. The launcher writes {"groups"} into
 * the second, and then removes the first. */
#define STACKS_QUESTION "stacks.asked"
#define STACKS_ANSWER "stacks.json"

struct stacks {
    json_t *texts;  /* {"HOST INDEX/PID": TEXT} during stacks_fetch, else NULL */
    json_t *served; /* {"MEMBER": [{"rank", "pid"}]} for members with several ranks, or NULL */
};

/* Waits up to 3 s for the stacks of all workers, or of `only` unless that is NULL. Returns the
 * groups, the smallest first, since the odd worker is mostly the cause. */
json_t *stacks_fetch(struct stacks *stacks, struct keepers *keepers, const struct beats *beats,
                     const struct beats_finding *only);
/* Asks the keepers whether the same processes work. Returns false if one cannot be asked. */
bool stacks_ask_for_work(const struct stacks *stacks, struct keepers *keepers,
                         const struct beats *beats, bool is_anew);
/* Returns whether a debugger of Python holds a worker. The kernel knows only of other debuggers. */
bool stacks_show_debugger(const json_t *groups);
/* Takes a member's call with its ranks, whose stacks then stand for its own. */
void stacks_take_processes(struct stacks *stacks, const json_t *call);
void stacks_forget_processes(struct stacks *stacks);
/* Takes a keeper's message with a stack. */
void stacks_take(struct stacks *stacks, uint32_t host, const json_t *message);
/* Adds functions and source lines to the frames of C, as far as addr2line finds them in a second.
 */
void stacks_add_sources(json_t *groups);
/* `noun` is "worker" or "rank". */
void stacks_print(const json_t *groups, const char *noun, FILE *file);

#endif
