/* captured_command.h - runs a program and captures its output, with limits on time and size. */
#ifndef BASE_PROCESS_CAPTURED_COMMAND_H
#define BASE_PROCESS_CAPTURED_COMMAND_H

#include <stdbool.h>
#include <stddef.h>

#include "base/error.h"

struct captured_result {
    bool timed_out;
    int exit_status;      /* -1 if the program was killed or timed out */
    char output[8192];    /* the beginning of standard output, NUL-terminated */
    char error_line[512]; /* the last line of standard error that is not empty */
};

/* Runs command for at most limit_s, and then kills the processes that it left. The caller's other
 * children are not killed. Returns an error only if the command cannot be started. */
int captured_run(char *const *command, double limit_s, struct captured_result *result,
                 struct error *error);

#define CAPTURED_NOTE "note: "

/* Runs one of onward's own programs, and turns its failure into an error. The error's text is the
 * program's last message, or `fallback` if there is none. After a success the user hears each line
 * of the output that begins with CAPTURED_NOTE. */
int captured_run_own(char *const *command, double limit_s, const char *fallback,
                     struct error *error);

#endif
