/* screen.c - a picture of characters. */
#include "cli/top/screen.h"

#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <wctype.h>

#include "cli/base/options.h"

enum { TEXT_BYTES = 1024 };

void screen_start(struct screen *screen, int rows, int columns)
{
    free(screen->cells);
    screen->rows = rows;
    screen->columns = columns;
    screen->cells = calloc((size_t)rows * (size_t)columns, sizeof *screen->cells);
    if (!screen->cells)
        options_refuse("top: out of memory");
    screen_clear(screen);
}

void screen_clear(struct screen *screen)
{
    for (int i = 0; i < screen->rows * screen->columns; i++)
        screen->cells[i] = (struct cell){L' ', STYLE_PLAIN};
}

void screen_put(struct screen *screen, int row, int column, enum screen_style style,
                wchar_t character)
{
    if (row >= 0 && row < screen->rows && column >= 0 && column < screen->columns)
        screen->cells[row * screen->columns + column] = (struct cell){character, style};
}

int screen_text(struct screen *screen, int row, int column, int limit, enum screen_style style,
                const char *text)
{
    mbstate_t state = {0};
    int end = limit > 0 && column + limit < screen->columns ? column + limit : screen->columns;
    for (size_t left = strlen(text); left > 0;) {
        wchar_t character;
        size_t size = mbrtowc(&character, text, left, &state);
        if (size > left) { /* The bytes are not a valid character in this locale. */
            state = (mbstate_t){0};
            character = L'?';
            size = 1;
        }
        text += size;
        left -= size;
        int width = wcwidth(character);
        if (width < 0 || !iswprint((wint_t)character)) {
            character = L'?';
            width = 1;
        }
        /* A zero-width character could alter its neighbours or the direction of the text. */
        if (width == 0)
            continue;
        if (column + width > end)
            break;
        screen_put(screen, row, column, style, character);
        if (width == 2)
            screen_put(screen, row, column + 1, style, 0);
        column += width;
    }
    return column;
}

int screen_print(struct screen *screen, int row, int column, enum screen_style style,
                 const char *format, ...)
{
    char text[TEXT_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    return screen_text(screen, row, column, 0, style, text);
}

static int last_column(const struct screen *screen, int row)
{
    int last = screen->columns;
    const struct cell *cells = &screen->cells[row * screen->columns];
    while (last > 0 && cells[last - 1].character == L' ' && cells[last - 1].style != STYLE_TITLE)
        last--;
    return last;
}

static void write_row(const struct screen *screen, int row, FILE *out)
{
    char bytes[MB_LEN_MAX];
    for (int column = 0; column < last_column(screen, row); column++) {
        const struct cell *cell = &screen->cells[row * screen->columns + column];
        mbstate_t state = {0};
        size_t size = cell->character ? wcrtomb(bytes, cell->character, &state) : 0;
        if (size <= sizeof bytes)
            fwrite(bytes, 1, size, out);
    }
}

void screen_write(const struct screen *screen, FILE *out)
{
    int rows = screen->rows;
    while (rows > 0 && last_column(screen, rows - 1) == 0)
        rows--;
    for (int row = 0; row < rows; row++) {
        write_row(screen, row, out);
        putc('\n', out);
    }
}
