/* terminal.c - the terminal while a live view has it. Signals are read in order with the keys, so
 * that none can come in the middle of a picture. */
#include "cli/top/terminal.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <termios.h>
#include <unistd.h>

enum {
    DEFAULT_ROWS = 24,
    DEFAULT_COLUMNS = 80,
    FROM_SIGNAL = 128,
    SEQUENCE_MS = 50,
    PICTURE_BYTES = 1 << 16
};

static struct termios before;
static int signals = -1, ended_by;

/* Switches to single keys and the alternate screen, and hides the cursor. */
static void take_screen(void)
{
    struct termios single = before;
    single.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
    single.c_cc[VMIN] = 1;
    single.c_cc[VTIME] = 0;
    tcsetattr(STDIN_FILENO, TCSADRAIN, &single);
    fputs("\033[?1049h\033[?25l", stdout);
    fflush(stdout);
}

static void give_screen_back(void)
{
    fputs("\033[m\033[?25h\033[?1049l", stdout);
    fflush(stdout);
    tcsetattr(STDIN_FILENO, TCSADRAIN, &before);
}

bool terminal_enter(void)
{
    static const int taken[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGTSTP, SIGWINCH};
    const char *kind = getenv("TERM");
    sigset_t set;
    if (!isatty(STDOUT_FILENO) || !kind || !strcmp(kind, "dumb") ||
        tcgetattr(STDIN_FILENO, &before) != 0)
        return false;
    sigemptyset(&set);
    for (size_t i = 0; i < sizeof taken / sizeof *taken; i++)
        sigaddset(&set, taken[i]);
    signals = signalfd(-1, &set, SFD_CLOEXEC);
    if (signals < 0 || sigprocmask(SIG_BLOCK, &set, NULL) != 0)
        return false;
    setvbuf(stdout, NULL, _IOFBF, PICTURE_BYTES); /* Each picture goes out in one write. */
    take_screen();
    return true;
}

void terminal_leave(void)
{
    give_screen_back();
    close(signals);
}

void terminal_size(int *rows, int *columns)
{
    struct winsize size = {0};
    bool known = ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0;
    *rows = known && size.ws_row > 0 ? size.ws_row : DEFAULT_ROWS;
    *columns = known && size.ws_col > 0 ? size.ws_col : DEFAULT_COLUMNS;
}

/* Suspends the process until the shell continues it. Without a shell, as under `ssh -t', the
 * process does not stop. */
static void stop_here(void)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGTSTP);
    raise(SIGTSTP);
    sigprocmask(SIG_UNBLOCK, &set, NULL);
    sigprocmask(SIG_BLOCK, &set, NULL);
}

static int take_signal(void)
{
    struct signalfd_siginfo signal;
    if (read(signals, &signal, sizeof signal) != sizeof signal)
        return KEY_NONE;
    if (signal.ssi_signo == SIGTSTP) {
        give_screen_back();
        stop_here();
        take_screen();
        return KEY_RESIZED;
    }
    if (signal.ssi_signo == SIGWINCH)
        return KEY_RESIZED;
    ended_by = (int)signal.ssi_signo;
    return KEY_ENDED;
}

/* Returns the next byte of a key's escape sequence, or 0 if none follows. */
static char next_byte(void)
{
    char byte = 0;
    struct pollfd source = {STDIN_FILENO, POLLIN, 0};
    return poll(&source, 1, SEQUENCE_MS) == 1 && read(STDIN_FILENO, &byte, 1) == 1 ? byte : 0;
}

static int take_sequence(void)
{
    char byte = next_byte();
    if (byte != '[' && byte != 'O')
        return KEY_ESCAPE;
    do
        byte = next_byte();
    while (byte && (byte < '@' || byte > '~')); /* Skip the sequence's parameters. */
    return byte == 'A' ? KEY_UP : byte == 'B' ? KEY_DOWN : KEY_NONE;
}

static int take_key(void)
{
    char byte;
    if (read(STDIN_FILENO, &byte, 1) != 1) {
        ended_by = SIGHUP;
        return KEY_ENDED;
    }
    switch (byte) {
    case '\033':
        return take_sequence();
    case '\r':
    case '\n':
        return KEY_ENTER;
    case '\b':
    case '\177':
        return KEY_ERASE;
    default:
        return byte > 0 ? byte : KEY_NONE;
    }
}

int terminal_key(double wait_s)
{
    struct pollfd sources[] = {{signals, POLLIN, 0}, {STDIN_FILENO, POLLIN, 0}};
    if (poll(sources, 2, (int)(wait_s * 1000)) <= 0)
        return KEY_NONE;
    return sources[0].revents ? take_signal() : take_key();
}

int terminal_exit_code(void)
{
    return FROM_SIGNAL + ended_by;
}
