/* app.h - what the verbs for all tasks need to know of an app. The app's verb defines a struct app,
 * and main.c lists them. Each function may be NULL. */
#ifndef LAUNCH_APP_H
#define LAUNCH_APP_H

#include <jansson.h>
#include <string.h>

#include "launch/job/launch_request.h"
#include "store/rundir/rundir.h"

struct app {
    const struct task_kind *kind;
    /* What to do if the kind's member is not installed. NULL: every build has it. */
    const char *advice_if_absent;
    /* Checks a task before a resume changes anything. With `is_done` the task has its result, and
     * gets no more steps. Returns 0, or the exit status after it has said why. */
    int (*check)(const struct task_record *record, bool is_done, struct launch_options *options);
    /* Resumes a task in the place of start_task, and returns the exit status. */
    int (*resume)(struct launch_options *options, struct task_record *record);
    /* Adds its keys to the facts of `onward report', for a task of any kind. */
    void (*report)(const char *run, json_t *facts);
    /* Exports a model to a file whose name has this ending. `model` is a run directory, or a
     * checkpoint in it. */
    const char *export_ending;
    int (*export_model)(const char *model, const char *place, double limit_s, struct error *error);
};

/* The list ends with NULL. */
extern const struct app *const apps[];

/* Returns the app whose tasks and verb have this name, or NULL. */
static inline const struct app *app_named(const char *name)
{
    const struct app *const *app = apps;
    while (*app && strcmp((*app)->kind->name, name) != 0)
        app++;
    return *app;
}

#endif
