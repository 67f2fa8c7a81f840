/* runner_output.h - the destination of a command's standard output or standard error. */
#ifndef FARM_KEEPER_OUTPUT_H
#define FARM_KEEPER_OUTPUT_H

#include "host/runner/runner.h"

struct keeper_output;
struct keeper_output *keeper_output_create(void); /* NULL: out of memory */
void keeper_output_destroy(struct keeper_output *output);
/* Prepares the output for the next command. Returns 0 or an errno. */
int keeper_output_open(struct keeper_output *output, const struct keeper_launch *launch,
                       const char *path);
int keeper_output_for_command(const struct keeper_output *output); /* the descriptor to write to */
/* Returns a descriptor that is readable when there is output to store, or -1 if there is nothing to
 * wait for. */
int keeper_output_fd(const struct keeper_output *output);
/* Stores the command's output so far, and returns 0 or an errno. After an error, the bytes stay in
 * the buffer and the pipe. The command blocks once the pipe is full. */
int keeper_output_store(struct keeper_output *output);
/* keeper_output_keep moves any output to `path`, and sets *size to its length. Call it after the
 * command has ended and everything is stored. The result is 0, KEEPER_OUTPUT_LOST, or an errno that
 * allows a retry. */
enum { KEEPER_OUTPUT_LOST = -1 }; /* output already read from the pipe was lost */
int keeper_output_keep(struct keeper_output *output, const char *path, bool replaces,
                       uint64_t *size);
/* Forgets what the command wrote. */
void keeper_output_drop(struct keeper_output *output);

#endif
