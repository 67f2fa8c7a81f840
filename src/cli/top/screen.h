/* screen.h - a picture of characters, put together in memory. All text passes through screen_text,
 * which admits only printable characters. Users' names and events therefore cannot move the cursor
 * or send escape sequences. */
#ifndef LAUNCH_SCREEN_H
#define LAUNCH_SCREEN_H

#include <stdbool.h>
#include <stdio.h>
#include <wchar.h>

enum screen_style {
    STYLE_PLAIN,
    STYLE_TITLE,
    STYLE_STRONG,
    STYLE_FAINT,
    STYLE_GOOD,
    STYLE_BAD,
    STYLE_CURVE
};

struct cell {
    wchar_t character; /* 0 marks the right half of a wide character. */
    enum screen_style style;
};

struct screen {
    int rows, columns;
    bool blocks; /* the terminal can show the block characters of Unicode */
    struct cell *cells;
};

/* Creates an empty picture. Exits the process if memory runs out. */
void screen_start(struct screen *screen, int rows, int columns);
void screen_clear(struct screen *screen);

/* Writes text at row, column and returns the column after it. The text is clipped to the picture,
 * and to `limit' columns unless limit is 0. */
int screen_text(struct screen *screen, int row, int column, int limit, enum screen_style style,
                const char *text);
__attribute__((format(printf, 5, 6))) int screen_print(struct screen *screen, int row, int column,
                                                       enum screen_style style, const char *format,
                                                       ...);
/* Puts one character, such as a block of a plot. */
void screen_put(struct screen *screen, int row, int column, enum screen_style style,
                wchar_t character);

/* Writes the picture as plain lines, without empty lines at the end. */
void screen_write(const struct screen *screen, FILE *out);

#endif
