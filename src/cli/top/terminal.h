/* terminal.h - sets up the terminal for a live view: single keys, no echo, and the alternate
 * screen. The terminal is restored when the view ends, is stopped (Ctrl-Z) or gets a signal. */
#ifndef LAUNCH_TERMINAL_H
#define LAUNCH_TERMINAL_H

#include <stdbool.h>

enum terminal_key { /* An ordinary key is its character code. */
                    KEY_NONE = 0,
                    KEY_ESCAPE = 256,
                    KEY_UP,
                    KEY_DOWN,
                    KEY_ENTER,
                    KEY_ERASE,
                    KEY_RESIZED,
                    /* A signal came or the terminal is gone. Call terminal_leave and exit. */
                    KEY_ENDED
};

/* Returns false unless standard input and output are both a terminal that can show the view. */
bool terminal_enter(void);
void terminal_leave(void);

void terminal_size(int *rows, int *columns);

/* Waits for a key, at most wait_s. */
int terminal_key(double wait_s);
/* The exit status after KEY_ENDED. */
int terminal_exit_code(void);

#endif
