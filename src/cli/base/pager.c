/* pager.c - a text that may be longer than the terminal. */
#include "cli/base/pager.h"

#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/say.h"

enum { NOT_FOUND = 127 }; /* The shell exits with this status if a command is missing. */

/* Returns false if the pager does not exist, in which case nothing was shown. */
static bool show_by(const char *pager, const char *text)
{
    setenv("LESS", "FRX", 0); /* If the text fits, less exits and leaves it on the screen. */
    signal(SIGPIPE, SIG_IGN); /* The user may quit the pager early. */
    FILE *out = popen(pager, "w");
    if (!out)
        return false;
    fputs(text, out);
    int status = pclose(out);
    return !(WIFEXITED(status) && WEXITSTATUS(status) == NOT_FOUND);
}

int pager_show(const char *text)
{
    const char *pager = getenv("PAGER");
    if (isatty(STDOUT_FILENO) && show_by(pager && *pager ? pager : "less 2>/dev/null", text))
        return 0;
    fputs(text, stdout);
    return finish_output(0);
}
