/* say.h - messages to the user, and exit statuses. */
#ifndef BASE_SAY_H
#define BASE_SAY_H

#include "base/clock.h"
#include "base/error.h"

enum { EXIT_USAGE = 2, EXIT_TOO_FEW = 69, EXIT_RESUMABLE = 75 };

/* "onward: TEXT" on standard error. */
void say(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Says the error's text and returns the exit status that goes with its code. */
int say_error(const struct error *error);

/* Flushes standard output and returns `code`. A write error is printed, and turns a code of 0 into
 * 1. */
int finish_output(int code);

#endif
