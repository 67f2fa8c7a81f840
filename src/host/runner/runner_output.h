/* runner_output.h - the destination of a command's standard output or standard error. */
#ifndef HOST_RUNNER_OUTPUT_H
#define HOST_RUNNER_OUTPUT_H

#include "host/runner/runner.h"

struct runner_output;
struct runner_output *runner_output_create(void); /* NULL: out of memory */
void runner_output_destroy(struct runner_output *output);
/* Prepares the output for the next command. Returns 0 or an errno. */
int runner_output_open(struct runner_output *output, const struct runner_launch *launch,
                       const char *path);
int runner_output_for_command(const struct runner_output *output); /* the descriptor to write to */
/* Returns a descriptor that is readable when there is output to store, or -1 if there is nothing to
 * wait for. */
int runner_output_fd(const struct runner_output *output);
/* Stores the command's output so far, and returns 0 or an errno. After an error, the bytes stay in
 * the buffer and the pipe. The command blocks once the pipe is full. */
int runner_output_store(struct runner_output *output);
/* runner_output_keep moves any output to `path`, and sets *size to its length. Call it after the
 * command has ended and everything is stored. The result is 0, RUNNER_OUTPUT_LOST, or an errno that
 * allows a retry. */
enum { RUNNER_OUTPUT_LOST = -1 }; /* output already read from the pipe was lost */
int runner_output_keep(struct runner_output *output, const char *path, bool replaces,
                       uint64_t *size);
/* Forgets what the command wrote. */
void runner_output_drop(struct runner_output *output);

#endif
