/* captured_command.c - see captured_command.h. */
#include "base/process/captured_command.h"

#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "base/match.h"
#include "base/process/child.h"
#include "base/process/descendants.h"
#include "base/say.h"

struct capture {
    char *text;
    size_t bytes, room;
};

static void capture(struct capture *capture, int *fd)
{
    char bytes[4096];
    for (size_t got; (got = child_read(fd, bytes, sizeof bytes)) > 0;) {
        size_t room = capture->room - 1 - capture->bytes;
        size_t size = got < room ? got : room;
        memcpy(capture->text + capture->bytes, bytes, size);
        capture->bytes += size;
    }
    capture->text[capture->bytes] = '\0';
}

static void keep_last_line(char *text, char *line, size_t line_bytes)
{
    size_t length = strlen(text);
    while (length > 0 && text[length - 1] == '\n')
        text[--length] = '\0';
    const char *newline = strrchr(text, '\n');
    const char *last = newline ? newline + 1 : text;
    size_t size = strlen(last) < line_bytes ? strlen(last) : line_bytes - 1;
    memcpy(line, last, size);
    line[size] = '\0';
}

/* The caller's descendants from before the command. */
struct elders {
    struct process *list;
    int count;
};

static bool is_elder(void *context, pid_t child)
{
    const struct elders *elders = context;
    for (int i = 0; i < elders->count; i++)
        if (elders->list[i].pid == child)
            return true;
    return elders->count < 0;
}

int captured_run(char *const *command, double limit_s, struct captured_result *result,
                 struct error *error)
{
    char errors[8192] = "";
    struct capture output = {result->output, 0, sizeof result->output};
    struct capture error_output = {errors, 0, sizeof errors};
    struct child child;
    *result = (struct captured_result){.exit_status = -1};
    struct elders elders;
    elders.count = processes_below(&elders.list);
    int code = child_adopt_orphans(error);
    if (code == ONWARD_OK)
        code = child_start(&child, command, error);
    if (code != ONWARD_OK) {
        free(elders.list);
        return code;
    }
    double deadline_s = clock_now_s() + limit_s;
    while (!child.ended && clock_now_s() < deadline_s) {
        struct pollfd fds[] = {{child.output, POLLIN, 0}, {child.error_output, POLLIN, 0}};
        bool is_open = child.output >= 0 || child.error_output >= 0;
        poll(fds, 2, is_open ? 20 : 0);
        capture(&output, &child.output);
        capture(&error_output, &child.error_output);
        child_await(&child, is_open ? 0 : deadline_s - clock_now_s());
    }
    result->timed_out = !child.ended;
    child_signal(&child, SIGKILL);
    child_kill_below(is_elder, &elders, 5);
    child_await(&child, 0);
    free(elders.list);
    capture(&output, &child.output);
    capture(&error_output, &child.error_output);
    child_close(&child);
    if (!result->timed_out && WIFEXITED(child.status))
        result->exit_status = WEXITSTATUS(child.status);
    keep_last_line(errors, result->error_line, sizeof result->error_line);
    return ONWARD_OK;
}

int captured_run_own(char *const *command, double limit_s, const char *fallback,
                     struct error *error)
{
    static struct captured_result result;
    int code = captured_run(command, limit_s, &result, error);
    for (char *rest = result.output, *line;
         code == ONWARD_OK && result.exit_status == 0 && (line = strsep(&rest, "\n"));)
        if (begins_with(line, CAPTURED_NOTE))
            say("%s", line + strlen(CAPTURED_NOTE));
    if (code != ONWARD_OK || result.exit_status == 0)
        return code;
    const char *colon = strstr(result.error_line, ": ");
    return error_set(error, result.exit_status == EXIT_USAGE ? ONWARD_ERR_INPUT : ONWARD_ERR_IO,
                     "%s", colon ? colon + 2 : fallback);
}
