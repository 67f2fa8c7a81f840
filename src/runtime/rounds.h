/* rounds.h - the steps and rounds of a program that keeps its own state; see state/kept.h. */
#ifndef RUNTIME_ROUNDS_H
#define RUNTIME_ROUNDS_H

#include "runtime/state/kept.h"

/* next.c: waits until this member has a role in a lineup without a loss. Returns ONWARD_STEP then,
 * or else the end of the task as onward_next does. */
int next_await_role(struct onward *ow);

/* Gets the state for a program that lacks it. Returns as onward_keep does. */
int rounds_join(struct onward *ow, struct onward_role *role);

/* onward_go_back, up to the end of the task. Returns that end. */
int rounds_go_back(struct onward *ow, const char *text);

/* The parts of onward_next. rounds_end_step returns ONWARD_STEP, or the end of the task. */
int rounds_end_step(struct onward *ow);
/* Holds the roll calls that are due between two steps. Returns false if onward_next has to wait. */
bool rounds_meet(struct onward *ow);
/* For a task with shards: all workers decide together whether to write a checkpoint, and whether to
 * go on. Returns false if onward_next has to wait. */
bool rounds_pause(struct onward *ow);
void rounds_begin_step(struct onward *ow, struct onward_role *role);

#endif
