/* terminal.c - the terminal while a live view has it, by ncurses.
 *
 * ncurses handles a new size by itself. For a signal that ends the view it would exit with status
 * 1, and leave a verb running that a key has started. And it would lose a Ctrl-Z that comes while
 * it draws. So those signals are taken here. */
#define NCURSES_WIDECHAR 1
#include "cli/top/terminal.h"

#include <curses.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

enum { FROM_SIGNAL = 128, ESCAPE_DELAY_MS = 50, DEFAULT_COLOUR = -1 };

/* Each style is also the number of its pair of colours. */
static const struct {
    attr_t with_colours, without_colours;
    short colour;
} styles[] = {[STYLE_PLAIN] = {A_NORMAL, A_NORMAL, DEFAULT_COLOUR},
              [STYLE_TITLE] = {A_REVERSE, A_REVERSE, DEFAULT_COLOUR},
              [STYLE_STRONG] = {A_BOLD, A_BOLD, DEFAULT_COLOUR},
              [STYLE_FAINT] = {A_DIM, A_NORMAL, DEFAULT_COLOUR},
              [STYLE_GOOD] = {A_NORMAL, A_NORMAL, COLOR_GREEN},
              [STYLE_BAD] = {A_BOLD, A_BOLD, COLOR_RED},
              [STYLE_CURVE] = {A_NORMAL, A_NORMAL, COLOR_CYAN}};

static volatile sig_atomic_t ended_by, is_suspended;
static bool uses_colours;

static void note_end(int number)
{
    ended_by = number;
}

static void note_suspension(int number)
{
    is_suspended = number;
}

static void take_suspension(void (*handler)(int))
{
    sigaction(SIGTSTP, &(struct sigaction){.sa_handler = handler, .sa_flags = SA_RESTART}, NULL);
}

/* The next picture takes the terminal back. */
static void suspend(void)
{
    is_suspended = 0;
    endwin();
    take_suspension(SIG_DFL);
    raise(SIGTSTP);
    take_suspension(note_suspension);
}

bool terminal_enter(void)
{
    static const int ending[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};
    const char *no_colour = getenv("NO_COLOR");
    if (!isatty(STDOUT_FILENO) || !isatty(STDIN_FILENO))
        return false;
    take_suspension(note_suspension); /* ncurses leaves a handler alone that it finds. */
    if (!newterm(NULL, stdout, stdin) || !tigetstr("cup")) { /* "cup" moves the cursor. */
        terminal_leave();
        return false;
    }
    for (size_t i = 0; i < sizeof ending / sizeof *ending; i++)
        sigaction(ending[i], &(struct sigaction){.sa_handler = note_end}, NULL);
    uses_colours = (!no_colour || !*no_colour) && start_color() == OK && use_default_colors() == OK;
    for (short style = 1; uses_colours && style < (short)(sizeof styles / sizeof *styles); style++)
        init_pair(style, styles[style].colour, DEFAULT_COLOUR);
    cbreak();
    noecho();
    keypad(stdscr, true);
    set_escdelay(ESCAPE_DELAY_MS);
    curs_set(0);
    return true;
}

void terminal_leave(void)
{
    endwin();
    take_suspension(SIG_DFL);
}

void terminal_size(int *rows, int *columns)
{
    getmaxyx(stdscr, *rows, *columns);
}

void terminal_draw(const struct screen *screen)
{
    for (int i = 0; i < screen->rows * screen->columns; i++) {
        const struct cell *cell = &screen->cells[i];
        attr_set(uses_colours ? styles[cell->style].with_colours
                              : styles[cell->style].without_colours,
                 uses_colours ? (short)cell->style : 0, NULL);
        if (cell->character)
            mvaddnwstr(i / screen->columns, i % screen->columns, &cell->character, 1);
    }
    refresh();
}

int terminal_key(double wait_s)
{
    timeout((int)(wait_s * 1000));
    int key = ended_by || is_suspended ? ERR : getch();
    if (key == ERR && is_suspended)
        suspend();
    if (key == ERR && !isatty(STDIN_FILENO))
        ended_by = SIGHUP;
    switch (key) {
    case ERR:
        return ended_by ? TERMINAL_ENDED : TERMINAL_NO_KEY;
    case KEY_RESIZE:
        return TERMINAL_RESIZED;
    case KEY_UP:
        return TERMINAL_UP;
    case KEY_DOWN:
        return TERMINAL_DOWN;
    case '\033':
        return TERMINAL_ESCAPE;
    case '\n':
        return TERMINAL_ENTER;
    case KEY_BACKSPACE:
    case '\b':
    case '\177':
        return TERMINAL_ERASE;
    default:
        return key < '\177' ? key : TERMINAL_NO_KEY;
    }
}

int terminal_exit_code(void)
{
    return FROM_SIGNAL + ended_by;
}
