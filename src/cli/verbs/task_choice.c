/* task_choice.c - see task_choice.h. */
#include "cli/verbs/task_choice.h"

#include <ctype.h>
#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/match.h"
#include "base/say.h"
#include "base/words.h"
#include "cli/base/options.h"
#include "cli/verbs/standing.h"
#include "launch/batch/batch.h"

enum { SHOWN_NAMES = 5 };

static const char *const adjectives[] = {[TASKS_ANY] = "",
                                         [TASKS_RUNNING] = "running ",
                                         [TASKS_RESUMABLE] = "resumable ",
                                         [TASKS_COMPLETE] = "complete "};

static bool passes(const char *directory, const char *name, enum task_filter filter)
{
    const struct task_options options = {.directory = directory, .task = name};
    struct rundir *rundir;
    struct standing standing;
    int code = standing_look(&options, &rundir, &standing, NULL);
    rundir_close(rundir);
    if (code != ONWARD_OK)
        return false;
    enum task_filter kind = standing.owned                        ? TASKS_RUNNING
                            : !strcmp(standing.state, "complete") ? TASKS_COMPLETE
                                                                  : TASKS_RESUMABLE;
    return filter == TASKS_ANY || filter == kind;
}

static bool has_prefix(const char *name, const char *prefix)
{
    size_t length = strlen(prefix);
    return begins_with(name, prefix) && !(length > 0 && isdigit((unsigned char)name[length - 1]) &&
                                          isdigit((unsigned char)name[length]));
}

json_t *task_choice_list(const char *directory, const char *prefix, enum task_filter filter)
{
    char base[PATH_MAX];
    struct dirent **entries = NULL;
    json_t *names = json_array();
    int count = rundir_base(directory, base, sizeof base, NULL) == ONWARD_OK
                    ? scandir(base, &entries, NULL, alphasort)
                    : 0;
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        if (has_prefix(name, prefix) && passes(base, name, filter))
            json_array_append_new(names, json_string(name));
        free(entries[i]);
    }
    free(entries);
    return names;
}

/* A job script may run `onward resume NAME || onward run --task NAME ...', and a pipeline may poll
 * with --json for a task that has not begun. Neither must get another task that begins alike. A
 * number is the ID of a job. */
static bool may_be_prefix(const struct task_options *options)
{
    struct rundir *rundir;
    int code = standing_open(options, &rundir, NULL);
    rundir_close(rundir);
    return code == ONWARD_ERR_NOT_FOUND && !batch_now() && !options->json &&
           options->task[strspn(options->task, "0123456789_")];
}

const char *task_choice_complete(const char *verb, const struct task_options *options,
                                 enum task_filter filter)
{
    const char *given = options->task;
    static char chosen[RUNDIR_TASK_BYTES];
    char text[(SHOWN_NAMES + 1) * (RUNDIR_TASK_BYTES + 2)];
    if (given && !may_be_prefix(options))
        return given;
    json_t *names = task_choice_list(options->directory, given ? given : "", filter);
    size_t count = json_array_size(names);
    struct words words = words_start(text, sizeof text);
    for (size_t i = 0; i < count && i < SHOWN_NAMES; i++)
        words_add(&words, "%s%s", i > 0 ? ", " : "", json_string_value(json_array_get(names, i)));
    json_decref(names);
    if (count > 1)
        options_refuse("%s: expected one TASK, but %zu %stasks fit: %s%s", verb, count,
                       adjectives[filter], text, count > SHOWN_NAMES ? ", ..." : "");
    if (count == 0 && !given)
        options_refuse("%s: expected a TASK, and found no %stask; `onward status' lists all", verb,
                       adjectives[filter]);
    if (count == 0)
        return given;
    snprintf(chosen, sizeof chosen, "%.*s", (int)sizeof chosen - 1, text);
    say("%s %s", verb, chosen);
    return chosen;
}
