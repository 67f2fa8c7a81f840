/* pager.c - a text that may be longer than the terminal. */
#include "cli/base/pager.h"

#include <fcntl.h>
#include <math.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/process/child.h"
#include "base/say.h"

enum { NOT_FOUND = 127 }; /* The shell exits with this status if a command is missing. */

/* Returns false if the pager does not exist, in which case nothing was shown. */
static bool show_by(const char *pager, const char *text)
{
    const char *const arguments[] = {"/bin/sh", "-c", pager, NULL};
    const struct child_plan plan = {.arguments = (char *const *)arguments,
                                    .input = CHILD_PIPE,
                                    .output = CHILD_INHERIT,
                                    .error_output = CHILD_INHERIT,
                                    .same_group = true,
                                    .outlives_parent = true};
    struct child child;
    setenv("LESS", "FRX", 0); /* If the text fits, less exits and leaves it on the screen. */
    signal(SIGPIPE, SIG_IGN); /* The user may quit the pager early. */
    if (child_launch(&child, &plan, NULL) != ONWARD_OK)
        return false;
    fcntl(child.input, F_SETFL, 0); /* The pager reads at the user's pace. */
    dprintf(child.input, "%s", text);
    child_close(&child);
    child_await(&child, INFINITY);
    return !(WIFEXITED(child.status) && WEXITSTATUS(child.status) == NOT_FOUND);
}

int pager_show(const char *text)
{
    const char *pager = getenv("PAGER");
    if (isatty(STDOUT_FILENO) && show_by(pager && *pager ? pager : "less 2>/dev/null", text))
        return 0;
    fputs(text, stdout);
    return finish_output(0);
}
