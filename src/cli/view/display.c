/* display.c - see display.h. The live line has no newline, and is cut to the terminal's width.
 * Other output erases the live line, and the next status draws it again.
 * Write errors are ignored, because a closed pipe must not stop the task. */
#include "cli/view/display.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/say.h"
#include "base/write_all.h"

enum { DEFAULT_COLUMNS = 80 };

static const double live_interval_s = 0.2, line_interval_s = 5;

void display_init(struct display *display, bool quiet)
{
    *display = (struct display){.quiet = quiet, .terminal = isatty(STDERR_FILENO) == 1};
}

static size_t terminal_columns(void)
{
    struct winsize size;
    if (ioctl(STDERR_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_col < 20)
        return DEFAULT_COLUMNS;
    return size.ws_col;
}

void display_clear(struct display *display)
{
    if (display->live)
        write_all(STDERR_FILENO, "\r\033[K", 4);
    display->live = false;
}

static void show_live(struct display *display, const char *text)
{
    size_t columns = terminal_columns(), bytes = strlen(text);
    display_clear(display);
    write_all(STDERR_FILENO, text, bytes < columns ? bytes : columns - 1);
    display->live = true;
}

void display_status(struct display *display, const char *text)
{
    double now_s = clock_now_s();
    bool same = !strcmp(text, display->shown) && (display->live || !display->terminal);
    if (display->quiet || now_s < display->next_s || same || display->is_in_line)
        return;
    display->next_s = now_s + (display->terminal ? live_interval_s : line_interval_s);
    snprintf(display->shown, sizeof display->shown, "%s", text);
    if (display->terminal)
        show_live(display, text);
    else
        display_line(display, text);
}

void display_line(struct display *display, const char *text)
{
    if (!display->quiet)
        display_warning(display, text);
}

void display_warning(struct display *display, const char *text)
{
    if (display->is_in_bar)
        display_bytes(display, STDERR_FILENO, "\n", 1);
    display_output(display, STDERR_FILENO, text, strlen(text));
}

/* A job step writes to the same log, and must not come between a line and its end. */
void display_output(struct display *display, int fd, const char *text, size_t bytes)
{
    char line[PIPE_BUF];
    if (bytes < sizeof line) {
        memcpy(line, text, bytes);
        line[bytes] = '\n';
        display_bytes(display, fd, line, bytes + 1);
        return;
    }
    display_bytes(display, fd, text, bytes);
    display_bytes(display, fd, "\n", 1);
}

void display_bytes(struct display *display, int fd, const char *bytes, size_t size)
{
    display_clear(display);
    write_all(fd, bytes, size);
    if (size > 0 && fd == STDERR_FILENO)
        display->is_in_bar = bytes[size - 1] != '\n';
    if (size > 0)
        display->is_in_line = bytes[size - 1] != '\n' && display->terminal && isatty(fd);
}
