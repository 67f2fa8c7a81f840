/* gang_conclude.c - see gang_conclude.h. The controller records the failed rank in gang.json. */
#include "apps/gang/verbs/gang_conclude.h"

#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/say.h"
#include "launch/follow/event.h"

/* PyTorch's @record writes {"message": {"message": ..., "extraInfo": {"py_callstack": ...}}}. Other
 * programs may write a text as the outer message. */
static void tell_error_file(const json_t *gang, const json_t *file)
{
    const json_t *message = json_object_get(file, "message");
    const char *text = event_text(json_object_get(message, "extraInfo"), "py_callstack");
    text = *text                     ? text
           : json_is_string(message) ? json_string_value(message)
                                     : event_text(message, "message");
    size_t length = strlen(text);
    say("rank %lld on %s failed first; %s says:", event_number(gang, "rank"),
        event_text(gang, "host"), event_text(gang, "error_file"));
    fprintf(stderr, "%s%s", text, length > 0 && text[length - 1] == '\n' ? "" : "\n");
}

/* A scheduler such as TorchX reads the first failure from the launcher's own error file. */
static void hand_on_error_file(json_t *file, int code)
{
    const char *path = getenv("TORCHELASTIC_ERROR_FILE");
    if (!path || !*path)
        return;
    json_object_set_new(json_object_get(file, "message"), "errorCode", json_integer(code));
    if (json_dump_file(file, path, 0) != 0)
        say("$TORCHELASTIC_ERROR_FILE: %s: %m", path);
}

static int tell_failure(const json_t *gang)
{
    int status = (int)event_number(gang, "exit_status"), signal = (int)event_number(gang, "signal");
    json_t *file = json_load_file(event_text(gang, "error_file"), 0, NULL);
    if (file) {
        tell_error_file(gang, file);
    } else {
        if (*event_text(gang, "log"))
            say("see %s", event_text(gang, "log"));
        file = json_pack("{s:{s:o, s:{s:o}}}", "message", "message",
                         json_sprintf("rank %lld failed", event_number(gang, "rank")), "extraInfo",
                         "timestamp", json_sprintf("%lld", (long long)time(NULL)));
    }
    hand_on_error_file(file, signal ? -signal : status);
    json_decref(file);
    return signal ? 128 + signal : status;
}

int gang_conclude(const struct launch_options *options, const struct task_record *record,
                  int exit_code)
{
    char base[PATH_MAX], path[2 * PATH_MAX];
    if (exit_code != 1 || rundir_base(options->directory, base, sizeof base, NULL) != ONWARD_OK)
        return exit_code;
    snprintf(path, sizeof path, "%s/%s/gang.json", base, record->task);
    json_t *gang = json_load_file(path, 0, NULL);
    int status = json_object_get(gang, "rank") ? tell_failure(gang) : exit_code;
    json_decref(gang);
    return task_record_option(record, "--by-node") ? exit_code : status; /* torchrun ends with 1 */
}
