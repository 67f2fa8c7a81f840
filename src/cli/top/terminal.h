/* terminal.h - sets up the terminal for a live view: single keys, no echo, and the alternate
 * screen. The terminal is restored when the view ends, is stopped (Ctrl-Z) or gets a signal. */
#ifndef LAUNCH_TERMINAL_H
#define LAUNCH_TERMINAL_H

#include <stdbool.h>

#include "cli/top/screen.h"

enum terminal_key { /* An ordinary key is its character code. */
                    TERMINAL_NO_KEY = 0,
                    TERMINAL_ESCAPE = 256,
                    TERMINAL_UP,
                    TERMINAL_DOWN,
                    TERMINAL_ENTER,
                    TERMINAL_ERASE,
                    TERMINAL_RESIZED,
                    /* A signal came or the terminal is gone. Call terminal_leave and exit. */
                    TERMINAL_ENDED
};

/* Returns false unless standard input and output are both a terminal that can show the view. */
bool terminal_enter(void);
void terminal_leave(void);

void terminal_size(int *rows, int *columns);
/* Draws a picture of that size over the previous one. */
void terminal_draw(const struct screen *screen);

/* Waits for a key, at most wait_s. */
int terminal_key(double wait_s);
/* The exit status after TERMINAL_ENDED. */
int terminal_exit_code(void);

#endif
