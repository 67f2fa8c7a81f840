/* health_check.c - see health_check.h. */
#include "host/programs/health_check.h"

#include <ctype.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/clock.h"

enum { LINE_BYTES = 120 };

void health_check_start(struct health_check *check, const char *command, char *const *environment,
                        const char *directory)
{
    struct error error = {.text = "no file for its output"};
    *check = (struct health_check){.output = memfd_create("onward-check", MFD_CLOEXEC),
                                   .until_s = clock_now_s() + HEALTH_CHECK_LIMIT_S};
    char *const arguments[] = {(char *)"/bin/sh", (char *)"-c", (char *)command, NULL};
    struct child_plan plan = {.arguments = arguments,
                              .environment = environment,
                              .directory = directory,
                              .input = CHILD_NULL,
                              .output = check->output,
                              .error_output = CHILD_TO_OUTPUT};
    if (check->output >= 0 && child_launch(&check->child, &plan, &error) == ONWARD_OK)
        return;
    snprintf(check->failure, sizeof check->failure, "not started: %.150s", error.text);
    check->child.pid = 0;
    if (check->output >= 0)
        close(check->output);
}

/* The line becomes ASCII, because it goes into JSON and may begin in the middle of a character. */
static const char *read_last_line(int fd, char tail[LINE_BYTES + 1])
{
    off_t size = lseek(fd, 0, SEEK_END);
    ssize_t end = pread(fd, tail, LINE_BYTES, size > LINE_BYTES ? size - LINE_BYTES : 0);
    while (end > 0 && isspace((unsigned char)tail[end - 1]))
        end--;
    char *line = tail + (end > 0 ? end : 0);
    for (*line = '\0'; line > tail && line[-1] != '\n'; line--)
        if (line[-1] < ' ' || line[-1] > '~')
            line[-1] = '?';
    return line;
}

bool health_check_is_over(struct health_check *check)
{
    char end[64], tail[LINE_BYTES + 1];
    if (check->child.pid == 0)
        return true;
    if (child_await(&check->child, 0))
        child_describe(&check->child, end, sizeof end);
    else if (clock_now_s() > check->until_s)
        snprintf(end, sizeof end, "no end in %d s", HEALTH_CHECK_LIMIT_S);
    else
        return false;
    kill(-check->child.pid, SIGKILL);
    const char *line = read_last_line(check->output, tail);
    if (!check->child.ended || check->child.status != 0)
        snprintf(check->failure, sizeof check->failure, "%s%s%.120s", end, *line ? ": " : "", line);
    close(check->output);
    child_close(&check->child);
    check->child.pid = 0;
    return true;
}
