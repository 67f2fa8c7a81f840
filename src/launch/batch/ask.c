/* ask.c - see ask.h. */
#include "launch/batch/ask.h"

#include <stdio.h>
#include <stdlib.h>

bool batch_ask(char *const *command, double limit_s, struct captured_result *result)
{
    struct error error;
    int code = captured_run(command, limit_s, result, &error);
    if (code != ONWARD_OK)
        *result = (struct captured_result){.exit_status = ASK_NOT_EXECUTED};
    if (code != ONWARD_OK || result->timed_out)
        snprintf(result->error_line, sizeof result->error_line, "%.200s",
                 code != ONWARD_OK ? error.text : "no answer in time");
    return code == ONWARD_OK && !result->timed_out && result->exit_status == 0;
}

const char *batch_variable(const char *name)
{
    const char *text = getenv(name);
    return text && *text ? text : NULL;
}
