/* stored_input.h - the launcher's standard input, kept in the run directory so that every start of
 * a program reads it from the beginning, on any host.
 *
 *     RUN/stdin          the whole input
 *     RUN/stdin.part     what has come so far; renamed at the end of the input
 *     RUN/stdin.wanted   an empty file with holes, as long as the input that programs have read
 *
 * The launcher reads only a little ahead of the programs, so an endless input fills no disk. */
#ifndef HOST_STORED_INPUT_H
#define HOST_STORED_INPUT_H

#include <stdbool.h>

#include "base/process/child.h"

/* Holds the path of RUN/stdin if the task has an input. */
#define INPUT_VARIABLE "ONWARD_STDIN"
/* Holds the one rank that gets the input. Without this variable every process gets it. */
#define INPUT_RANK_VARIABLE "ONWARD_STDIN_RANK"

/* For the launcher: forgets any earlier input at `path`, and starts a thread that stores the input
 * of `fd` there. A process may call this once. If is_sparing, a file or pipe keeps its bytes for
 * the next command of the user's script, as long as no program reads. */
int stored_input_keep(int fd, bool is_sparing, const char *path, struct error *error);
int stored_input_forget(const char *path, struct error *error);

/* For the launcher: takes the part that an earlier launcher stored as the whole input. Returns
 * false if there is none. */
bool stored_input_settle(const char *path);

/* Opens the input at its beginning, and returns a descriptor that is close-on-exec, or -1. If the
 * input has not ended yet, the descriptor is a pipe, and a thread of this process fills it. */
int stored_input_open(const char *path);

/* As child_launch, with the input at `path`. With NULL the plan's input counts. */
int stored_input_launch(struct child *child, struct child_plan plan, const char *path,
                        struct error *error);

#endif
