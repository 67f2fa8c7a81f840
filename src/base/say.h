/* say.h - messages to the user, exit statuses, and time in seconds. */
#ifndef LAUNCH_SAY_H
#define LAUNCH_SAY_H

#include <jansson.h>

#include "base/error.h"

enum { EXIT_USAGE = 2, EXIT_TOO_FEW = 69, EXIT_RESUMABLE = 75 };

/* "onward: TEXT" on standard error. */
void say(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Says the error's text and returns the exit status that goes with its code. */
int say_error(const struct error *error);

/* Prints root on standard output and releases it; NULL counts as out of memory. Returns 0, or
 * prints an error and returns 1. */
int print_json(json_t *root);

/* Flushes standard output and returns `code`. A write error is printed, and turns a code of 0 into
 * 1. */
int finish_output(int code);

/* Seconds on a clock that never jumps. */
double clock_now_s(void);
void sleep_s(double seconds);

#endif
