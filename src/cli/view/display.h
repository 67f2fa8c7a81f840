/* display.h - shows progress between the lines of the program's output. A terminal gets one live
 * line that is redrawn. A file or pipe gets a new line every few seconds. */
#ifndef LAUNCH_DISPLAY_H
#define LAUNCH_DISPLAY_H

#include <stdbool.h>
#include <stddef.h>

#include "cli/view/progress.h"

struct display {
    bool quiet;      /* Only warnings and the program's output are shown. */
    bool terminal;   /* standard error is a terminal */
    bool live;       /* the live line is on the screen */
    bool is_in_line; /* The program's last line is unfinished, and the live line would erase it. */
    bool is_in_bar;  /* Standard error has an unfinished line, which onward's own must not join. */
    double next_s;   /* the earliest time for the next status */
    char shown[PROGRESS_LINE_BYTES];
};

void display_init(struct display *display, bool quiet);

/* Shows the status if an update is due and the text has changed. */
void display_status(struct display *display, const char *text);
/* Both functions print a permanent line. display_warning prints it even in quiet mode. */
void display_line(struct display *display, const char *text);
void display_warning(struct display *display, const char *text);
/* Writes a line of the program's output to fd. */
void display_output(struct display *display, int fd, const char *text, size_t bytes);
/* Writes the program's output as it is. */
void display_bytes(struct display *display, int fd, const char *bytes, size_t size);

/* Takes the live line away. */
void display_clear(struct display *display);

#endif
